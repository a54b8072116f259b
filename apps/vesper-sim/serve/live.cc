#include "apps/vesper-sim/serve/live.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/serve/control_socket.h"
#include "apps/vesper-sim/serve/live_replay.h"
#include "apps/vesper-sim/serve/member_socket.h"
#include "apps/vesper-sim/serve/stand_in.h"
#include "core/base/version.h"
#include "sim/remarks/judge.h"
#include "sim/scenario/serializer.h"
#include "sim/serve/open_calls.h"
#include "sim/serve/remote_clients.h"

namespace vesper::app {

namespace {

using LiveClock = std::chrono::steady_clock;

// While the simulation lags behind the wall clock, it still polls the sockets at this interval.
constexpr std::chrono::microseconds kPollInterval{500};
// The limit of open connections. Further connections wait in the listen backlog.
constexpr std::size_t kSocketsMost = 4096;
// The pause before accept() is retried when the process has run out of file descriptors.
constexpr std::chrono::milliseconds kAcceptAgainAfter{50};
// Timeouts that detect a hanging program; each is added to LiveOptions::usual_pause. After
// kQuietUntilCalm without a call, the run ends all faults. After a further kQuietUntilHang without
// a call, the run reports news::Hangs.
constexpr Duration kQuietUntilCalm = Duration::seconds(15);
constexpr Duration kQuietUntilHang = Duration::seconds(9);
// Takes the place of kQuietUntilCalm during a lasting cut. A test with a deadline of up to a minute
// ends first. A test without one has not said that it minds waiting.
constexpr Duration kQuietUntilCutEnds = Duration::seconds(65);
// The longest backoff that a client is assumed to reach while its connections are refused.
constexpr Duration kReconnectBackoff = Duration::seconds(25);
// A lease with a longer TTL is assumed to serve for removing old keys, and not for a lock. So the
// program is not expected to wait until such a lease expires.
constexpr Duration kLongestLockLease = Duration::seconds(60);
constexpr Duration kJudgingInterval = Duration::milliseconds(100);
// A daemon has no test whose end could end a cut of its member.
constexpr Duration kCutOfDaemon = Duration::seconds(20);
// The longest time that a run continues after LiveOptions::run_for, in case its faults never end.
constexpr Duration kLongestOvertime = Duration::seconds(120);

class RecordingFile {
 public:
  // Only the owner may read the file, because a recording contains the clients' passwords.
  Status create(const std::string& path) {
    path_ = path;
    const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file >= 0) file_.reset(::fdopen(file, "wb"));
    struct stat info {};
    check(file_ && ::fstat(file, &info) == 0 &&
          (!S_ISREG(info.st_mode) || ::fchmod(file, 0600) == 0));
    return status_;
  }
  void write(const auto& record) {
    if (!file_ || !status_.ok() || has_ended_) return;
    const std::vector<std::byte> bytes = sim::recording::framed(record);
    check(std::fwrite(bytes.data(), bytes.size(), 1, file_.get()) == 1);
    bytes_ += bytes.size();
    has_ended_ = std::is_same_v<decltype(record), const sim::recording::End&>;
  }
  std::uint64_t bytes() const { return bytes_; }
  Status flush() {
    if (file_ && status_.ok()) check(std::fflush(file_.get()) == 0);
    return status_;
  }

 private:
  void check(bool is_done) {
    if (!is_done)
      status_ = Error{ErrorCode::kIo, fmt::format("cannot write the recording {}: {}", path_,
                                                  std::strerror(errno))};
  }
  std::string path_;
  File file_;
  Status status_;
  std::uint64_t bytes_ = 0;
  bool has_ended_ = false;
};

// The state of a live run that must outlive the simulated cluster.
struct LiveRun final : sim::WorldObserver {
  explicit LiveRun(const LiveOptions& wanted) : options(wanted) {}
  void on_fault(Instant at, const sim::Fault& fault) override {
    const bool is_first_election = std::exchange(is_new, false);
    // Only the faults that scenario steps cause are reported here. LiveClients reports each fault
    // that is aimed at a call, and that report already describes the effect on the members.
    if (!is_first_election && has_steps) tell_fault(at, describe(fault), {});
  }
  void tell_fault(Instant at, const std::string& sentence, Duration lasts, bool is_cut = false) {
    faults_end = std::max(faults_end.value_or(at), is_cut ? at : at + lasts);
    if (is_cut) cut_end = at + lasts;
    options.tell(news::Fault{at - Instant(), sentence, lasts, longest_lease});
  }

  const LiveOptions& options;
  ServedPorts ports;  // the members' ports, then the port of the control URL
  StandIns stand_ins;
  net::Addresses addresses;
  sim::Facade facade;
  RecordingFile recording;
  sim::CallJudge judge{sim::CallJudge::Subject::kRealProgram};
  sim::OpenCalls open_calls;
  sim::ExpiredLeases expired_leases;
  LiveResult result;
  Status status;
  bool is_new = true;
  bool has_steps = !options.scenario.steps.empty();
  std::optional<Instant> faults_end;  // of the faults whose end a program may wait for
  Instant cut_end;                    // of a lasting cut, unless its test ends earlier
  Duration longest_lease;
};

class LiveClients final : public sim::RemoteClients {
 public:
  LiveClients(sim::Cluster& cluster, LiveRun& run)
      : RemoteClients(cluster, run.facade), run_(run), shared_{net::AddressBook(run.addresses)} {
    cluster.faults.set_chooser([this](const sim::Target& target) { return choose(target); });
    cluster.faults.set_listener([this](const sim::FiredFault& fired) {
      run_.tell_fault(fired.at, sentence_of(fired), fired.lasts,
                      is_lasting_cut(fired.fault.kind, fired.lasts));
    });
  }
  ~LiveClients() override {
    end_pause();
    run_.result.fired = cluster_.faults.fired();
    run_.result.unfired = cluster_.faults.unfired();
    run_.result.steps = controller_->steps();
    traffic_.calls = shared_.calls;
    traffic_.has_met_tls = shared_.has_met_tls;
  }

 private:
  using Control = sim::inputs::Control;

  // Names a request of /kv or /watch as the program has sent it, instead of the service's call.
  std::string sentence_of(const sim::FiredFault& fired) const {
    std::string sentence = fired.sentence;
    const std::string call = describe(fired.fault.aim);
    const std::size_t place = sentence.find(call);
    const auto request = shared_.rest_calls.find(input_number_of(fired.call));
    if (request == shared_.rest_calls.end() || place == std::string::npos) return sentence;
    const std::string& method = fired.fault.aim.method;
    const char* const part = method == "WatchEvents"   ? "an event of "
                             : method == "LeaseGrant"  ? "the grant of the lease for "
                             : method == "LeaseRevoke" ? "the revocation of a lease after "
                                                       : "";
    return sentence.replace(place, call.size(), part + request->second);
  }

  std::optional<sim::FaultChoice> choose(const sim::Target& target) {
    ++questions_;
    const Duration lease = target.lease_time <= kLongestLockLease ? target.lease_time : Duration();
    run_.longest_lease = std::max(run_.longest_lease, lease);
    if (target.method != "LeaseKeepAlive") {
      end_pause();
      // These calls may wait for a lock whose holder could not release it because of a fault. Such
      // a wait lasts until the lock's lease expires.
      const bool waits =
          target.method == "Watch" || target.method == "Lock" || target.method == "Campaign";
      awaits_lease_until_ = waits ? target.at + lease : Instant();
    }
    if (!run_.options.chooser || is_controlled_ || is_over_ || is_past(Duration()))
      return std::nullopt;
    auto choice = run_.options.chooser(target);
    if (choice && run_.options.run_for && is_lasting_cut(choice->kind, choice->length))
      choice->length = kCutOfDaemon;
    if (choice) run_.recording.write(sim::recording::Choice{questions_, *choice});
    return choice;
  }
  void on_control(const Control& accepted) override {
    if (accepted.kind != Control::Kind::kFail && accepted.kind != Control::Kind::kClear &&
        accepted.kind != Control::Kind::kModel)
      is_controlled_ = accepted.kind != Control::Kind::kTest;
    is_over_ |= accepted.kind == Control::Kind::kFail && run_.options.ends_at_failed_test;
    run_.has_steps |= accepted.kind == Control::Kind::kStep;
    if (accepted.kind != Control::Kind::kCalm) end_pause();
    if (accepted.kind == Control::Kind::kCalm || accepted.kind == Control::Kind::kTest)
      run_.cut_end = {};
    run_.options.tell(accepted);
  }
  void on_step(std::size_t step) override {
    run_.result.steps_run.insert(step);
    RemoteClients::on_step(step);
  }
  void on_open(std::uint64_t call) override {
    auto& calls = shared_.http_calls;
    if (calls.contains(call)) run_.judge.on_http_call(calls.at(call));
    // Calls arrive in order, so the earlier ones were refused by a broken connection.
    calls.erase(calls.begin(), calls.upper_bound(call));
  }
  void on_reply(std::uint64_t connection, std::uint64_t call,
                const service::Reply& reply) override {
    if (sockets_.contains(connection)) sockets_.at(connection)->on_reply(call, reply);
  }
  void on_end(std::uint64_t connection, std::uint64_t call,
              const service::Ending& ending) override {
    if (connection == 0) is_clearing_ = false;  // connection 0: this class made the request itself
    update_ports();  // a test that has started a member may connect at once
    if (sockets_.contains(connection)) sockets_.at(connection)->on_end(call, ending);
  }

  void pass(sim::Input::What what) {
    shared_.inputs.push_back(sim::recording::encode({.what = std::move(what)}));
  }

  void end_pause() {
    const Instant now = cluster_.world.now();
    traffic_.longest_pause = std::max(traffic_.longest_pause, now - called_at_.value_or(now));
    called_at_ = now;
    hangs_at_.reset();
  }

  // Detects a program that has stopped making calls: first ends all faults, and later reports a
  // hang. A fault with a fixed duration is never cut short.
  void watch_pause() {
    const Instant now = cluster_.world.now();
    const std::optional<Duration> usual = run_.options.usual_pause;
    if (!usual || !run_.faults_end || !called_at_ || controller_->has_timed_step()) return;
    const Duration quiet = now < run_.cut_end ? kQuietUntilCutEnds : kQuietUntilCalm;
    if (!hangs_at_ && now > std::max(*called_at_ + *usual + quiet, *run_.faults_end)) {
      hangs_at_ = std::max({now + *usual, awaits_lease_until_, reconnects_until_}) +
                  kQuietUntilHang + run_.options.grace;
      pass(Control{Control::Kind::kCalm, std::string(kCalmAfterPause)});
    } else if (hangs_at_ && now > *hangs_at_) {
      hangs_at_ = Instant::never();
      run_.options.tell(news::Hangs());
    }
  }

  // Whether LiveOptions::run_for ended at least `overtime` ago.
  bool is_past(Duration overtime) const {
    const std::optional<Duration> wanted = run_.options.run_for;
    return wanted && cluster_.world.now() >= Instant() + *wanted + overtime;
  }

  void tell_remarks() {
    judged_at_ = cluster_.world.now();
    const sim::CallRemarks remarks = run_.judge.remarks();
    if (std::exchange(remarks_, remarks) != remarks) run_.options.tell(news::Judged{remarks});
    const std::string waits = run_.open_calls.lines(judged_at_);
    if (std::exchange(waits_, waits) != waits) run_.options.tell(news::Waits{waits});
    if (has_run_enough_ || !is_past(Duration())) return;
    has_run_enough_ =
        is_past(kLongestOvertime) || (!controller_->has_timed_step() && !run_.judge.needs_time());
    if (has_run_enough_) run_.options.tell(news::RanEnough());
  }

  std::optional<sim::recording::Arrival> await(std::uint64_t turn, Instant next) override {
    if (turn == 1) begin();
    if (run_.recording.bytes() >= run_.options.recording_bytes_max &&
        !std::exchange(run_.result.is_recording_full, true))
      run_.recording.write(
          sim::recording::End{cluster_.world.counts().events, cluster_.world.hash(), turn});
    watch_pause();
    if (cluster_.world.now() >= judged_at_ + kJudgingInterval) tell_remarks();
    const net::LoopTime due = origin_ + std::chrono::nanoseconds(next.nanoseconds());
    while (shared_.inputs.empty()) {
      const net::LoopTime now = LiveClock::now();
      if (now >= due && now < polled_at_ + kPollInterval) {
        run_.result.worst_lag = std::max(run_.result.worst_lag, instant_of(now) - next);
        return std::nullopt;
      }
      update_ports();
      const net::LoopTime wanted = update_sockets(now);
      poll(shared_.inputs.empty() ? std::min(due, wanted) : now);
    }
    const Instant at = std::clamp(instant_of(polled_at_), cluster_.world.now(), next);
    sim::recording::Arrival arrival{turn, at - Instant(), std::move(shared_.inputs.front())};
    shared_.inputs.pop_front();
    run_.recording.write(arrival);
    return arrival;
  }

  Instant instant_of(net::LoopTime time) const {
    return Instant::from_nanoseconds(std::chrono::nanoseconds(time - origin_).count());
  }

  void begin() {
    update_ports();
    news::Ready ready{run_.facade.urls, run_.ports.back()->url.line};
    ready.urls.resize(cluster_.world.config().nodes);
    if (run_.status.ok()) run_.options.tell(ready);
    origin_ = LiveClock::now() - std::chrono::nanoseconds(cluster_.world.now().nanoseconds());
  }

  void update_ports() {
    for (const auto& port : run_.ports) {
      if (port->member && !cluster_.server(*port->member).is_listening()) {
        port->listener.close();
      } else if (!port->listener.is_open() && run_.status.ok()) {
        run_.status = port->listen();
        reconnects_until_ = cluster_.world.now() + kReconnectBackoff;
      }
    }
  }

  // Flushes all sockets, removes the finished ones, and returns the earliest socket deadline.
  net::LoopTime update_sockets(net::LoopTime now) {
    net::LoopTime wanted = net::kNever;
    for (auto each = sockets_.begin(); each != sockets_.end();) {
      ServedSocket& socket = *each->second;
      const sim::Connection* const connection = find(each->first);
      const bool works = connection != nullptr && !connection->is_broken();
      if (works && !connection->takes_calls()) socket.go_away();
      const bool freezes =
          works && (connection->is_silent() || cluster_.world.is_paused(*socket.member()));
      wanted = std::min(wanted, socket.flush(now, freezes));
      const bool is_broken = socket.member() && !works;
      each = is_broken || socket.is_over() ? sockets_.erase(each) : std::next(each);
    }
    return wanted;
  }

  void poll(net::LoopTime until) {
    const net::LoopTime now = LiveClock::now();
    const bool accepts = sockets_.size() < kSocketsMost && now >= accept_at_ && !is_clearing_;
    std::vector<pollfd> all;
    for (const auto& [id, socket] : sockets_) all.push_back(socket->awaited());
    for (const auto& port : run_.ports)
      all.push_back({accepts ? port->listener.get() : -1, POLLIN});
    all.push_back({run_.options.stop_descriptor, POLLIN});
    run_.stand_ins.add_files(all);
    const std::int64_t left = std::chrono::nanoseconds(std::max(until, now) - now).count();
    const timespec timeout{left / 1'000'000'000, left % 1'000'000'000};
    if (::ppoll(all.data(), all.size(), &timeout, nullptr) < 0 && errno != EINTR)
      run_.status =
          Error{ErrorCode::kIo, fmt::format("cannot wait for sockets: {}", std::strerror(errno))};
    auto ready = all.begin();
    for (auto& [id, socket] : sockets_) {
      if (const short events = ready++->revents) socket->on_ready(events);
    }
    for (const auto& port : run_.ports) {
      if (ready++->revents != 0) accept(port);
    }
    if (ready++->revents != 0 || !run_.status.ok()) pass(sim::inputs::Stop());
    if (std::any_of(ready, all.end(), std::mem_fn(&pollfd::revents)) &&
        run_.stand_ins.update(run_.ports)) {
      is_clearing_ = true;
      pass(Control{Control::Kind::kClear});
    }
    polled_at_ = LiveClock::now();
  }

  void accept(const std::shared_ptr<ServedPort>& port) {
    net::Channel channel = port->accept();
    if (!channel.is_open()) return void(accept_at_ = LiveClock::now() + kAcceptAgainAfter);
    const Accepted accepted{shared_, port, ++accepted_};
    std::unique_ptr<ServedSocket>& socket = sockets_[accepted.id];
    if (port->member) {
      ++traffic_.connections;
      socket = std::make_unique<MemberSocket>(accepted, std::move(channel),
                                              cluster_.server(*port->member));
    } else {
      socket = std::make_unique<ControlSocket>(accepted, std::move(channel));
    }
  }

  LiveRun& run_;
  Traffic& traffic_ = run_.result.traffic;
  SocketContext shared_;
  std::map<std::uint64_t, std::unique_ptr<ServedSocket>> sockets_;
  std::uint64_t accepted_ = 0;
  bool is_over_ = false;        // a test has failed, and further faults would only delay the report
  bool is_controlled_ = false;  // the current test chooses the faults itself
  bool is_clearing_ = false;    // the store is being cleared for a new stand-in (stand_in.h)
  bool has_run_enough_ = false;
  sim::CallRemarks remarks_;  // the remarks that were last reported
  std::string waits_;         // likewise
  Instant judged_at_;
  std::optional<Instant> called_at_;
  std::optional<Instant> hangs_at_;
  Instant awaits_lease_until_;
  Instant reconnects_until_;
  std::uint64_t questions_ = 0;
  net::LoopTime origin_;  // the wall-clock time that corresponds to simulated time 0
  net::LoopTime polled_at_;
  net::LoopTime accept_at_;
};

}  // namespace

Result<LiveResult> run_live(const LiveOptions& options) {
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);
  }
  LiveRun run(options);
  const std::size_t machines = options.scenario.cluster.machines();
  if (options.first_port + machines - 1 > UINT16_MAX)
    return Error{ErrorCode::kIo, fmt::format("there are no {} ports from {} on: choose a lower one",
                                             machines, options.first_port)};
  std::vector<std::string> urls;
  const auto listen = [&](std::uint32_t port, std::optional<NodeId> member) {
    const net::ListenUrl url{"http://", "127.0.0.1", static_cast<std::uint16_t>(port)};
    return run.ports.emplace_back(std::make_shared<ServedPort>(ServedPort{url, member}))->listen();
  };
  for (std::uint32_t id = 0; id < machines; ++id) {
    VESPER_TRY(listen(options.first_port == 0 ? 0 : options.first_port + id, NodeId(id)));
    urls.push_back(run.ports.back()->url.line);
    run.addresses.emplace(NodeId(id), net::parse_address(urls.back()).value());
  }
  VESPER_TRY(listen(0, std::nullopt));
  if (!options.stand_in_folder.empty())
    VESPER_TRY(run.stand_ins.open(options.stand_in_folder, options.scenario.cluster.nodes.value()));
  run.facade = facade_of(urls);
  if (!options.recording.empty()) VESPER_TRY(run.recording.create(options.recording));
  run.recording.write(sim::recording::Head{std::string(kVesperVersion),
                                           sim::serialize_scenario(options.scenario),
                                           options.scenario.seed, raft::joined(urls)});
  VESPER_TRY(run.recording.flush());
  const auto make = [&](sim::Cluster& cluster, const sim::StoreModel& /*model*/) {
    return std::make_unique<LiveClients>(cluster, run);
  };
  sim::Observers observers = options.observers;
  observers.add(run);
  observers.add(run.judge);
  observers.add(run.open_calls);
  observers.add(run.expired_leases);
  run.result.run = sim::run_for_remote_clients(
      options.scenario,
      {.seed = options.scenario.seed, .observers = observers, .make_driver = make});
  run.result.expired = run.expired_leases.latest();
  options.tell(news::Judged{run.judge.remarks()});
  run.recording.write(sim::recording::End{run.result.run.counts.events, run.result.run.hash});
  VESPER_TRY(run.status);
  VESPER_TRY(run.recording.flush());
  return std::move(run.result);
}

}  // namespace vesper::app
