#include "sim/property/process.h"

#include <fmt/format.h>

namespace vesper::property {

namespace {

constexpr std::uint64_t kFirstClientId = 1000;
constexpr Duration kCallTimeout = Duration::seconds(5);
// How long a background program waits to restart after an uncaught CallError.
constexpr Duration kRestartDelay = Duration::seconds(1);

constexpr std::size_t kVisitsMax = 4000;
// This many calls after an error or a crash count as recovery code.
constexpr std::int64_t kRecoveryCalls = 6;

// Reduces the text of a call to a name for its call site, such as `put "job/"`. The name consists
// of the Client method that was called, and the call's first key up to the first slash or digit.
std::string site_of(std::string_view call) {
  std::string site(call.substr(0, call.find(' ')));
  const std::size_t quote = call.find('"');
  if (quote == std::string_view::npos) return site;
  std::string_view key = call.substr(quote + 1, 40);
  key = key.substr(0, key.find_first_of("\"\\0123456789"));
  if (const std::size_t slash = key.find('/', 1); slash != std::string_view::npos)
    key = key.substr(0, slash + 1);
  // Count the quoted strings, to tell apart different transactions that begin with the same key.
  const auto parts = std::ranges::count(call, '"') / 2;
  const bool is_txn = site == "commit" || site == "transact";
  return fmt::format("{} \"{}\"{}", site, key, is_txn ? fmt::format(" ({} texts)", parts) : "");
}

std::string error_text(const CallError& failed) {
  const char* const type = dynamic_cast<const Unknown*>(&failed)             ? "Unknown"
                           : dynamic_cast<const Client::Compacted*>(&failed) ? "Compacted"
                                                                             : "Rejected";
  return fmt::format("{}: {}", type, failed.what());
}

}  // namespace

Process::Process(Shared& shared, int id, std::string name)
    : shared_(shared),
      id_(id),
      name_(std::move(name)),
      library_(shared.cluster, kFirstClientId + static_cast<std::uint64_t>(id),
               {.spreads_calls = true}) {
  shared.cluster.client_names[kFirstClientId + static_cast<std::uint64_t>(id)] = name_;
  start_library();
}

void Process::start_library() {
  leases_.emplace(library_, shared_.timing, [this] { poll(); });
  watchers_.emplace(library_, [this] { poll(); });
}

// --- Operations ---

void Process::start(std::deque<const Operation<Program>*> operations) {
  operations_ = std::move(operations);
  started_ = world_.now();
  plan_operation({});
}

void Process::start_in_background(const Operation<Program>& program) {
  is_background_ = true;
  shared_.background.push_back(this);
  start({&program});
}

void Process::plan_operation(Duration delay) {
  if (operations_.empty()) return;
  const Instant at =
      std::max(started_ + to_duration(operations_.front()->at), world_.now() + delay);
  if (!is_background_) shared_.timing.changes_at(at);
  library_.after(at - world_.now(), [this] { begin_operation(); });
}

void Process::begin_operation() {
  const Operation<Program>& operation = *operations_.front();
  if (is_background_) {
    note("starts");
  } else {
    ++shared_.history.operations;
    faults_.clear();
    calls_before_operation_ = calls_;
    recovers_until_ = 0;
  }
  ++begun_operations_;
  previous_site_.clear();
  for (const ClientFault& each : operation.more_faults) faults_.emplace(calls_ + each.call, each);
  if (operation.fault) {
    faults_.emplace(calls_ + operation.fault->call, *operation.fault);
    if (const std::size_t count = shared_.background.size();
        count > 0 && !operation.fault->spares_background)
      shared_.background[static_cast<std::size_t>(id_) % count]->share_fault(*operation.fault);
  }
  first_call_ = shared_.history.calls.size();
  program_.emplace(operation.what(*this));
  suspended_ = program_->await_suspend(std::noop_coroutine());
  wake();
}

void Process::wake() {
  const Running running(shared_.history.running, name_, &last_call_);
  shared_.running = this;
  std::exchange(suspended_, {}).resume();
  shared_.running = nullptr;
  if (!program_->await_ready()) return;
  try {
    program_->await_resume();
    if (!is_background_) ++shared_.history.completed;
  } catch (const CallError& failed) {
    count_uncaught(failed);
    if (is_background_) return end_operation(kRestartDelay);
  } catch (...) {
    error_ = std::current_exception();
  }
  end_operation({});
}

void Process::count_uncaught(const CallError& failed) {
  const std::string text = failed_call_.empty() ? "throw" : failed_call_;
  History& history = shared_.history;
  ++history.uncaught[text.substr(0, text.find(' '))][error_text(failed)];
  if (history.faults == 0) history.last_error = fmt::format("{}: {}", text, failed.what());
}

void Process::end_operation(std::optional<Duration> delay) {
  const Running running(shared_.history.running, name_, &last_call_);
  shared_.history.open_writes.erase(name_);
  program_.reset();
  leases_->clear();
  watchers_->close_all();
  // Tell the CallJudge that the program has ended, so that the judge drops its suspicions (unproven
  // remarks) about this client. Skip this after an error, because the error's report shows them.
  if (!error_)
    world_.audience().tell<&sim::WorldObserver::on_client_step>(
        world_.now(), sim::ClientStep{name_, sim::ClientStep::Left()});
  failed_call_.clear();
  if (!is_background_) shared_.timing.changes_at(world_.now());
  if (!is_background_ || !delay) operations_.pop_front();
  plan_operation(delay.value_or(Duration()));
}

bool Process::acts_as_controller() const {
  return operations_.size() == 1 && awaited_ && leases_->is_empty() &&
         shared_.history.has_reacted(id_, first_call_);
}

// --- Calls ---

Task<> Process::begin_call(std::string text, CallKind kind) {
  if (shared_.running != this)
    throw std::invalid_argument(text + ": an operation may use only the Client that it was given");
  ++calls_;
  last_call_ = std::move(text);
  instant_calls_ =
      std::exchange(last_call_at_, world_.now()) == world_.now() ? instant_calls_ + 1 : 1;
  note_visit(kind);
  if (kind == CallKind::kWrite) shared_.history.open_writes[name_] = last_call_;
  disconnect_if_due();
  return interrupt(ClientFault::kPauseBefore, ClientFault::kCrashBefore);
}

void Process::note_visit(CallKind kind) {
  std::vector<History::Visit>& visits = shared_.history.visits;
  if (visits.size() == kVisitsMax) return;
  const std::string previous = std::exchange(previous_site_, site_of(last_call_));
  const auto program = std::ranges::find(shared_.background, this) - shared_.background.begin();
  site_ = fmt::format("{}{}{}{}", previous_site_, previous.empty() ? "" : " after " + previous,
                      is_background_ ? " in " + name_ : "",
                      calls_ <= recovers_until_ ? " while it recovers" : "");
  visits.push_back({.site = site_,
                    .kind = kind,
                    .has_stream = kind == CallKind::kWatch || !leases_->is_empty(),
                    .is_background = is_background_,
                    .client = is_background_ ? static_cast<int>(program) : id_,
                    .operation = begun_operations_ - 1,
                    .call = static_cast<int>(calls_ - calls_before_operation_),
                    .at = to_time(world_.now()) - to_time(started_)});
}

void Process::note_call(History::Call call) {
  call.operation = begun_operations_ - 1;
  call.at = to_time(world_.now()) - to_time(started_);
  shared_.history.calls.push_back(std::move(call));
}

void Process::note_failure(const CallError& failed) {
  shared_.history.open_writes.erase(name_);
  recovers_until_ = calls_ + kRecoveryCalls;
  failed_call_ = last_call_;
  note(fmt::format("{} throws {}", last_call_, error_text(failed)));
}

Task<sim::Response> Process::send(const Request& request) {
  request_fault_ = take_request_fault();
  sim::CallSettings settings{.repeats = !request_fault_};
  if (!service::is_any_of<service::Campaign>(request.request)) settings.timeout = kCallTimeout;
  sim::Response response;
  const std::uint64_t sent =
      library_.call(request.request, std::move(settings), [&](const sim::Response& arrived) {
        response = arrived;
        wake();
      });
  using Kind = History::Call::Kind;
  std::vector<History::Call>& calls = shared_.history.calls;
  const std::size_t place = calls.size();
  note_call(
      {sent, id_, request.keys, request.proof == Proof::kAnyError ? Kind::kRead : Kind::kWrite});
  co_await suspend();
  if (response.reply) calls[place].revision = response.reply->revision;
  co_return response;
}

Task<> Process::wait(std::optional<Time> timeout, std::function<bool()> has_come) {
  if (timeout) shared_.timing.relies_on(*timeout);
  // Suspend even if the condition already holds, so that a loop of waits cannot block the
  // simulation.
  if (has_come()) timeout = 0ms;
  std::optional<Instant> deadline;
  if (timeout) {
    deadline = world_.now() + to_duration(*timeout);
    library_.after(to_duration(*timeout), [this] { poll(); });
  }
  awaited_ = [this, deadline, has_come = std::move(has_come)] {
    return (deadline && world_.now() >= *deadline) || has_come();
  };
  co_await suspend();
}

void Process::poll() {
  if (!awaited_ || !awaited_()) return;
  awaited_ = nullptr;
  wake();
}

// --- Faults ---

void Process::share_fault(ClientFault fault) {
  if (operations_.empty()) return;
  faults_.emplace(calls_ + fault.call - 1, fault);
  disconnect_if_due();
}

std::optional<Time> Process::take_fault(ClientFault::Kind kind) {
  // An operation's fault applies only at its exact call. A background program's fault stays pending
  // until a call comes to which it can apply.
  const auto end = faults_.upper_bound(calls_);
  const auto due = std::find_if(is_background_ ? faults_.begin() : faults_.lower_bound(calls_), end,
                                [kind](const auto& each) { return each.second.kind == kind; });
  if (due == end) return std::nullopt;
  ++shared_.history.faults;
  shared_.history.strikes.emplace(site_, kind);
  shared_.timing.changes_at(world_.now());
  return shared_.timing.length_of(faults_.extract(due).mapped().length);
}

Task<> Process::interrupt(ClientFault::Kind pause, ClientFault::Kind crash) {
  if (const std::optional<Time> length = take_fault(pause)) {
    note(fmt::format("pauses for {} ms", length->count()));
    shared_.timing.changes_at(world_.now() + to_duration(*length));
    library_.pause(to_duration(*length));
    library_.after({}, [this] { wake(); });
  } else if (const std::optional<Time> down = take_fault(crash)) {
    note("crashes");
    recovers_until_ = calls_ + kRecoveryCalls;
    if (is_background_) shared_.timing.changes_at(world_.now() + to_duration(*down));
    library_.after({}, [this, down] {
      library_.crash({});
      end_operation(to_duration(*down));
      start_library();
    });
  } else {
    co_return;
  }
  co_await suspend();
}

void Process::disconnect_if_due() {
  if (const std::optional<Time> length = take_fault(ClientFault::kCutOff)) {
    note(fmt::format("is cut off for {} ms", length->count()));
    shared_.cluster.faults.cut_off(name_, sim::ClientLink::Fault::kCut, to_duration(*length));
    shared_.timing.changes_at(world_.now() + to_duration(*length));
  }
  if (const std::optional<Time> length = take_fault(ClientFault::kSilence)) {
    note(fmt::format("its watches and renewals are silent for {} ms", length->count()));
    silent_until_ = std::max(silent_until_, world_.now() + to_duration(*length));
  }
}

std::optional<sim::FaultChoice> Process::take_request_fault() {
  using Kind = sim::CallFault::Kind;
  if (take_fault(ClientFault::kLoseRequest)) return {{Kind::kLoseRequest}};
  if (take_fault(ClientFault::kLoseAnswer)) return {{Kind::kLoseReply}};
  constexpr std::pair<ClientFault::Kind, Kind> kWithLength[] = {
      {ClientFault::kDelayRequest, Kind::kLateRequest},
      {ClientFault::kTimeout, Kind::kError},
      {ClientFault::kTimeoutAfter, Kind::kErrorReply},
      {ClientFault::kEndLease, Kind::kEndLease},
      {ClientFault::kLagMember, Kind::kLagMember},
      {ClientFault::kCutMember, Kind::kCutMember},
      {ClientFault::kOutage, Kind::kOutage}};
  for (const auto& [asked, kind] : kWithLength) {
    if (const std::optional<Time> length = take_fault(asked)) return {{kind, to_duration(*length)}};
  }
  return std::nullopt;
}

std::optional<sim::FaultChoice> Process::fault_for(const sim::Target& target) {
  using Kind = sim::CallFault::Kind;
  if (target.method.starts_with("Watch") || target.method == "LeaseKeepAlive") {
    if (world_.now() >= silent_until_) return std::nullopt;
    shared_.timing.changes_at(silent_until_);
    return {{Kind::kSilence, silent_until_ - world_.now()}};
  }
  if (!request_fault_) return std::nullopt;
  const std::optional<Duration> delay = request_fault_->length;
  if (delay) shared_.timing.changes_at(world_.now() + *delay + kCallTimeout);
  if (request_fault_->kind == Kind::kLateRequest) {
    note("its request is delayed: " + last_call_);
    world_.after(*delay,
                 [this, text = last_call_] { note("its delayed request arrives: " + text); });
  } else if (delay) {
    note(fmt::format("the fault {} strikes its call: {}", row_of(request_fault_->kind).word,
                     last_call_));
  } else {
    const bool is_request = request_fault_->kind == Kind::kLoseRequest;
    note((is_request ? "its request is lost: " : "its answer will be lost: ") + last_call_);
  }
  return std::exchange(request_fault_, {});
}

}  // namespace vesper::property
