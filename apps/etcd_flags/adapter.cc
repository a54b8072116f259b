#include "apps/etcd_flags/adapter.h"

#include <algorithm>

#include "apps/etcd_flags/security.h"
#include "core/base/text.h"
#include "net/address/urls.h"
#include "net/api/etcd/replies.h"

namespace vesper::etcd_start {

namespace {

constexpr const char* kUsualClientUrl = "http://localhost:2379";
constexpr const char* kUsualPeerUrl = "http://localhost:2380";

Status report_unused(const Values& values, VesperdOptions& options) {
  for (const std::string& warning : values.warnings()) options.warn(warning);
  for (const auto& [name, value] : values.all()) {
    const std::string reason = value.flag->reason;
    if (value.flag->treatment == Treatment::kRefused && !value.is_off())
      return values.error(name, "is not supported; " + reason);
    if (value.flag->treatment != Treatment::kIgnored) continue;
    const bool fails_clients = name.starts_with("enable-v2") && !value.is_off();
    options.notes.push_back({fails_clients ? net::LogLevel::kWarning : net::LogLevel::kInfo,
                             values.about(name, "ignored, because " + reason)});
  }
  return {};
}

Result<std::vector<net::ListenUrl>> urls_of(const Values& values, const std::string& name,
                                            const std::string& usual) {
  auto urls = net::parse_listen_urls(values.text(name, usual));
  return urls.ok() ? urls : values.error(name, urls.error().message);
}

Status add_listeners(const Values& values, const std::string& name, const std::string& usual,
                     net::Audience audience, std::vector<ListenerOptions>& listeners) {
  if (values.text(name, usual).empty()) return {};
  auto urls = urls_of(values, name, usual);
  if (!urls.ok()) return urls.error();
  for (net::ListenUrl& url : urls.value()) {
    if (net::has_peers(audience) && url.is_tls() != urls.value().front().is_tls())
      return values.error(name, "use https:// for all of them, or for none");
    if (!url.is_unix() && ascii_lower_case(url.host) == "localhost") url.host = "127.0.0.1";
    bool is_new = true;
    for (const ListenerOptions& other : listeners) {
      if (!other.address.overlaps(url)) continue;
      if (other.audience != audience || other.address.host != url.host)
        return values.error(name, url.line + " needs another port than " + other.address.line);
      is_new &= other.address.is_tls() != url.is_tls();
    }
    if (is_new) listeners.push_back({url, audience});
  }
  return {};
}

Status adapt_listeners(const Values& values, std::vector<ListenerOptions>& all) {
  using enum net::Audience;
  VESPER_TRY(add_listeners(values, "listen-client-urls", kUsualClientUrl, kClients, all));
  VESPER_TRY(add_listeners(values, "listen-peer-urls", kUsualPeerUrl, kPeers, all));
  VESPER_TRY(add_listeners(values, "listen-client-http-urls", "", kHttpClients, all));
  return add_listeners(values, "listen-metrics-urls", "", kMonitors, all);
}

const net::ListenUrl& peer_listener(const VesperdOptions& options) {
  return std::ranges::find(options.listeners, net::Audience::kPeers, &ListenerOptions::audience)
      ->address;
}

// Whether this node is its cluster's only member, and has a peer URL that is not meant to be
// dialled: port 0, or a Unix socket. Test frameworks start etcd in this way.
bool has_placeholder_url(const Values& values) {
  const std::string given = values.text("initial-advertise-peer-urls");
  const std::string alone = values.text("name", "default") + '=' + given;
  const auto urls = net::parse_listen_urls(given);
  return urls.ok() && urls.value().size() == 1 && urls.value().front().port == 0 &&
         values.text("initial-cluster", alone) == alone;
}

// The default of --initial-advertise-peer-urls. A joining member may omit that flag, as k3s does,
// and then gets its URLs from --initial-cluster.
std::string default_peer_urls(const Values& values) {
  const auto cluster = net::parse_initial_cluster(values.text("initial-cluster"), "");
  if (!cluster.ok() || ascii_lower_case(values.text("initial-cluster-state")) != "existing")
    return kUsualPeerUrl;
  const auto& all = cluster.value().members();
  const auto own =
      std::ranges::find(all, values.text("name", "default"), &node::InitialMember::name);
  return own == all.end() ? kUsualPeerUrl : raft::joined(own->peer_urls);
}

// The peer URLs to advertise. They get the scheme of the peer listener, because the scheme in
// --initial-advertise-peer-urls may be outdated if the member has switched TLS on or off since its
// first start.
Result<raft::Urls> advertised_to_peers(const Values& values, VesperdOptions& options) {
  const std::string name = "initial-advertise-peer-urls";
  const bool is_replaced = has_placeholder_url(values);
  if (is_replaced) options.warn(values.about(name, "no peer can dial it, so the default is used"));
  auto urls =
      net::parse_urls(is_replaced ? kUsualPeerUrl : values.text(name, default_peer_urls(values)));
  if (!urls.ok()) return values.error(name, urls.error().message);
  for (std::string& url : urls.value())
    url = (peer_listener(options).is_tls() ? "https" : "http") + url.substr(url.find(':'));
  return urls;
}

// The client URLs to advertise, which default to the client listeners. In that default, a wildcard
// host such as 0.0.0.0 is replaced by the host of `peer_url`.
Result<raft::Urls> advertised_to_clients(const Values& values, const std::string& peer_url) {
  const std::string name = "advertise-client-urls";
  auto urls = urls_of(values, name, values.text("listen-client-urls", kUsualClientUrl));
  if (!urls.ok()) return urls.error();
  raft::Urls lines;
  for (net::ListenUrl& url : urls.value()) {
    if (url.is_everywhere() && !values.has(name)) {
      url.host = net::parse_address(peer_url).value().host;
      url.line = url.spelt();
    }
    lines.push_back(url.line);
  }
  if (const Status valid = raft::check_urls(lines); !valid.ok())
    return values.error(name, valid.error().message);
  return lines;
}

Status adapt_identity(const Values& values, VesperdOptions& options) {
  const std::string name = values.text("name", "default");
  const auto peers = advertised_to_peers(values, options);
  if (!peers.ok()) return peers.error();
  const auto clients = advertised_to_clients(values, peers.value().front());
  if (!clients.ok()) return clients.error();
  const raft::Profile profile{name, clients.value()};
  if (const Status valid = raft::check_profile(profile); !valid.ok())
    return values.error("name", valid.error().message);
  const std::string token = values.text("initial-cluster-token", "etcd-cluster");
  const std::vector<node::InitialMember> only_self{{name, peers.value()}};
  const auto cluster = values.has("initial-cluster") && !has_placeholder_url(values)
                           ? net::parse_initial_cluster(values.text("initial-cluster"), token)
                           : node::InitialCluster::make(only_self, token);
  if (!cluster.ok()) return values.error("initial-cluster", cluster.error().message);
  const std::string state = ascii_lower_case(values.text("initial-cluster-state", "new"));
  if (state != "new" && state != "existing")
    return values.error("initial-cluster-state", "must be new or existing");
  options.identity = {profile, peers.value(), cluster.value(),
                      state == "new" ? node::ClusterState::kNew : node::ClusterState::kExisting};
  options.data_directory = values.text("data-dir", name + ".etcd");
  options.wal_directory = values.text("wal-dir");
  return {};
}

Status adapt_timing(const Values& values, node::NodeConfig& node) {
  const std::int64_t election = values.number("election-timeout", 1000);
  const std::int64_t heartbeat = values.number("heartbeat-interval", 100);
  if (election < 1 || election > 50'000)
    return values.error("election-timeout", "must be from 1 to 50000 ms");
  if (heartbeat < 1 || heartbeat > election / 5) {
    return values.error(
        values.has("heartbeat-interval") ? "heartbeat-interval" : "election-timeout",
        "the heartbeat interval must be from 1 ms to a fifth of the election timeout");
  }
  node.raft.heartbeat_interval = Duration::milliseconds(heartbeat);
  node.raft.election_timeout_min = Duration::milliseconds(election);
  node.raft.election_timeout_max = Duration::milliseconds(2 * election);
  node.request_timeout = std::max(Duration::seconds(2), node.raft.election_timeout_max);
  node.store.call_timeout = Duration::seconds(5) + node.raft.election_timeout_max;
  if (const Duration time = values.duration("watch-progress-notify-interval"); time != Duration())
    node.store.progress_interval = std::max(time, Duration::milliseconds(100));
  return {};
}

// As in etcd, if the interval or the timeout is 0, both keep gRPC's defaults. The interval is at
// least one second.
void adapt_keep_alive(const Values& values, net::HttpLimits& http) {
  using std::chrono::nanoseconds;
  const auto time_of = [&](const char* name, nanoseconds usual) {
    return values.has(name) ? nanoseconds(values.duration(name).nanoseconds()) : usual;
  };
  http.ping_interval = std::chrono::hours(2);
  const nanoseconds interval = time_of("grpc-keepalive-interval", *http.ping_interval);
  const nanoseconds timeout = time_of("grpc-keepalive-timeout", http.ping_timeout);
  if (interval.count() == 0 || timeout.count() == 0) return;
  http.ping_interval = std::max<nanoseconds>(interval, std::chrono::seconds(1));
  http.ping_timeout = timeout;
}

// vesper's lease checkpoints are always durable, so etcd's options to persist them have no effect.
void adapt_lease_checkpoints(const Values& values, VesperdOptions& options) {
  bool is_on = values.is_on("enable-lease-checkpoint");
  std::string gates = values.text("feature-gates");
  std::erase(gates, ' ');
  for (const std::string& gate : split(gates)) {
    const std::string name = gate.substr(0, gate.find('='));
    const std::string value = spell_boolean(gate.substr(std::min(gate.size(), name.size() + 1)));
    if (name != "LeaseCheckpoint" && name != "LeaseCheckpointPersist") {
      options.notes.push_back(
          {net::LogLevel::kInfo,
           values.about("feature-gates",
                        name + " is ignored, because it switches etcd's internals")});
    } else if (value.empty()) {
      options.warn(values.about("feature-gates", name + " is ignored; set it to true or false"));
    } else if (name == "LeaseCheckpoint") {
      is_on = value == "true";
    }
  }
  if (!is_on) return;
  options.node.store.lease_checkpoint_interval = Duration::seconds(300);
  options.notes.push_back(
      {net::LogLevel::kInfo, "leases get a checkpoint after 5 minutes without a renewal"});
}

Status adapt_history(const Values& values, VesperdOptions& options) {
  node::StoreOptions& store = options.node.store;
  const std::string name = "auto-compaction-retention";
  const std::string mode = values.text("auto-compaction-mode", "periodic");
  const std::string kept = values.text(name, "0");
  // Without --quota-backend-bytes, vesper applies etcd's default quota only to the history, so that
  // a store whose keys exceed that quota stays writable.
  constexpr std::uint64_t kUsualQuota = std::uint64_t{2} << 30;
  store.history_memory_max = values.number("quota-backend-bytes") == 0 ? kUsualQuota : UINT64_MAX;
  store.history_time = Duration();
  // In the mode "revision", etcd takes a duration's nanoseconds as the number of revisions to keep,
  // so in practice it never compacts. A negative duration compacts nothing either.
  if (kept != "0" && is_signed_duration(kept) && (mode == "revision" || kept.starts_with('-'))) {
    options.warn(values.about(name,
                              "compacts nothing; give a positive duration in the mode periodic, or "
                              "a number in the mode revision"));
    return {};
  }
  if (mode == "revision") {
    const std::int64_t count = parse_number(kept).value_or(-1);
    if (count < 0) return values.error(name, "must be a number of revisions in this mode");
    store.history_revisions = static_cast<std::uint64_t>(count);
    return {};
  }
  if (mode != "periodic")
    return values.error("auto-compaction-mode", "must be periodic or revision");
  const std::optional<Duration> time = parse_duration(parse_number(kept) ? kept + "h" : kept);
  if (!time) return values.error(name, "must be a number of hours, or a duration such as 30m");
  if (*time != Duration()) store.history_time = std::max(*time, Duration::seconds(1));
  return {};
}

Status adapt_limits(const Values& values, VesperdOptions& options) {
  node::StoreOptions& store = options.node.store;
  if (const std::int64_t quota = values.number("quota-backend-bytes"); quota > 0)
    store.quota = std::min(static_cast<std::uint64_t>(quota), std::uint64_t{1} << 40);
  const auto limit = [&](const char* name, std::uint64_t most, std::uint64_t& to) -> Status {
    if (values.number(name) < 0) return values.error(name, "must not be negative");
    const auto given = static_cast<std::uint64_t>(values.number(name));
    if (given > most)
      options.warn(values.about(name, "is lowered to the maximum, " + std::to_string(most)));
    if (given > 0) to = std::min(given, most);
    return {};
  };
  VESPER_TRY(limit("max-request-bytes", limits::kRequestBytesMax, store.request_bytes_max));
  return limit("max-txn-ops", limits::kTransactionOperationsMax, store.transaction_operations_max);
}

Status adapt_log_output(const Values& values, VesperdOptions& options) {
  const std::string name = values.has("log-outputs") ? "log-outputs" : "log-output";
  const std::vector<std::string> outputs = split(values.text(name));
  const auto file = std::ranges::find_if(outputs, [](const std::string& output) {
    return std::ranges::count(
               split("default,stderr,stdout,systemd/journal,/dev/stderr,/dev/stdout"), output) == 0;
  });
  if (file != outputs.end()) {
    if (values.is_on("enable-log-rotation"))
      return values.error("enable-log-rotation",
                          "is not supported; use logrotate with copytruncate");
    options.log_file = *file;
  } else if (!outputs.empty() && outputs[0].ends_with("stdout")) {
    options.log_file = VesperdOptions::kStandardOutput;
  }
  if (outputs.size() > 1)
    options.warn(values.about(
        name, "only " + (file != outputs.end() ? *file : outputs[0]) + " gets the log"));
  return {};
}

void adapt_request_log(const Values& values, net::RequestLogOptions& log) {
  log.audit_file = values.text("audit-log");
  std::vector<std::chrono::nanoseconds> given;
  for (const char* const name : {"warning-apply-duration", "warning-unary-request-duration"}) {
    if (values.has(name) && values.duration(name) > Duration())
      given.emplace_back(values.duration(name).nanoseconds());
  }
  if (!given.empty()) log.slow_time = std::ranges::min(given);
}

Status adapt_logging(const Values& values, VesperdOptions& options) {
  using enum net::LogLevel;
  const std::map<std::string, net::LogLevel> levels{
      {"debug", kDebug}, {"info", kInfo},    {"warn", kWarning}, {"warning", kWarning},
      {"error", kError}, {"dpanic", kError}, {"panic", kError},  {"fatal", kError}};
  const auto level = levels.find(ascii_lower_case(values.text("log-level", "info")));
  if (level == levels.end())
    return values.error("log-level", "must be debug, info, warn, error, panic or fatal");
  options.log_level = values.is_on("debug") ? kDebug : level->second;
  const std::string logger = values.text("logger", "capnslog");
  if (logger != "zap" && logger != "capnslog")
    return values.error("logger", "must be zap or capnslog");
  const std::string format = values.text("log-format", logger == "zap" ? "json" : "console");
  if (format != "json" && format != "console" && format != "text")
    return values.error("log-format", "must be json or console");
  options.log_format = format == "json" ? net::LogFormat::kJson : net::LogFormat::kText;
  adapt_request_log(values, options.service.request_log);
  return adapt_log_output(values, options);
}

}  // namespace

Status adapt(const Values& values, VesperdOptions& options) {
  VESPER_TRY(report_unused(values, options));
  VESPER_TRY(adapt_listeners(values, options.listeners));
  VESPER_TRY(adapt_identity(values, options));
  VESPER_TRY(adapt_security(values, options));
  VESPER_TRY(adapt_timing(values, options.node));
  adapt_keep_alive(values, options.http);
  adapt_lease_checkpoints(values, options);
  VESPER_TRY(adapt_history(values, options));
  VESPER_TRY(adapt_limits(values, options));
  options.service.snapshot_form = net::SnapshotForm::kEtcd;
  options.service.has_http_beside_grpc = !values.has("listen-client-http-urls");
  options.forces_new_cluster = values.is_on("force-new-cluster");
  options.skips_syncs = values.is_on("unsafe-no-fsync");
  return adapt_logging(values, options);
}

Status check_first_start(const Values& values, const VesperdOptions& options) {
  const net::ListenUrl& listener = peer_listener(options);
  for (const std::string& url : split(values.text("initial-advertise-peer-urls"))) {
    if (listener.is_tls() == net::ListenUrl{net::tidy_address(url)}.is_tls()) continue;
    return values.error("listen-peer-urls", listener.line + " does not fit the advertised " + url +
                                                ": use https:// for both, or for neither");
  }
  return {};
}

std::string version_line() {
  return "etcd Version: " + std::string(net::etcd::kEtcdVersion);
}

}  // namespace vesper::etcd_start
