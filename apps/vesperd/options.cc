#include "apps/vesperd/options.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <map>

#include "apps/cgroup.h"
#include "apps/command_line.h"
#include "apps/data_directory/foreign_directory.h"
#include "apps/data_directory/mounts.h"
#include "apps/etcd_flags/adapter.h"
#include "apps/etcd_flags/auth_token.h"
#include "apps/etcd_flags/invocation.h"
#include "apps/etcd_flags/security.h"
#include "apps/quantity_option.h"
#include "apps/typed_address.h"
#include "apps/version.h"
#include "apps/vesperd/allocator.h"
#include "apps/vesperd/examples.h"
#include "apps/vesperd/io_threads.h"
#include "apps/vesperd/memory_limit.h"
#include "apps/vesperd/secret.h"
#include "apps/vesperd/settings.h"
#include "core/base/memory_plan.h"
#include "core/base/text.h"
#include "net/address/host_lookup.h"
#include "net/address/urls.h"

namespace vesper {

namespace {

constexpr std::int64_t kOneMib = app::kMebibytes.factor;
constexpr std::int64_t kOneGib = app::kGibibytes.factor;
constexpr std::int64_t kOneTib = 1024 * kOneGib;

// Options that need more than one value, or a check against others.
struct RawOptions {
  std::uint32_t id = 0;
  std::string ip_list;
  std::string config;
};

// `set` takes the value in quantity.unit, at first the usual one.
template <class Set>
CLI::Option* add_quantity(CLI::App& app, const char* name, std::int64_t usual,
                          const app::Quantity& quantity, Set set, const char* what) {
  set(usual);
  return app::with_unit(app.add_option_function<std::int64_t>(name, set, what), quantity)
      ->default_str(app::amount_text(usual, quantity.unit));
}

std::int64_t in_ms(Duration time) {
  return time.nanoseconds() / 1'000'000;
}

// The default is the value that `to` has now.
void add_ms(CLI::App& app, const char* name, Duration& to, const char* what) {
  const auto set = [&to](std::int64_t ms) { to = Duration::milliseconds(ms); };
  add_quantity(app, name, in_ms(to), {app::kMilliseconds, 1, 3'600'000}, set, what);
}

void add_mib(CLI::App& app, const char* name, std::int64_t usual_bytes, std::uint64_t& to,
             const char* what) {
  const auto set = [&to](std::int64_t bytes) { to = static_cast<std::uint64_t>(bytes); };
  add_quantity(app, name, usual_bytes, {app::kBytes, kOneMib, kOneTib, app::kMebibytes}, set, what);
}

// Like add_quantity, but 0 and the word off both give 0.
template <class Set>
void add_limit(CLI::App& app, const char* name, std::int64_t usual, const app::Quantity& quantity,
               Set set, const char* what) {
  add_quantity(app, name, usual, quantity, set, what)->transform([](const std::string& text) {
    return ascii_lower_case(text) == "off" ? "0" : text;
  });
}

void add_cluster_options(CLI::App& app, RawOptions& raw, VesperdOptions& options) {
  app.add_option("id", raw.id,
                 "Id of this node: its line in the ip list, counted from 0. With --join: the id "
                 "that vesperctl member add printed. Required");
  app.add_option("ip-list-file", raw.ip_list, "File with one line host:port for each node");
  app.add_option(
         "--join", options.join,
         "Instead of an ip list, for a node that was added with vesperctl member add: addresses of "
         "members, separated by commas. The node gets the list of all members from them and stores "
         "it. After it has joined, it also starts if none of them answers")
      ->delimiter(',');
  add_quantity(
      app, "--join-timeout", 60'000, {app::kMilliseconds, 0, 86'400'000},
      [&](std::int64_t ms) { options.join_timeout = std::chrono::milliseconds(ms); },
      "How long to keep retrying if no member answers, in ms");
  app.add_option(
      "--data-dir", options.data_directory,
      "Folder for the WAL and the snapshots (default: vesper-data-<id> in the current folder)");
  app.add_option("--bind", options.bind_host,
                 "Address to listen on (default: the host in this node's address)");
  app.add_option(
      "--secret-file", options.secret.file,
      "File with the secret that all nodes of the cluster share: only a node that knows it "
      "can be a member. Not needed for nodes that only this machine can reach (default: "
      "the variable VESPER_SECRET_FILE)");
  app.add_flag(
      "--insecure", options.secret.is_insecure,
      "Start without a secret, and serve clients on other machines. Whoever reaches the port "
      "can then take over the cluster");
  app.add_option("--host-name", options.service.names,
                 "Other names or addresses by which clients reach this node, separated by commas, "
                 "for example that of a load balancer. Without TLS, requests for any other host "
                 "are refused")
      ->delimiter(',')
      ->allow_extra_args(false);
  app.add_option(
         "--cors", options.service.cors_origins,
         "Origins whose web pages may call the REST API and etcd's API, separated by commas, "
         "such as http://localhost:5173 (default: only the node's own origin)")
      ->delimiter(',')
      ->allow_extra_args(false);
  app.add_flag(
      "--auto-replace", options.node.auto_replaces,
      "If the data directory is empty and the cluster has a member at this node's address, take "
      "that member's place under a new id. The node waits until the other members have a quorum "
      "and "
      "the old member is silent");
  app.add_flag(
      "--form", options.node.form,
      "Bootstrap a new cluster without waiting until every node of the list is up and has an "
      "empty data directory. Dangerous: if a node of the list was part of a cluster "
      "before and lost its disk, acknowledged writes may be lost. If two nodes use this "
      "option, there are two clusters");
  app.add_option_function<std::string>(
         "--initial-cluster-state",
         [&options](const std::string& state) {
           options.cluster_state =
               state == "new" ? node::ClusterState::kNew : node::ClusterState::kExisting;
         },
         "With existing, empty nodes bootstrap a cluster only after vesperctl init. With new, they "
         "do so by themselves, also after a boot without their volumes. The default is new if the "
         "ip list has only loopback addresses, and otherwise existing")
      ->check(CLI::IsMember({"new", "existing"}));
}

void add_tls_options(CLI::App& app, net::NodeTls::Options& tls) {
  app.add_option("--cacert", tls.files.authority,
                 "Certificates of the CAs that sign for nodes and clients");
  app.add_option("--key", tls.files.key, "The key of --cert");
  app.add_option(
      "--cert", tls.files.certificate,
      "This node's certificate, from vesperctl certs node. With it, the node speaks only TLS, has "
      "an address with https://, and needs no secret. It reads the three files again when they "
      "change");
  app.add_flag(
      "--anonymous-clients", tls.serves_anonymous,
      "Serve clients on other machines without a certificate, even while RBAC is off. Whoever "
      "reaches the port can then read, write and change the members");
}

void add_log_options(CLI::App& app, node::NodeConfig& node) {
  add_quantity(
      app, "--segment-size", 16, {app::kMebibytes, 1, 1024},
      [&](std::int64_t mib) { node.wal.segment_bytes = static_cast<std::uint64_t>(mib * kOneMib); },
      "Size of a WAL segment, in MiB");
  add_mib(app, "--snapshot-size", limits::kSnapshotBytesDue, node.snapshots.bytes,
          "Write a snapshot each time the Raft log has grown by this size, in MiB");
  app.add_option("--snapshot-entries", node.snapshots.entries, "... or by this many entries")
      ->check(CLI::Range(1, 1'000'000'000))
      ->capture_default_str();
  app.add_option(
         "--trailing-entries", node.snapshots.trailing_entries,
         "After a snapshot, keep this many recent entries in the Raft log, for slightly lagging "
         "followers")
      ->check(CLI::Range(0, 1'000'000'000))
      ->capture_default_str();
}

void add_store_options(CLI::App& app, node::StoreOptions& store) {
  CLI::Option* const memory = app.add_option(
      "--memory-limit", store.memory_limit,
      "The memory that this node may use, in MiB. Keys get about half of it (default, and at "
      "most: the limit of the cgroup, of ulimit or of the machine)");
  // The upper bound finds a number of bytes without its unit.
  app::with_unit(memory, {app::kBytes, 1, 32 * kOneTib, app::kMebibytes}, app::BareNumber::kDecimal)
      ->get_validator(0)
      ->description("");
  add_mib(app, "--max-store-size", kOneTib, store.memory_max,
          "Refuse writes that would make the current keys and values larger than this, in MiB. "
          "Deletes continue (default, and at most: their share of --memory-limit)");
  app.get_option("--max-store-size")->default_str("");
  const auto set_size = [&](std::int64_t bytes) {
    store.history_memory_max = bytes == 0 ? UINT64_MAX : static_cast<std::uint64_t>(bytes);
  };
  add_limit(app, "--history-size", limits::kHistoryMemory,
            {app::kBytes, 0, kOneTib, app::kMebibytes}, set_size,
            "Compact old revisions when they take more memory than this, in MiB; off: only when "
            "memory is short");
  add_limit(
      app, "--history-time", in_ms(store.history_time) / 1000, {app::kSeconds, 0, 1'000'000'000},
      [&](std::int64_t seconds) { store.history_time = Duration::seconds(seconds); },
      "... or when they are older than this, in seconds; off: no limit. Suspended while a client "
      "compacts regularly");
  app::with_unit(app.add_option("--max-request-bytes", store.request_bytes_max,
                                "Maximum size of a write of etcd's API, in bytes"),
                 {app::kBytes, 1, limits::kRequestBytesMax})
      ->capture_default_str();
  app.add_option("--max-txn-ops", store.transaction_operations_max,
                 "Maximum number of operations in a transaction")
      ->check(CLI::Range(std::size_t{1}, limits::kTransactionOperationsMax))
      ->capture_default_str();
  add_ms(app, "--call-timeout", store.call_timeout,
         "A request of etcd's API or of /kv is answered within this time, in ms, including the "
         "wait for a leader. Streams, waiting locks and writes in a moving backlog take longer");
}

void add_timing_options(CLI::App& app, node::NodeConfig& node) {
  add_ms(app, "--election-timeout-min", node.raft.election_timeout_min,
         "A follower that hears no leader starts an election after a random time: at least this, "
         "in ms");
  add_ms(app, "--election-timeout-max", node.raft.election_timeout_max,
         "... and at most this, in ms. After split votes, the maximum grows to twice "
         "--election-timeout-min if that is more");
  add_ms(app, "--heartbeat", node.raft.heartbeat_interval,
         "Time between a leader's heartbeats, in ms");
  add_ms(app, "--request-timeout", node.request_timeout,
         "Any other request is answered within this time, in ms");
  add_quantity(
      app, "--check-interval", in_ms(node.check_interval), {app::kMilliseconds, 0, 86'400'000},
      [&](std::int64_t ms) { node.check_interval = Duration::milliseconds(ms); },
      "Time between two comparisons of the states of all nodes, in ms; 0: never. A node stops if "
      "its state differs from that of a quorum");
  app.add_flag("--lease-reads", node.raft.lease_reads,
               "The leader answers reads without asking the other nodes while it has a lease. This "
               "relies on the clocks: if one is faster or slower than --clock-drift allows, a read "
               "may be stale. Start all nodes of the cluster with this option, or none");
  app.add_option("--clock-drift", node.raft.lease_drift_ppm,
                 "How much faster or slower than real time the clock of a node may run, in parts "
                 "per million. A higher value makes leases shorter")
      ->check(CLI::Range(0, 500'000))
      ->capture_default_str();
}

void add_logging_options(CLI::App& app, VesperdOptions& options) {
  using enum net::LogLevel;
  const std::map<std::string, net::LogLevel> levels{
      {"debug", kDebug}, {"info", kInfo}, {"warning", kWarning}, {"error", kError}, {"off", kOff}};
  app.add_option_function<std::string>(
         "--log-level",
         [&options, levels](const std::string& name) { options.log_level = levels.at(name); },
         "The lowest level that is logged; debug logs each request")
      ->transform(CLI::IsMember(levels, CLI::ignore_case))
      ->default_str("info");
  const auto set_format = [&](const std::string& name) {
    options.log_format = name == "json" ? net::LogFormat::kJson : net::LogFormat::kText;
  };
  app.add_option_function<std::string>(
         "--log-format", set_format,
         "Form of the log on standard error; json has one object in each line")
      ->check(CLI::IsMember({"text", "json"}))
      ->default_str("text");
  net::RequestLogOptions& requests = options.service.request_log;
  add_limit(
      app, "--slow-request", requests.slow_time / std::chrono::milliseconds(1),
      {app::kMilliseconds, 0, 3'600'000},
      [&requests](std::int64_t ms) { requests.slow_time = std::chrono::milliseconds(ms); },
      "Log a warning for a request that takes longer than this, in ms; off: never");
  app.add_option("--audit-log", requests.audit_file,
                 "Append one JSON line to this file for each write that this node takes from a "
                 "client: user, address, keys, revision and result, but no values")
      ->type_name("FILE");
}

void add_other_options(CLI::App& app, RawOptions& raw, VesperdOptions& options) {
  app.add_option("--config", raw.config,
                 "File with further options, as lines name = value without the dashes. The command "
                 "line overrides them")
      ->configurable(false);
  app.add_flag("--no-fsync", options.skips_syncs,
               "Do not fsync. Only for tests: a power failure may lose acknowledged "
               "writes and votes");
  CLI::Option* const body = app.add_option(
      "--max-body", options.service.body_bytes_max,
      "Maximum size of the body of an HTTP request, in bytes; a longer one gets 413. "
      "Not for gRPC (default: 1 MiB, and more for etcd's API)");
  app::with_unit(body, {app::kBytes, 1024, kOneMib});
  add_quantity(
      app, "--idle-timeout", options.http.idle_time / std::chrono::seconds(1),
      {app::kSeconds, 1, 86'400},
      [&](std::int64_t seconds) { options.http.idle_time = std::chrono::seconds(seconds); },
      "Close an idle connection after this time, in seconds");
  app.add_option("--max-connections", options.http.connections,
                 "Maximum number of open connections; further clients get 503, but other nodes can "
                 "still connect. The default is at most 4 for each MiB of --memory-limit")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  app.add_option("--io-threads", options.io_threads,
                 "Threads for the TLS and the sockets of clients; 0: the event loop does that "
                 "work. The default is the variable VESPER_IO_THREADS, or half of the cores that "
                 "this process may use: none on one or two cores, at most 8, and at most one for "
                 "each 256 MiB of --memory-limit")
      ->check(CLI::Range(0, 64));
  add_quantity(
      app, "--token-time", options.service.token_time.count(), {app::kSeconds, 1, 1'000'000'000},
      [&](std::int64_t seconds) { options.service.token_time = std::chrono::seconds(seconds); },
      "How long a token stays valid after its last use, in seconds. A new password ends it "
      "earlier");
  const std::map<std::string, net::SnapshotForm> forms{{"auto", net::SnapshotForm::kAutomatic},
                                                       {"etcd", net::SnapshotForm::kEtcd},
                                                       {"vesper", net::SnapshotForm::kVesper}};
  const auto set_form = [&options, forms](const std::string& name) {
    options.service.snapshot_form = forms.at(name);
  };
  app.add_option_function<std::string>(
         "--snapshot-form", set_form,
         "What etcdctl snapshot save gets. auto: etcd's form if etcd can check all passwords. "
         "etcd: that form, and new passwords also get a bcrypt hash. "
         "vesper: the fastest form, which only vesperctl reads")
      ->check(CLI::IsMember({"auto", "etcd", "vesper"}))
      ->default_str("auto");
  app.add_option(
         "--max-requests", options.node.waiting_requests_max,
         "Maximum number of requests in progress; further requests get 503 at once. The default "
         "is what fits into their share of --memory-limit, and at least 4096")
      ->check(CLI::Range(1, 1'000'000));
  app.add_option(
         "--record", options.record.path,
         "Record all inputs of the node to this file, for vesper-sim replay. Each start of the "
         "process writes a new file: FILE, FILE.2 and so on. A file begins with what the node "
         "reads from its data directory, and grows with the traffic. It contains all keys and "
         "values. If it cannot be written, the node logs an error and continues")
      ->type_name("FILE");
  add_quantity(
      app, "--record-size", 64 * kOneGib, {app::kBytes, kOneGib, 4 * kOneTib, app::kGibibytes},
      [&](std::int64_t bytes) { options.record.bytes_max = static_cast<std::uint64_t>(bytes); },
      "Stop recording when the file has this size, in GiB");
}

void group_options(CLI::App& command) {
  app::group(command, "Cluster",
             {"--join", "--join-timeout", "--form", "--initial-cluster-state", "--auto-replace",
              "--bind", "--host-name"});
  app::group(command, "Storage",
             {"--data-dir", "--segment-size", "--snapshot-size", "--snapshot-entries",
              "--trailing-entries", "--snapshot-form", "--no-fsync"});
  app::group(command, "Security",
             {"--secret-file", "--insecure", "--cacert", "--key", "--cert", "--anonymous-clients",
              "--token-time", "--cors"});
  app::group(command, "Memory and compaction",
             {"--memory-limit", "--max-store-size", "--history-size", "--history-time"});
  app::group(
      command, "Requests",
      {"--max-request-bytes", "--max-txn-ops", "--call-timeout", "--request-timeout", "--max-body",
       "--idle-timeout", "--max-connections", "--max-requests", "--io-threads"});
  app::group(command, "Raft",
             {"--election-timeout-min", "--election-timeout-max", "--heartbeat", "--check-interval",
              "--lease-reads", "--clock-drift"});
  app::group(command, "Logging and recording",
             {"--log-level", "--log-format", "--slow-request", "--audit-log", "--record",
              "--record-size"});
}

app::MisplacedOptions flags_of_etcd() {
  app::MisplacedOptions flags;
  for (const std::string& name : etcd_start::flag_names())
    flags[name] = "is a flag of etcd, and cannot be combined with an id or --config";
  return flags;
}

Status check_scheme(const net::NodeAddress& address, const VesperdOptions& options) {
  if (address.is_tls() == options.is_tls()) return {};
  return Error{ErrorCode::kInvalid,
               address.line + (address.is_tls() ? " needs --cacert, --cert and --key"
                                                : ": with --cert, addresses begin with https://")};
}

// Sets what the node needs to start a cluster from an ip list, or to join an existing one.
Status place(const RawOptions& raw, const Settings& settings, VesperdOptions& options) {
  options.node.id = NodeId(raw.id);
  if (raw.id >= limits::kNodeIds) {
    return settings.error("id", "invalid id " + std::to_string(raw.id) + ": it must be less than " +
                                    std::to_string(limits::kNodeIds));
  }
  if (options.node.auto_replaces && options.node.form)
    return settings.error("auto-replace",
                          "excludes --form, which could bootstrap a second cluster");
  if (options.cluster_state == node::ClusterState::kExisting && options.node.form)
    return settings.error("form", "excludes --initial-cluster-state existing; remove one");
  if (options.node.form) options.cluster_state = node::ClusterState::kNew;
  if (!options.join.empty()) {
    if (options.node.form) return settings.error("form", "--form and --join cannot be combined");
    if (!raw.ip_list.empty()) return settings.error("join", "excludes an ip-list-file; remove one");
    for (std::string& address : options.join) {
      address = app::with_scheme(address, options.is_tls() ? "https" : "http");
      const auto parsed = net::parse_address(address);
      const Status valid = parsed.ok() ? check_scheme(parsed.value(), options) : parsed.error();
      if (!valid.ok()) return settings.error("join", valid.error().message);
    }
    return {};
  }
  if (raw.ip_list.empty()) {
    return Error{ErrorCode::kInvalid,
                 "an ip-list-file is required, or --join with addresses of members"};
  }
  auto list = net::read_ip_list(raw.ip_list, options.is_tls() ? "https" : "http");
  if (!list.ok()) return list.error();
  const std::size_t count = list.value().size();
  if (raw.id >= count) {
    return settings.error("id", "node " + std::to_string(raw.id) + " is not in " + raw.ip_list +
                                    ", which has " + std::to_string(count) +
                                    " nodes, counted from 0");
  }
  VESPER_TRY(check_scheme(list.value()[raw.id], options));
  options.addresses = net::by_id(std::move(list.value()));
  options.node.cluster_size = count;
  for (const auto& [id, address] : options.addresses) {
    options.node.addresses.push_back(address.line);
  }
  return {};
}

Status complete_secret(const Settings& settings, SecretOptions& secret) {
  const char* const variable = std::getenv("VESPER_SECRET_FILE");
  if (variable != nullptr && !settings.has("secret-file")) secret.file = trim_blanks(variable);
  if (secret.is_insecure && !secret.file.empty())
    return settings.error("insecure", "excludes --secret-file and VESPER_SECRET_FILE; remove one");
  return {};
}

Status complete_protection(const Settings& settings, VesperdOptions& options) {
  VESPER_TRY(complete_secret(settings, options.secret));
  const SecretOptions& secret = options.secret;
  // A template may leave the files of one protection empty, but must then choose another.
  const bool has_chosen = options.is_tls() || secret.is_insecure || !secret.file.empty();
  const net::TlsFiles& tls = options.tls.files;
  for (const auto& [name, file] : {std::pair{"cacert", tls.authority}, {"key", tls.key}}) {
    if (options.is_tls() && file.empty())
      return settings.error(settings.has(name) ? name : "cert",
                            std::string("--cert requires a file for --") + name);
    if (!options.is_tls() && !file.empty()) return settings.error(name, "requires --cert");
  }
  for (const char* const name : {"secret-file", "cert", "cacert", "key"}) {
    if (!has_chosen && settings.has(name)) return settings.error(name, "is empty; name a file");
  }
  options.service.is_protected =
      !options.is_tls() && !options.tls.serves_anonymous && !secret.is_insecure;
  return {};
}

Status complete_hosts(const Settings& settings, VesperdOptions& options) {
  for (std::vector<std::string>* const list : {&options.join, &options.service.names}) {
    for (std::string& each : *list) each = net::tidy_address(each);
    std::erase(*list, "");
  }
  for (const std::string& name : options.service.names) {
    if (name.find_first_of("/ ;=") != std::string::npos)
      return settings.error("host-name", name + " is not a host; write names or IP addresses");
  }
  std::string& bind = options.bind_host;
  bind = std::string(trim_blanks(bind));
  if (bind.starts_with('[') && bind.ends_with(']')) bind = bind.substr(1, bind.size() - 2);
  if (bind == "*") bind = "0.0.0.0";
  if (const Status plain = net::check_host_digits(bind); !plain.ok())
    return settings.error("bind", plain.error().message);
  if (bind.empty() || net::is_numeric_host(bind) ||
      net::parse_address("http://" + bind + ":1").ok())
    return {};
  return settings.error("bind", bind + " is not a host; the port is that of this node's address");
}

// A browser sends an origin in lower case, and without its scheme's default port.
Status complete_cors(const Settings& settings, VesperdOptions& options) {
  std::vector<std::string>& origins = options.service.cors_origins;
  for (std::string& origin : origins) {
    origin = ascii_lower_case(trim_blanks(origin));
    if (origin.ends_with(origin.starts_with("https:") ? ":443" : ":80"))
      origin.resize(origin.rfind(':'));
    if (origin == "*" && options.is_tls()) {
      return settings.error("cors",
                            "* would let any web page use the client certificate in its visitor's "
                            "browser; list the origins instead");
    }
    if (origin == "*") {
      options.warn(
          "--cors * lets any web page use this node through its visitor's browser; list the "
          "origins instead");
    } else if (!origin.empty() && !net::is_origin(origin)) {
      return settings.error("cors", origin +
                                        " is not an origin; write a scheme and a whole host, "
                                        "without a path, such as https://app.example.org:8443");
    }
  }
  std::erase(origins, "");
  return {};
}

void warn_of_lowered_sizes(const Settings& settings, VesperdOptions& options) {
  const node::StoreOptions& store = options.node.store;
  const MemoryPlan plan(store.memory_limit);
  const auto check = [&](const std::string& flag, std::uint64_t given, std::uint64_t share) {
    if (given <= share) return;
    options.warn(flag + " is lowered to " + std::to_string(share >> 20) +
                 " MiB, its share of the memory that " + options.memory_source + " allows");
  };
  if (settings.has("max-store-size")) check("--max-store-size", store.memory_max, plan.keys());
  check("--quota-backend-bytes", store.quota, plan.keys());
  if (settings.has("history-size") && store.history_memory_max != UINT64_MAX)
    check("--history-size", store.history_memory_max, plan.history(0));
}

void fit_into_addresses(VesperdOptions& options) {
  constexpr std::uint64_t kSafeMib = 128;
  const auto& store = options.node.store;
  const ProcessLimit limit = address_limit();
  if (set_address_margin != nullptr)
    set_address_margin({limit.bytes - store.memory_limit, store.request_bytes_max});
  if (limit.bytes >> 20 >= kSafeMib) return;
  options.notes.push_back(
      {net::LogLevel::kWarning,
       limit.source + " also counts unused addresses, so large requests may exhaust it and end " +
           "this node: raise it by " + std::to_string(kSafeMib - (limit.bytes >> 20)) +
           " MiB, or use a cgroup instead"});
}

// Finds the limit of memory, and fits the limits of all buffers into it.
Status complete_memory(const Settings& settings, VesperdOptions& options) {
  constexpr std::uint64_t kLeastMib = kLeastMemory >> 20;
  constexpr std::uint64_t kLimitPerConnection = std::uint64_t{256} * 1024;
  node::NodeConfig& node = options.node;
  ProcessLimit limit = system_memory_limit(options.data_directory, node.store.memory_limit);
  options.files_max = limit.files;
  if (limit.files > 0) {
    options.notes.push_back(
        {net::LogLevel::kWarning,
         "the data directory is in memory, so a reboot erases it. Its files may take " +
             std::to_string(limit.files >> 20) +
             " MiB from the node's memory; --memory-limit changes that share"});
  }
  const bool is_given = node.store.memory_limit != 0 && node.store.memory_limit <= limit.bytes;
  if (limit.files > 0 && node.store.memory_limit > limit.bytes) {
    options.warn("--memory-limit is lowered to " + std::to_string(limit.bytes >> 20) +
                 " MiB, so that the process and its files together fit into what " + limit.source +
                 " allows");
  }
  if (is_given) limit = {node.store.memory_limit, "--memory-limit"};
  if (limit.bytes >> 20 < kLeastMib) {
    const std::string why = "allows " + std::to_string(limit.bytes >> 20) + " MiB of memory" +
                            (limit.files > 0 ? " beside the files on tmpfs" : "") +
                            "; a node needs at least " + std::to_string(kLeastMib);
    if (is_given) return settings.error("memory-limit", why);
    return Error{ErrorCode::kInvalid, limit.source + " " + why};
  }
  node.store.memory_limit = limit.bytes;
  options.memory_source = limit.source;
  options.service.measure_fragmentation = heap_fragmentation;
  fit_into_addresses(options);
  warn_of_lowered_sizes(settings, options);
  const std::size_t share = MemoryPlan(limit.bytes).buffers();
  node.raft.uncommitted_bytes_max = std::min(node.raft.uncommitted_bytes_max, share / 2);
  node.unwritten_bytes_max = std::min(node.unwritten_bytes_max, share / 2);
  options.http.body_bytes = options.http.reply_bytes =
      std::max(share, 3 * node.store.request_bytes_max);
  options.http.message_bytes = node.store.request_limits().message_bytes();
  options.http.stall_time = std::chrono::seconds(1);
  constexpr std::size_t kWaitingRequestBytes = 3072;  // a small put, in all layers together
  if (!settings.has("max-requests"))
    node.waiting_requests_max = std::max<std::size_t>(4096, share / kWaitingRequestBytes);
  if (!settings.has("max-connections"))
    options.http.connections =
        std::min(options.http.connections, limit.bytes / kLimitPerConnection);
  return {};
}

Status complete_limits(Settings& settings, VesperdOptions& options) {
  VESPER_TRY(complete_memory(settings, options));
  VESPER_TRY(settings.apply_variable("io-threads", "VESPER_IO_THREADS"));
  if (!settings.has("io-threads"))
    options.io_threads = default_io_threads(usable_cores(), options.node.store.memory_limit);
  const raft::RaftConfig& raft = options.node.raft;
  if (raft.heartbeat_interval >= raft.election_timeout_min ||
      raft.election_timeout_min >= raft.election_timeout_max) {
    const char* const other =
        raft.heartbeat_interval >= raft.election_timeout_min ? "heartbeat" : "election-timeout-max";
    return settings.error(
        settings.has(other) ? other : "election-timeout-min",
        "--heartbeat must be less than --election-timeout-min, which must be less than "
        "--election-timeout-max");
  }
  options.http.requests = options.node.waiting_requests_max;
  options.http.answer_time = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::nanoseconds(options.node.request_timeout.nanoseconds()));
  return {};
}

Status complete(CLI::App& app, const RawOptions& raw, VesperdOptions& options) {
  Settings settings(app);
  if (!raw.config.empty()) VESPER_TRY(settings.apply_file(raw.config));
  if (!settings.has("id")) {
    return Error{ErrorCode::kInvalid, (raw.config.empty() ? "" : raw.config + ": ") +
                                          "id is required; see vesperd --help"};
  }
  if (settings.has("data-dir") && trim_blanks(options.data_directory).empty())
    return settings.error("data-dir", "is empty; name a folder");
  VESPER_TRY(complete_protection(settings, options));
  VESPER_TRY(complete_hosts(settings, options));
  VESPER_TRY(complete_cors(settings, options));
  if (options.data_directory.empty()) {
    options.data_directory = "vesper-data-" + std::to_string(raw.id);
  }
  VESPER_TRY(refuse_missed_volume(options.data_directory));
  VESPER_TRY(complete_limits(settings, options));
  return place(raw, settings, options);
}

etcd_start::Invocation invocation_of(const CLI::App& app, int argc, const char* const* argv) {
  etcd_start::Invocation invocation;
  if (argc > 0) invocation = {.program = argv[0], .words = {argv + 1, argv + argc}};
  for (char** entry = environ; *entry != nullptr; ++entry)
    invocation.environment.emplace_back(*entry);
  for (const CLI::Option* const option : app.get_options()) {
    invocation.own_options[option->get_single_name()] =
        option->get_expected_min() == 0 ? etcd_start::Type::kBool : etcd_start::Type::kText;
  }
  // etcd's flags say where the node is, how it is reached, and how its cluster begins.
  invocation.excluded_options = {"id",
                                 "ip-list-file",
                                 "join",
                                 "form",
                                 "config",
                                 "bind",
                                 "host-name",
                                 "cors",
                                 "cacert",
                                 "cert",
                                 "key",
                                 "anonymous-clients",
                                 "initial-cluster-state"};
  for (const std::string& name : invocation.excluded_options) invocation.own_options.erase(name);
  return invocation;
}

// vesperd's own options come last, and so override. Throws CLI::ParseError.
Status complete_as_etcd(CLI::App& app, const etcd_start::Input& input, VesperdOptions& options) {
  VESPER_TRY(etcd_start::adapt(input.values, options));
  VESPER_TRY(etcd_start::check_auth_token(input.values));
  VESPER_TRY(refuse_missed_volume(options.data_directory));
  if (!has_files_of_a_node(options.data_directory) &&
      missing_mount_of(options.data_directory).empty())
    VESPER_TRY(etcd_start::check_first_start(input.values, options));
  app::refuse_ambiguous_values(app, input.own_words);
  app.parse(std::vector(input.own_words.rbegin(), input.own_words.rend()));
  Settings settings(app);
  if (settings.has("max-store-size")) options.node.store.quota = 0;
  options.node.store.is_history_time_own = settings.has("history-time");
  VESPER_TRY(complete_secret(settings, options.secret));
  VESPER_TRY(read_secret_variable(options.secret));
  VESPER_TRY(etcd_start::check_peer_protection(input.values, options));
  return complete_limits(settings, options);
}

ParsedVesperdOptions outcome_of(const Status& completed, VesperdOptions& options) {
  if (completed.ok()) return {std::move(options), 0};
  std::fprintf(stderr, "vesperd: %s\n", completed.error().message.c_str());
  return {std::nullopt, 2};
}

ParsedVesperdOptions parse_as_etcd(CLI::App& app, const etcd_start::Invocation& invocation,
                                   VesperdOptions& options) {
  using enum etcd_start::Input::Action;
  const Result<etcd_start::Input> input = etcd_start::read_input(invocation);
  if (!input.ok()) return outcome_of(input.error(), options);
  if (input.value().action == kRun)
    return outcome_of(complete_as_etcd(app, input.value(), options), options);
  const std::string version =
      etcd_start::version_line() + '\n' + app::version_text("vesperd") + '\n';
  const std::string help = app::usage_and_example(kHelpAsEtcd) + etcd_start::help_text();
  std::fputs((input.value().action == kHelp ? help : version).c_str(), stdout);
  return {};
}

}  // namespace

ParsedVesperdOptions parse_vesperd_options(int argc, const char* const* argv) {
  CLI::App app{
      "Runs one node of a replicated key-value store.\n"
      "Without an id, it takes the flags, variables and file of etcd instead: see "
      "apps/manual/etcd/flags.md.",
      "vesperd"};
  RawOptions raw;
  VesperdOptions options;
  app.set_version_flag("--version", app::version_text("vesperd"));
  add_cluster_options(app, raw, options);
  add_tls_options(app, options.tls);
  add_log_options(app, options.node);
  add_store_options(app, options.node.store);
  add_timing_options(app, options.node);
  add_logging_options(app, options);
  add_other_options(app, raw, options);
  group_options(app);
  app.footer(
      "Exit status: 0 after SIGTERM or SIGINT, 1 if the node must not run (corruption, a failed "
      "fsync, a late mount, a data directory or port that it cannot use), 2 for wrong options or a "
      "wrong ip "
      "list, 3 if it was removed from the cluster, 4 if its event loop was stuck.\n\n" +
      std::string(app::kUnitsUsage));
  try {
    const etcd_start::Invocation invocation = invocation_of(app, argc, argv);
    if (etcd_start::is_meant_for_etcd(invocation)) return parse_as_etcd(app, invocation, options);
    std::vector<std::string> words = invocation.words;
    if (words.empty())
      std::fputs(app::usage_and_example(app::help_of(app, kHelpExamples)).c_str(), stderr);
    app::turn_help_into_option(app, words);
    app::refuse_ambiguous_values(app, words);
    app.parse(std::vector(words.rbegin(), words.rend()));
  } catch (const CLI::ParseError& error) {
    return {std::nullopt, app::report_parsing(app, error, kHelpExamples, flags_of_etcd())};
  }
  return outcome_of(complete(app, raw, options), options);
}

}  // namespace vesper
