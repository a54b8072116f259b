// vesperd <id> <ip-list-file>, vesperd <id> --join ADDRESS,..., or etcd's flags: runs one node
// until SIGTERM or SIGINT.
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>

#include "apps/secret_arguments.h"
#include "apps/source_id.h"
#include "apps/vesperd/endpoint.h"
#include "apps/vesperd/host.h"
#include "apps/vesperd/loop_watchdog.h"
#include "apps/vesperd/notify.h"
#include "apps/vesperd/options.h"
#include "apps/vesperd/peer_answers.h"
#include "apps/vesperd/port.h"
#include "apps/vesperd/stop.h"
#include "core/base/version.h"
#include "core/raft/raft.h"
#include "core/storage/notes.h"
#include "net/api/router.h"
#include "net/io/threads.h"
#include "net/loop/thread_pool.h"
#include "net/runtime.h"
#include "net/server/server.h"

namespace {

using vesper::net::LogLevel;
using Phase = vesper::node::Process::Phase;

// The parent process may have closed these. Then the first opened files would get their numbers,
// and log lines would be written to these files.
void open_standard_descriptors() {
  while (true) {
    vesper::net::FileDescriptor next(::open("/dev/null", O_RDWR));
    if (!next.is_open() || next.get() > STDERR_FILENO) return;
    next.release();
  }
}

// Lines at the end of a backup or a database would make that file unusable. A log may begin with
// zeros, after a rotation.
bool may_append_lines(const std::string& file) {
  std::error_code ignored;
  std::string head(64, '\0');
  if (!std::filesystem::is_regular_file(file, ignored)) return true;
  head.resize(
      static_cast<std::size_t>(std::ifstream(file).read(head.data(), std::ssize(head)).gcount()));
  if (!head.contains('\0') || head.find_first_not_of('\0') == std::string::npos) return true;
  std::fprintf(stderr, "vesperd: %s is not a text file: choose another file for the log\n",
               file.c_str());
  return false;
}

// The logger writes to standard error. Standard output may be a socket, which cannot be opened.
bool redirect_log(const std::string& file) {
  const vesper::net::FileDescriptor target(
      file == vesper::VesperdOptions::kStandardOutput
          ? ::dup(STDOUT_FILENO)
          : ::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
  if (target.is_open() && ::dup2(target.get(), STDERR_FILENO) >= 0) return true;
  std::fprintf(stderr, "vesperd: cannot write the log to %s: %s\n", file.c_str(),
               std::strerror(errno));
  return false;
}

// Blocks the signals before any thread is created, so that every thread inherits it. They are read
// from a descriptor.
vesper::net::FileDescriptor take_signals() {
  std::signal(SIGPIPE, SIG_IGN);
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return vesper::net::FileDescriptor(::signalfd(-1, &signals, SFD_CLOEXEC));
}

// A thousand connections need more than the usual 1024 descriptors.
std::size_t raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

// Reserves descriptors for peers and the log: a node that cannot open its next segment ends.
vesper::net::HttpLimits within(std::size_t descriptors, const vesper::VesperdOptions& options,
                               vesper::net::Logger& logger) {
  constexpr std::size_t kForFiles = 64;
  constexpr std::size_t kForPeers = 32;  // in addition to two per member
  vesper::net::HttpLimits limits = options.http;
  limits.peer_time =
      vesper::net::HandshakeTimeouts::for_election_timeout(options.node.raft.election_timeout_min)
          .reply;
  const std::size_t each_way =
      std::max(vesper::net::PeerLinks::kLinks, std::size_t{2} * options.node.cluster_size);
  limits.peer_connections = kForPeers + each_way;
  const std::size_t for_threads = options.io_threads * (vesper::net::io::Threads::kDescriptorsEach +
                                                        vesper::net::HttpServer::kClosingPerThread);
  const std::size_t own = limits.peer_connections + each_way + kForFiles + for_threads;
  const std::size_t most = descriptors > own ? descriptors - own : 1;
  if (limits.connections <= most) return limits;
  logger.line(LogLevel::kWarning, "at most " + std::to_string(most) +
                                      " client connections: the system allows only " +
                                      std::to_string(descriptors) + " open files");
  limits.connections = most;
  return limits;
}

// Only the log knows whether a single founder has got company since.
vesper::Status check_company(const vesper::PeerSecret& secret, const vesper::raft::Raft* raft) {
  if (secret.why_alone.empty() || raft == nullptr) return {};
  for (const vesper::raft::Member& each : raft->configuration().members()) {
    if (each.id != raft->id() && each.has_joined())
      return vesper::Error{vesper::ErrorCode::kInvalid,
                           "the cluster has several members, but " + secret.why_alone};
  }
  return {};
}

int cannot_start(const vesper::Error& error, vesper::net::Logger& logger) {
  logger.line(LogLevel::kError, "cannot start: " + error.message);
  return vesper::node::Process::Ending::kFailed;
}

// Advice on lost data sends the operator to these lines, so the path is absolute.
void log_start(const vesper::VesperdOptions& options, vesper::net::Logger& logger) {
  std::error_code ignored;
  logger.line(LogLevel::kInfo,
              "vesperd " + std::string(vesper::kVesperVersion) + " at " +
                  options.addresses.at(options.node.id).line + ", data directory " +
                  std::filesystem::absolute(options.data_directory, ignored).string());
  logger.line(LogLevel::kInfo, "may use " + std::to_string(options.node.store.memory_limit >> 20) +
                                   " MiB of memory, as " + options.memory_source + " allows");
  if (options.io_threads > 0)
    logger.line(LogLevel::kInfo, "I/O threads: " + std::to_string(options.io_threads));
  if (options.skips_syncs)
    logger.line(LogLevel::kWarning, "runs without fsync (unsafe): a power failure may lose data");
}

void log_listeners(const vesper::VesperdOptions& options, vesper::net::Logger& logger) {
  for (const auto& [address, audience] : options.listeners) {
    const char* const others = has_peers(audience) ? "peers" : "metrics and probes";
    logger.line(LogLevel::kInfo, "listens at " + address.line + " for " +
                                     (has_clients(audience) ? "clients" : others));
  }
}

// Only a node with etcd's flags has markers (core/start/facts.h).
bool lacks_markers(const vesper::VesperdOptions& options) {
  return options.identity &&
         !vesper::has_all_markers({options.data_directory, options.wal_directory});
}

void create_markers(const vesper::VesperdOptions& options, vesper::net::Logger& logger) {
  if (const auto marked = vesper::mark_wal_directory(options.wal_directory); !marked.ok())
    logger.line(LogLevel::kWarning, "--wal-dir: " + marked.error().message);
  if (const auto marked = vesper::mark_data_directory(options.data_directory); !marked.ok())
    logger.line(LogLevel::kWarning, marked.error().message);
}

// With etcd's flags, scripts and systemd take readiness to mean that a write would work.
void tell_ready(const vesper::VesperdOptions& options, vesper::net::Logger& logger) {
  // The note is outdated, because the node serves in a cluster after all.
  std::error_code ignored;
  std::filesystem::remove(options.data_directory + '/' + vesper::storage::kRemovedFile, ignored);
  if (!options.identity) return;
  logger.line(LogLevel::kInfo, "ready to serve client requests");
  vesper::notify_supervisor("READY=1");
}

// Waits until the process is done with its node, and stops the loop. False: a signal has come.
bool await_end(vesper::RealHost& host, vesper::net::Runtime& runtime, vesper::net::Router& router,
               vesper::StopWatcher& stop) {
  const bool goes_on = host.watch(runtime);
  const vesper::node::Process& process = host.process();
  vesper::notify_supervisor("STOPPING=1");
  if (process.phase() == Phase::kEnded)
    stop.end_with(process.ending().status, process.ending().why.code);
  if (!goes_on && !host.has_node_ended()) {
    runtime.loop().post([&] { router.drain(); });
    runtime.wait_for_end();
  }
  runtime.loop().stop();
  if (!goes_on) host.end_by_signal(runtime);
  return goes_on;
}

// Runs a node at the place that the process has found. False: a signal has come. Errors: why the
// node cannot start.
vesper::Result<bool> run_node(vesper::RealHost& host, std::size_t descriptors,
                              vesper::StopWatcher& stop, vesper::net::Logger& logger) {
  auto placed = host.placed_options();
  if (!placed.ok()) return placed.error();
  vesper::VesperdOptions& options = placed.value();
  log_start(options, logger);
  // The ports come first: a process that cannot use them must not write an identity or vote.
  auto endpoint = vesper::Endpoint::open(options, host.process().place().is_member, logger);
  if (!endpoint.ok()) return endpoint.error();
  log_listeners(options, logger);
  const auto secret = endpoint.value().secret(options);
  if (!secret.ok()) return secret.error();
  if (!secret.value().why_alone.empty()) logger.line(LogLevel::kWarning, secret.value().why_alone);
  vesper::net::EventLoop loop;
  vesper::net::ThreadPool markers(1);  // their volume may hang
  const vesper::LoopWatchdog watchdog(loop, logger);
  vesper::net::io::Threads io_threads(loop, options.io_threads);
  const auto mark = [&](vesper::net::Runtime& held) {
    markers.post([&] {
      create_markers(options, logger);
      loop.post([&] { held.release(); });
    });
  };
  vesper::net::Runtime runtime(
      {.node = options.node,
       .addresses = options.addresses,
       .secret = secret.value().secret,
       .tls = endpoint.value().peer_tls.get(),
       .disk = {.directory = options.data_directory,
                .syncs = !options.skips_syncs,
                .bytes_max = options.files_max},
       .record = options.record,
       .sources = std::string(vesper::app::core_source_id()),
       .client_tls = endpoint.value().client_tls.get(),
       .on_ready = [&] { markers.post([&] { tell_ready(options, logger); }); },
       .on_formed = lacks_markers(options) ? mark : std::function<void(vesper::net::Runtime&)>(),
       .substitute_since = vesper::substitute_since(options.data_directory),
       .why_alone = secret.value().why_alone},
      loop, logger);
  options.service.data_directory = options.data_directory;
  // No other machine can reach a node on loopback, so its status need not speak of protection.
  options.service.is_protected &= !endpoint.value().is_on_loopback();
  vesper::net::Router router(runtime, options.service);
  vesper::net::HttpServer server(loop, within(descriptors, options, logger), router);
  server.use(io_threads.dispatchers());
  router.set_server(server);
  router.set_io_threads(io_threads);
  endpoint.value().hand_over(server);
  VESPER_TRY(router.open_audit_log());
  VESPER_TRY(runtime.start());
  VESPER_TRY(check_company(secret.value(), runtime.raft()));
  if (router.is_protected()) {
    logger.line(LogLevel::kWarning,
                "protected mode: unless RBAC is enabled, this node refuses clients on other "
                "machines. " +
                    std::string(vesper::net::api::kWaysToOpen));
  }
  VESPER_TRY(server.serve());
  VESPER_TRY(io_threads.start());
  VESPER_TRY(loop.start("vesper-loop"));
  // Not when there is a leader: the first node of a cluster would wait for the others.
  if (!options.identity) vesper::notify_supervisor("READY=1");
  return await_end(host, runtime, router, stop);
}

// Not an exit status. The limits and checks of the options depend on the data directory's volume,
// so the options are read again after a wait for that volume.
constexpr int kReadOptionsAgain = -1;

int run_process(vesper::RealHost& host, std::size_t descriptors, vesper::StopWatcher& stop,
                vesper::net::Logger& logger) {
  vesper::node::Process& process = host.process();
  bool goes_on = host.search();
  if (goes_on && process.phase() == Phase::kSearching) return kReadOptionsAgain;
  if (goes_on && process.phase() == Phase::kRunning) {
    const vesper::Result<bool> ran = run_node(host, descriptors, stop, logger);
    if (!ran.ok()) process.on_start_failed(ran.error());
    goes_on = !ran.ok() || ran.value();
  }
  if (goes_on) return process.ending().status;
  logger.line(LogLevel::kInfo, "ended by a signal");
  return 0;
}

int run(vesper::VesperdOptions options, std::size_t descriptors, int signals) {
  vesper::net::Logger logger(options.identity ? std::nullopt : std::optional(options.node.id),
                             options.log_level, options.log_format);
  for (const auto& [level, text] : options.notes) logger.line(level, text);
  vesper::StopWatcher stop(signals, logger);
  if (const auto watched = stop.start(); !watched.ok())
    return cannot_start(watched.error(), logger);
  vesper::resolve_own_urls(options);
  // A node that may have to ask its peers reports an unusable certificate at once.
  if (options.addresses.empty() || options.node.auto_replaces) {
    if (const auto tls = vesper::calling_context(options); !tls.ok())
      return cannot_start(tls.error(), logger);
  }
  if (!options.wal_directory.empty()) {
    logger.line(LogLevel::kWarning, "--wal-dir: the WAL stays in " + options.data_directory +
                                        ", so keep that on a fast and durable disk");
  }
  const auto random = vesper::net::seeded_by_the_system();
  if (!random.ok()) return cannot_start(random.error(), logger);
  vesper::RealHost host(options, random.value(), stop, logger);
  return run_process(host, descriptors, stop, logger);
}

}  // namespace

int main(int argc, char** argv) {
  vesper::app::SecretArguments arguments(argc, argv);
  open_standard_descriptors();
  // Hooks for logs and certificates send these. The node notices new certificates without them.
  for (const int reload : {SIGHUP, SIGUSR1, SIGUSR2}) std::signal(reload, SIG_IGN);
  int status = kReadOptionsAgain;
  while (status == kReadOptionsAgain) {
    auto parsed = vesper::parse_vesperd_options(argc, arguments.argv());
    if (!parsed.options) return parsed.exit_status;
    if (!may_append_lines(parsed.options->log_file) ||
        !may_append_lines(parsed.options->service.request_log.audit_file))
      return 2;
    if (!parsed.options->log_file.empty() && !redirect_log(parsed.options->log_file)) return 1;
    const vesper::net::FileDescriptor signals = take_signals();
    status = run(*parsed.options, raise_descriptor_limit(), signals.get());
    vesper::remove_socket_files(*parsed.options);
  }
  return status;
}
