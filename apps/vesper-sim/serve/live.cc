#include "apps/vesper-sim/serve/live.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/serve/live_replay.h"
#include "apps/vesper-sim/serve/member_socket.h"
#include "core/base/version.h"
#include "net/server/listener.h"
#include "sim/scenario/serializer.h"
#include "sim/serve/remote_clients.h"

namespace vesper::app {

namespace {

using LiveClock = std::chrono::steady_clock;

// The cryptography of the simulator is fake, so nothing else may be served.
constexpr const char* kLoopback = "127.0.0.1";
// While the run is behind the wall clock, it turns to the sockets so often.
constexpr std::chrono::microseconds kPollInterval{500};
// Further connections wait in the backlog.
constexpr std::size_t kSocketsMost = 4096;
// If the process has no descriptor left.
constexpr std::chrono::milliseconds kAcceptAgainAfter{50};

class RecordingFile {
 public:
  // It will hold passwords.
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
    if (!file_ || !status_.ok()) return;
    const std::vector<std::byte> bytes = sim::recording::framed(record);
    check(std::fwrite(bytes.data(), bytes.size(), 1, file_.get()) == 1);
  }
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
};

struct MemberPort {
  net::FileDescriptor reserved;  // only bound: it keeps the port while the member is down
  net::FileDescriptor listener;

  Status listen() {
    const std::uint16_t port = net::port_of(reserved);
    auto bound = net::bind_socket(kLoopback, port);
    if (!bound.ok()) return bound.error();
    listener = std::move(bound.value());
    if (::listen(listener.get(), SOMAXCONN) == 0 &&
        ::fcntl(listener.get(), F_SETFL, O_NONBLOCK) == 0)
      return {};
    return Error{ErrorCode::kIo,
                 fmt::format("cannot listen on port {}: {}", port, std::strerror(errno))};
  }
  // Also ends the copies in forked processes.
  void refuse() {
    ::shutdown(listener.get(), SHUT_RDWR);
    listener.close();
  }
};

// What outlives the simulated cluster.
struct LiveRun final : sim::WorldObserver {
  explicit LiveRun(const LiveOptions& wanted) : options(wanted) {}
  void on_fault(Instant at, const sim::Fault& fault) override {
    const bool is_first_election = std::exchange(is_new, false);
    if (options.on_fault && !is_first_election) options.on_fault(at, describe(fault));
  }

  const LiveOptions& options;
  std::vector<MemberPort> ports;
  net::Addresses addresses;
  sim::Facade facade;
  RecordingFile recording;
  LiveResult result;
  Status status;
  bool is_new = true;
};

class LiveClients final : public sim::RemoteClients {
 public:
  LiveClients(sim::Cluster& cluster, LiveRun& run)
      : RemoteClients(cluster, run.facade), run_(run), shared_{net::AddressBook(run.addresses)} {
    cluster.faults.set_chooser([this](const sim::Target& target) { return choose(target); });
    cluster.faults.set_listener([&tell = run.options.on_fault](const sim::FiredFault& fired) {
      if (tell) tell(fired.at, fired.sentence);
    });
  }
  ~LiveClients() override {
    for (MemberPort& each : run_.ports) each.refuse();
    run_.result.fired = cluster_.faults.fired();
    run_.result.unfired = cluster_.faults.unfired();
    run_.result.calls = shared_.calls;
  }

 private:
  std::optional<sim::FaultChoice> choose(const sim::Target& target) {
    ++questions_;
    const auto choice = run_.options.chooser ? run_.options.chooser(target) : std::nullopt;
    if (choice) run_.recording.write(sim::recording::Choice{questions_, *choice});
    return choice;
  }
  void on_step(std::size_t step) override { run_.result.steps_run[step] = cluster_.world.now(); }
  void on_reply(std::uint64_t connection, std::uint64_t call,
                const service::Reply& reply) override {
    if (sockets_.contains(connection)) sockets_.at(connection).on_reply(call, reply);
  }
  void on_end(std::uint64_t connection, std::uint64_t call,
              const service::Ending& ending) override {
    if (sockets_.contains(connection)) sockets_.at(connection).on_end(call, ending);
  }

  std::optional<sim::recording::Arrival> await(std::uint64_t turn, Instant next) override {
    if (turn == 1) begin();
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
    std::vector<std::string> founders = run_.facade.urls;
    founders.resize(cluster_.world.config().nodes);
    if (run_.status.ok()) run_.options.on_ready(founders);
    origin_ = LiveClock::now() - std::chrono::nanoseconds(cluster_.world.now().nanoseconds());
  }

  void update_ports() {
    for (std::size_t i = 0; i < run_.ports.size() && run_.status.ok(); ++i) {
      MemberPort& port = run_.ports[i];
      if (cluster_.servers[i]->is_listening() == port.listener.is_open()) continue;
      port.listener.is_open() ? port.refuse() : void(run_.status = port.listen());
    }
  }

  // Returns their next deadline.
  net::LoopTime update_sockets(net::LoopTime now) {
    net::LoopTime wanted = net::kNever;
    for (auto each = sockets_.begin(); each != sockets_.end();) {
      MemberSocket& socket = each->second;
      const sim::Connection* const connection = find(each->first);
      const bool is_broken = connection == nullptr || connection->is_broken();
      if (!is_broken && !connection->takes_calls()) socket.go_away();
      wanted = std::min(
          wanted, socket.flush(now, !is_broken && (connection->is_silent() ||
                                                   cluster_.world.is_paused(socket.member()))));
      each = is_broken || socket.is_over() ? sockets_.erase(each) : std::next(each);
    }
    return wanted;
  }

  void poll(net::LoopTime until) {
    const net::LoopTime now = LiveClock::now();
    const bool accepts = sockets_.size() < kSocketsMost && now >= accept_at_;
    std::vector<pollfd> all;
    for (const auto& [id, socket] : sockets_) all.push_back(socket.awaited());
    for (const MemberPort& port : run_.ports)
      all.push_back({accepts ? port.listener.get() : -1, POLLIN});
    all.push_back({run_.options.stop_descriptor, POLLIN});
    const std::int64_t left = std::chrono::nanoseconds(std::max(until, now) - now).count();
    const timespec timeout{left / 1'000'000'000, left % 1'000'000'000};
    if (::ppoll(all.data(), all.size(), &timeout, nullptr) < 0 && errno != EINTR)
      run_.status =
          Error{ErrorCode::kIo, fmt::format("cannot wait for sockets: {}", std::strerror(errno))};
    auto ready = all.begin();
    for (auto& [id, socket] : sockets_) {
      if (const short events = ready++->revents) socket.on_ready(events);
    }
    for (std::size_t member = 0; member < run_.ports.size(); ++member) {
      if (ready++->revents != 0) accept(member);
    }
    if (ready->revents != 0 || !run_.status.ok())
      shared_.inputs.push_back(sim::recording::encode({.what = sim::inputs::Stop()}));
    polled_at_ = LiveClock::now();
  }

  void accept(std::size_t member) {
    net::FileDescriptor socket(::accept4(run_.ports[member].listener.get(), nullptr, nullptr,
                                         SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket.is_open()) return void(accept_at_ = LiveClock::now() + kAcceptAgainAfter);
    const std::uint64_t id = ++run_.result.connections;
    sockets_.try_emplace(id, shared_, *cluster_.servers[member], id, std::move(socket));
  }

  LiveRun& run_;
  SocketContext shared_;
  std::map<std::uint64_t, MemberSocket> sockets_;
  std::uint64_t questions_ = 0;
  net::LoopTime origin_;  // of the run's time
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
  const std::size_t machines = sim::drawn(options.scenario, options.seed).cluster.machines();
  if (options.first_port + machines - 1 > UINT16_MAX)
    return Error{ErrorCode::kIo, fmt::format("there are no {} ports from {} on: choose a lower one",
                                             machines, options.first_port)};
  std::vector<std::string> urls;
  for (std::uint32_t id = 0; id < machines; ++id) {
    auto bound = net::bind_socket(
        kLoopback,
        static_cast<std::uint16_t>(options.first_port == 0 ? 0 : options.first_port + id));
    if (!bound.ok()) return bound.error();
    urls.push_back(fmt::format("http://{}:{}", kLoopback, net::port_of(bound.value())));
    run.addresses.emplace(NodeId(id), net::parse_address(urls.back()).value());
    run.ports.push_back({std::move(bound.value())});
  }
  run.facade = facade_of(urls);
  if (!options.recording.empty()) VESPER_TRY(run.recording.create(options.recording));
  run.recording.write(sim::recording::Head{std::string(kVesperVersion),
                                           sim::serialize_scenario(options.scenario), options.seed,
                                           raft::joined(urls)});
  VESPER_TRY(run.recording.flush());
  const auto make = [&](sim::Cluster& cluster, const sim::StoreModel& /*model*/) {
    return std::make_unique<LiveClients>(cluster, run);
  };
  sim::Observers observers = options.observers;
  observers.add(run);
  run.result.run = sim::run_for_remote_clients(
      options.scenario, {.seed = options.seed, .observers = observers, .make_driver = make});
  run.recording.write(sim::recording::End{run.result.run.counts.events, run.result.run.hash});
  VESPER_TRY(run.status);
  VESPER_TRY(run.recording.flush());
  return std::move(run.result);
}

}  // namespace vesper::app
