#include "sim/property/process.h"

#include <fmt/core.h>

namespace vesper::property {

namespace {

constexpr std::uint64_t kFirstClientId = 1000;
constexpr Duration kCallTimeout = Duration::seconds(5);
// Until a client notices that its connection has broken.
constexpr Duration kBreakTime = Duration::milliseconds(1);

service::Execute checked(const std::string& text, const kv::Operation& operation) {
  std::optional<kv::Failure> failure = kv::validate(operation);
  if (!failure && kv::has_duplicate_key(operation)) failure = kv::Failure::kDuplicateKey;
  service::Execute encoded(operation);
  if (encoded.operation.size() > limits::kOperationBytes) failure = kv::Failure::kTooLarge;
  if (failure)
    throw std::invalid_argument(fmt::format("{:.200}: {}", text, kv::describe(*failure)));
  return encoded;
}

bool is_refusal(const service::RpcError& error) {
  return error == service::no_leader() || error == service::server_stopped() ||
         error.code == service::Code::kResourceExhausted || error.code == service::Code::kNotFound;
}

std::vector<KeyValue> records_in(const sim::Response& response) {
  std::vector<KeyValue> found;
  for (const kv::Record& each : response.part<kv::Ranged>()->records)
    found.push_back(to_key_value(each.fields()));
  return found;
}

void no_result(const sim::Response& /*response*/) {}

std::string result_text(const auto& found) {
  return describe(found);
}
std::string result_text(bool answer) {
  return answer ? "true" : "false";
}
std::string result_text(Lease lease) {
  return fmt::format("lease {:x}", kv::LeaseId(lease));
}
std::string result_text(const Lock& lock) {
  return fmt::format("{} at revision {}", quote(lock.key), lock.revision);
}

}  // namespace

Process::Process(Shared& shared, int id, std::string name)
    : shared_(shared),
      id_(id),
      name_(std::move(name)),
      library_(shared.cluster, kFirstClientId + static_cast<std::uint64_t>(id),
               {.spreads_calls = true}) {
  shared.cluster.client_names[kFirstClientId + static_cast<std::uint64_t>(id)] = name_;
}

// --- Operations ---

void Process::start(std::deque<const Operation<Program>*> operations) {
  operations_ = std::move(operations);
  started_ = world_.now();
  plan_operation({});
}

void Process::plan_operation(Duration delay) {
  if (is_done()) return;
  const Instant at =
      std::max(started_ + to_duration(operations_.front()->at), world_.now() + delay);
  shared_.changes_at(at);
  library_.after(at - world_.now(), [this] {
    ++shared_.history.operations;
    calls_ = 0;
    program_.emplace(operations_.front()->what(*this));
    suspended_ = program_->await_suspend(std::noop_coroutine());
    wake();
  });
}

void Process::wake() {
  const Running running(shared_.history.running, name_, &last_call_);
  shared_.running = this;
  std::exchange(suspended_, {}).resume();
  shared_.running = nullptr;
  if (!program_->await_ready()) return;
  try {
    program_->await_resume();
    ++shared_.history.completed;
  } catch (const CallError& failed) {
    if (shared_.history.faults == 0)
      shared_.history.last_error = fmt::format("{}: {}", last_call_, failed.what());
  } catch (...) {
    error_ = std::current_exception();
  }
  end_operation({});
}

void Process::end_operation(Duration down_for) {
  const Running running(shared_.history.running, name_, &last_call_);
  program_.reset();
  while (keeper_ && !keeper_->leases().empty()) keeper_->remove(*keeper_->leases().begin());
  shared_.changes_at(world_.now());
  operations_.pop_front();
  plan_operation(down_for);
}

// --- The way of a call, and its faults ---

bool Process::takes_fault(ClientFault::Kind kind) {
  const std::optional<ClientFault>& fault = operations_.front()->fault;
  if (!fault || fault->kind != kind || fault->call != calls_) return false;
  ++shared_.history.faults;
  return true;
}

Task<> Process::interrupt(ClientFault::Kind pause, ClientFault::Kind crash) {
  const bool pauses = takes_fault(pause);
  if (!pauses && !takes_fault(crash)) co_return;
  const Duration length = to_duration(fault_length());
  if (pauses) {
    note(fmt::format("pauses for {} ms", fault_length().count()));
    shared_.changes_at(world_.now() + length);
    library_.pause(length);
    library_.after({}, [this] { wake(); });
  } else {
    note("crashes");
    library_.after({}, [this, length] {
      library_.crash({});
      keeper_.reset();
      watches_.reset();
      end_operation(length);
    });
  }
  co_await suspend();
}

template <class T>
Task<T> Process::call(std::string text, Task<T> work) {
  if (shared_.running != this)
    throw std::invalid_argument(text + ": an operation may use only the Client that it was given");
  ++calls_;
  last_call_.swap(text);
  co_await interrupt(ClientFault::kPauseBefore, ClientFault::kCrashBefore);
  try {
    if constexpr (std::is_void_v<T>) {
      co_await work;
      note(last_call_);
      co_await interrupt(ClientFault::kPauseAfter, ClientFault::kCrashAfter);
    } else {
      T result = co_await work;
      note(fmt::format("{} -> {}", last_call_, result_text(result)));
      co_await interrupt(ClientFault::kPauseAfter, ClientFault::kCrashAfter);
      co_return result;
    }
  } catch (const CallError& failed) {
    note(fmt::format("{} throws {}: {}", last_call_,
                     dynamic_cast<const Unknown*>(&failed) ? "Unknown" : "Rejected",
                     failed.what()));
    throw;
  }
}

template <class T>
Task<T> Process::ask(Request request, Convert<T> convert) {
  std::string text = request.text;
  return call(std::move(text), exchange<T>(std::move(request), std::move(convert)));
}

template <class T>
Task<T> Process::exchange(Request request, Convert<T> convert) {
  sim::Response response;
  send_with_faults(request, response);
  co_await suspend();
  if (const auto& failed = response.error; failed && failed != request.harmless) {
    if (failed->code == service::Code::kInvalidArgument)
      throw std::invalid_argument(fmt::format("{:.200}: {}", request.text, failed->message));
    if (request.proof == Proof::kAnyError ||
        (request.proof == Proof::kRefusal && is_refusal(*failed)))
      throw Rejected(failed->message);
    throw Unknown(failed->message);
  }
  if (response.reply) revision_ = response.reply->revision;
  co_return convert(response);
}

void Process::send(const Request& request, sim::Client::Then then) {
  sim::CallSettings settings;
  if (!service::is_any_of<service::Campaign>(request.request)) settings.timeout = kCallTimeout;
  const std::uint64_t sent = library_.call(request.request, std::move(settings), std::move(then));
  shared_.history.calls.push_back({sent, id_, request.keys});
}

void Process::send_with_faults(const Request& request, sim::Response& response) {
  // The program must not be able to tell these faults apart.
  const auto lose = [this, &response](const char* what) {
    note(what);
    library_.note(what);
    response.error = {service::Code::kUnavailable, "the connection broke"};
    wake();
  };
  if (takes_fault(ClientFault::kLoseRequest)) {
    library_.after(kBreakTime, [lose] { lose("its request is lost"); });
  } else if (takes_fault(ClientFault::kDelayRequest)) {
    library_.after(kBreakTime, [lose] { lose("its request is delayed"); });
    shared_.changes_at(world_.now() + to_duration(fault_length()) + kCallTimeout);
    world_.after(to_duration(fault_length()), [this, request] {
      note("its delayed request arrives: " + request.text);
      send(request, {});
    });
  } else if (takes_fault(ClientFault::kLoseAnswer)) {
    send(request, [lose](const sim::Response&) { lose("its answer is lost"); });
  } else {
    send(request, [this, &response](const sim::Response& arrived) {
      response = arrived;
      wake();
    });
  }
}

// --- Keys ---

Task<KeyValue> Process::get(std::string_view key, Read read) {
  const std::string text = "get " + quote(key);
  const kv::Range range{.keys = {key, {}}, .serializable = read == Read::kSerializable};
  const auto first = [asked = std::string(key)](const sim::Response& response) {
    const std::vector<KeyValue> found = records_in(response);
    return found.empty() ? KeyValue{.key = asked} : found.front();
  };
  return ask<KeyValue>({text, checked(text, {range}), Proof::kAnyError, {Keys::only(key)}}, first);
}

Task<std::vector<KeyValue>> Process::list(std::string_view prefix, Read read) {
  const std::string text = "list " + quote(prefix);
  const Keys keys = Keys::with_prefix(prefix);
  const kv::Range range{.keys = keys.view(), .serializable = read == Read::kSerializable};
  return ask<std::vector<KeyValue>>({text, checked(text, {range}), Proof::kAnyError, {keys}},
                                    records_in);
}

Task<> Process::put(std::string_view key, std::string_view value, Lease lease) {
  std::string text = fmt::format("put {} = {}", quote(key), quote(value));
  if (lease != Lease::kNone) text += " with " + result_text(lease);
  const kv::Put write{key, value, kv::LeaseId(lease)};
  return ask<void>({text, checked(text, {write}), Proof::kRefusal, {Keys::only(key)}}, no_result);
}

Task<bool> Process::erase(std::string_view key) {
  const std::string text = "erase " + quote(key);
  return ask<bool>(
      {text, checked(text, {kv::Delete{{key, {}}}}), Proof::kRefusal, {Keys::only(key)}},
      [](const sim::Response& response) { return response.part<kv::Deleted>()->count > 0; });
}

Task<bool> Process::commit(const Txn& txn) {
  const std::string text = "commit " + TxnParts::describe(txn);
  return ask<bool>(
      {text, checked(text, {TxnParts::to_transaction(txn)}), Proof::kRefusal, TxnParts::keys(txn)},
      [](const sim::Response& response) { return response.part<kv::Decided>()->succeeded; });
}

// --- Leases and locks ---

Task<Lease> Process::grant(Time time_to_live) {
  require_time("the time to live of a lease", time_to_live);
  const std::int64_t seconds = (time_to_live + 999ms) / 1s;
  const auto remember = [this](const sim::Response& response) {
    const kv::Granted& granted = *response.part<kv::Granted>();
    shared_.lease_seconds[Lease{granted.lease}] = granted.seconds;
    return Lease{granted.lease};
  };
  return ask<Lease>(
      {fmt::format("grant {} s", seconds), service::GrantLease{0, seconds}, Proof::kNone},
      remember);
}

void Process::keep_alive(Lease lease) {
  const auto granted = shared_.lease_seconds.find(lease);
  if (granted == shared_.lease_seconds.end())
    throw std::invalid_argument("keep_alive needs a lease from grant()");
  if (!keeper_) keeper_.emplace(library_, /*needs_leader=*/true);
  keeper_->add(kv::LeaseId(lease), granted->second);
}

Task<> Process::revoke(Lease lease) {
  const std::string text = "revoke " + result_text(lease);
  return ask<void>({.text = text,
                    .request = checked(text, {kv::Revoke{kv::LeaseId(lease)}}),
                    .proof = Proof::kNone,
                    .harmless = service::error_of(kv::Failure::kLeaseNotFound)},
                   no_result);
}

Task<Lock> Process::lock(std::string_view name, Lease lease) {
  if (lease == Lease::kNone) throw std::invalid_argument("lock needs a lease from grant()");
  // The simulator's rules tell the calls of one lease apart by their values.
  const service::Campaign campaign{std::string(name), kv::LeaseId(lease),
                                   fmt::format("#{}", ++shared_.cluster.last_id), true};
  const auto held = [](const sim::Response& response) {
    return Lock{response.as<service::Locked>()->key, response.reply->revision};
  };
  return ask<Lock>(
      {"lock " + quote(name), campaign, Proof::kNone, {Keys::with_prefix(campaign.name + '/')}},
      held);
}

Task<> Process::unlock(const Lock& lock) {
  if (lock.key.empty()) throw std::invalid_argument("unlock needs a lock from lock()");
  return ask<void>({"unlock " + quote(lock.key),
                    service::Unlock{lock.key},
                    Proof::kRefusal,
                    {Keys::only(lock.key)}},
                   no_result);
}

// --- Waiting ---

Task<std::vector<KeyValue>> Process::watch(std::string_view prefix, Revision after, Time timeout) {
  require_between("the revision of a watch", after, 0, INT64_MAX - 1);
  require_time("the timeout of a watch", timeout);
  return call(fmt::format("watch {} after revision {}", quote(prefix), after),
              wait_for_changes(Keys::with_prefix(prefix), after, timeout));
}

Task<std::vector<KeyValue>> Process::wait_for_changes(Keys keys, Revision after, Time timeout) {
  if (!watches_) watches_.emplace(library_, /*needs_leader=*/true);
  std::vector<KeyValue> changes;
  const sim::WatchStream::OnEvents on_events = [this,
                                                &changes](const std::vector<kv::Event>& events) {
    for (const kv::Event& each : events) changes.push_back(to_key_value(each.record().fields()));
    revision_ = changes.back().modified;
    wake();
  };
  const std::uint64_t watcher = watches_->add(
      {.key = keys.key, .end = keys.end, .from = after + 1, .takes_fragments = true}, on_events);
  shared_.history.calls.push_back({watches_->call(), id_, {std::move(keys)}});
  library_.after(to_duration(timeout), [this, ended = watches_ended_] {
    if (ended == watches_ended_) wake();
  });
  co_await suspend();
  ++watches_ended_;
  if (!watches_->has(watcher)) throw Rejected("the watcher was refused or compacted");
  watches_->remove(watcher);
  co_return changes;
}

Task<> Process::sleep(Time time) {
  require_time("the time of a sleep", time);
  return call(fmt::format("sleep {} ms", time.count()), wait(time));
}

Task<> Process::wait(Time time) {
  library_.after(to_duration(time), [this] { wake(); });
  co_await suspend();
}

}  // namespace vesper::property
