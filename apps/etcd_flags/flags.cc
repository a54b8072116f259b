#include "apps/etcd_flags/flags.h"

#include <algorithm>

#include "core/base/text.h"

namespace vesper::etcd_start {

namespace {

struct Group {
  Treatment treatment;
  const char* reason;
  // The flags' names, separated by spaces. A suffix gives a flag's type: =B is a boolean, =N a
  // number, =D a duration, and =L a list of names. A flag without a suffix takes text.
  const char* flags;
};

constexpr Group kGroups[] = {
    {Treatment::kHonoured, "",
     "name data-dir config-file initial-cluster initial-cluster-state initial-cluster-token "
     "initial-advertise-peer-urls advertise-client-urls listen-peer-urls listen-client-urls "
     "listen-client-http-urls listen-metrics-urls heartbeat-interval=N election-timeout=N "
     "quota-backend-bytes=N max-request-bytes=N max-txn-ops=N auto-compaction-mode "
     "auto-compaction-retention watch-progress-notify-interval=D unsafe-no-fsync=B log-level "
     "force-new-cluster=B enable-lease-checkpoint=B enable-lease-checkpoint-persist=B "
     "feature-gates wal-dir cors grpc-keepalive-interval=D grpc-keepalive-timeout=D "
     "log-format log-outputs log-output logger debug=B enable-log-rotation=B audit-log "
     "warning-apply-duration=D warning-unary-request-duration=D"},
    {Treatment::kProtects, "",
     "cert-file key-file trusted-ca-file client-cert-auth=B auto-tls=B client-crl-file "
     "client-cert-allowed-hostname=L client-cert-allowed-cn=L peer-cert-file peer-key-file "
     "peer-trusted-ca-file peer-client-cert-auth=B peer-auto-tls=B peer-crl-file "
     "peer-cert-allowed-hostname=L peer-cert-allowed-cn=L peer-client-cert-file "
     "peer-client-key-file cipher-suites tls-min-version tls-max-version host-whitelist "
     "enable-grpc-gateway=B auth-token auth-token-ttl=N bcrypt-cost=N"},
    {Treatment::kIgnored, "vesper has its own WAL and snapshots",
     "snapshot-count=N max-snapshots=N max-wals=N snapshot-catchup-entries=N "
     "snapshot-catch-up-entries=N"},
    {Treatment::kIgnored, "it tunes etcd's database",
     "backend-batch-interval=D backend-batch-limit=N backend-bbolt-freelist-type "
     "bootstrap-defrag-threshold-megabytes=N compaction-batch-limit=N "
     "compaction-sleep-interval=D memory-mlock=B txn-mode-write-with-shared-buffer=B "
     "stop-grpc-service-on-defrag=B"},
    {Treatment::kIgnored, "the members always compare their states (--check-interval)",
     "initial-corrupt-check=B corrupt-check-time=D compact-hash-check-enabled=B "
     "compact-hash-check-time=D"},
    {Treatment::kIgnored, "vesper always uses pre-vote, and checks each change of the members",
     "pre-vote=B initial-election-tick-advance=B strict-reconfig-check=B max-learners=N"},
    {Treatment::kIgnored,
     "vesper limits each client's connections, requests and memory, and ends dead connections",
     "max-concurrent-streams=N raft-read-timeout=D raft-write-timeout=D"},
    {Treatment::kIgnored, "vesper answers all pings of a client", "grpc-keepalive-min-time=D"},
    {Treatment::kIgnored, "a port is never shared, and is free again at once",
     "socket-reuse-port=B socket-reuse-address=B"},
    {Treatment::kIgnored,
     "a member's certificate is compared with its peer URL, not with its source address",
     "peer-skip-client-san-verification=B"},
    {Treatment::kIgnored, "the node never dials its own client port",
     "client-cert-file client-key-file"},
    {Treatment::kIgnored, "a self-signed key lasts only until the process ends",
     "self-signed-cert-validity=N"},
    {Treatment::kIgnored,
     "vesper has its own metrics and log lines, and neither profiles nor traces",
     "metrics enable-pprof=B log-package-levels log-rotation-config-json "
     "enable-distributed-tracing=B "
     "distributed-tracing-address distributed-tracing-service-name "
     "distributed-tracing-instance-id distributed-tracing-sampling-rate=N"},
    {Treatment::kIgnored, "there is no v2 API",
     "enable-v2=B enable-v2v3 v2-deprecation proxy-failure-wait=N proxy-refresh-interval=N "
     "proxy-dial-timeout=N proxy-write-timeout=N proxy-read-timeout=N"},
    {Treatment::kIgnored, "vesper has its own cluster version",
     "downgrade-check-time=D next-cluster-version-compatible=B"},
    {Treatment::kIgnored, "it only tunes discovery",
     "discovery-fallback discovery-proxy discovery-srv-name discovery-dial-timeout=D "
     "discovery-request-timeout=D discovery-keepalive-time=D discovery-keepalive-timeout=D "
     "discovery-insecure-transport=B discovery-insecure-skip-tls-verify=B discovery-cert "
     "discovery-key discovery-cacert discovery-user discovery-password"},
    {Treatment::kIgnored, "etcd ignores it too",
     "cluster-active-size cluster-remove-delay cluster-sync-interval force=B max-result-buffer"
     " max-retry-attempts peer-heartbeat-interval peer-election-timeout retry-interval "
     "snapshot=B v=B vv=B"},
    {Treatment::kRefused, "there is no discovery: list the members in --initial-cluster",
     "discovery discovery-srv discovery-endpoints discovery-token"},
    {Treatment::kRefused, "there is no v2 proxy: give the clients the URLs of the members",
     "proxy"},
};

std::vector<Flag> flags_of(const Group& group) {
  std::vector<Flag> flags;
  for (const std::string& word : split(group.flags, ' ')) {
    Type type = Type::kText;
    if (word.ends_with("=B")) type = Type::kBool;
    if (word.ends_with("=N")) type = Type::kNumber;
    if (word.ends_with("=D")) type = Type::kDuration;
    if (word.ends_with("=L")) type = Type::kNames;
    flags.push_back({word.substr(0, word.find('=')), type, group.treatment, group.reason});
  }
  return flags;
}

std::vector<Flag> all_flags() {
  std::vector<Flag> all;
  for (const Group& group : kGroups) {
    for (Flag& flag : flags_of(group)) all.push_back(std::move(flag));
  }
  return all;
}

std::string heading_of(const Group& group) {
  if (group.treatment == Treatment::kHonoured) return "Honoured";
  if (group.treatment == Treatment::kProtects) return "Honoured, for security";
  return std::string(group.treatment == Treatment::kIgnored ? "Ignored: " : "Refused: ") +
         group.reason;
}

}  // namespace

const Flag* find_flag(std::string_view name) {
  static const std::vector<Flag> kFlags = all_flags();
  constexpr std::string_view kPrefix = "experimental-";
  if (name.starts_with(kPrefix)) name.remove_prefix(kPrefix.size());
  for (const Flag& flag : kFlags) {
    if (flag.name == name) return &flag;
  }
  return nullptr;
}

std::vector<std::string> flag_names() {
  std::vector<std::string> names;
  for (const Flag& flag : all_flags()) names.push_back("--" + flag.name);
  return names;
}

std::string help_text() {
  constexpr std::size_t kColumns = 96;
  std::string text =
      "This is vesperd in etcd's place. It reads etcd's flags, ETCD_* variables and "
      "--config-file.\n"
      "Peer URLs without certificates need VESPER_PEER_SECRET if other machines can reach them.\n";
  for (const Group& group : kGroups) {
    text += "\n" + heading_of(group) + "\n ";
    for (const Flag& flag : flags_of(group)) {
      if (text.size() - text.rfind('\n') + flag.name.size() > kColumns) text += "\n ";
      text += " --" + flag.name;
    }
    text += '\n';
  }
  return text;
}

}  // namespace vesper::etcd_start
