#include "sim/scenario/quantity.h"

#include <algorithm>

namespace vesper::sim {

namespace {

using Value = std::optional<std::uint64_t>;
using View = node::NodeView;

Value id_value(const std::optional<NodeId>& node) {
  return node ? Value(node->value()) : std::nullopt;
}

constexpr Field kFields[] = {
    {"term", "its current term", [](const View& of) -> Value { return of.term.value(); }},
    {"commit", "its commit index", [](const View& of) -> Value { return of.commit.value(); }},
    {"applied", "its applied index", [](const View& of) -> Value { return of.applied.value(); }},
    {"last", "its last index", [](const View& of) -> Value { return of.last.value(); }},
    {"durable", "its last index on disk",
     [](const View& of) -> Value { return of.durable.value(); }},
    {"keys", "keys in its store", [](const View& of) -> Value { return of.keys; }},
    {"role", "`follower`, `pre-candidate`, `candidate` or `leader`",
     [](const View& of) -> Value { return static_cast<std::uint64_t>(of.role); }},
    {"hash", "the hash of its state", [](const View& of) -> Value { return of.state_hash; }},
    {"leader", "the node that it follows", [](const View& of) { return id_value(of.leader); }},
    {"vote", "the node that it voted for", [](const View& of) { return id_value(of.vote); }},
    {"up", "1 if it runs. A node that is down has no other field",
     [](const View&) -> Value { return 1; }},
    {"torn", "torn WAL tails removed at its start",
     [](const View& of) -> Value { return of.torn_tails; }},
    {"sessions", "client sessions that it keeps",
     [](const View& of) -> Value { return of.sessions; }},
    {"base", "its Raft log begins after this index",
     [](const View& of) -> Value { return of.base.value(); }},
    {"snapshot", "the index of its newest durable snapshot",
     [](const View& of) -> Value { return of.snapshot.value(); }},
    {"restored", "snapshots received since its start",
     [](const View& of) -> Value { return of.restored; }},
    {"leased", "reads served by lease since its start",
     [](const View& of) -> Value { return of.lease_reads; }},
    {"relayed", "follower reads since its start",
     [](const View& of) -> Value { return of.follower_reads; }},
    {"full", "1 while its disk is full", [](const View& of) -> Value { return of.disk_full; }},
    {"room", "bytes that its WAL can write without more space",
     [](const View& of) -> Value { return of.log_room; }},
    {"configuration", "the index of its current configuration",
     [](const View& of) -> Value { return of.configuration.value(); }},
    {"members", "members in that configuration",
     [](const View& of) -> Value { return of.members; }},
    {"voting", "1 if it is a voter", [](const View& of) -> Value { return of.is_voter; }},
    {"joint", "1 during joint consensus", [](const View& of) -> Value { return of.is_joint; }},
    {"checks", "state comparisons since its start in which a quorum agreed",
     [](const View& of) -> Value { return of.checks; }},
    {"differences", "differing states seen since its start",
     [](const View& of) -> Value { return of.differences; }},
    {"doubt", "1 while its corrupt WAL awaits repair",
     [](const View& of) -> Value { return of.doubt.has_value(); }},
    {"sick", "1 while it refuses calls that it could not serve in time",
     [](const View& of) -> Value { return of.ailment.has_value(); }},
    {"revision", "its store's revision", nullptr,
     [](const kv::Store& of) { return of.keys().revision(); }},
    {"compacted", "its compacted revision", nullptr,
     [](const kv::Store& of) { return of.keys().compacted(); }},
    {"leases", "leases in its store", nullptr,
     [](const kv::Store& of) { return of.leases().size(); }},
};

constexpr Counter kCounters[] = {
    {"leaders", "nodes that lead, in any term"},
    {"running", "nodes that are up"},
    {"version", "the lowest cluster version that a running node has applied"},
    {"operations", "answered requests", &WorldCounts::answered},
    {"successes", "successful gets and puts", &WorldCounts::successes},
    {"calls", "operations that the store ran or refused", &WorldCounts::calls},
    {"keep_alives", "renewals that found their lease", &WorldCounts::keep_alives},
    {"watched", "events that watchers received", &WorldCounts::watched},
    {"served", "successful RPCs of the service", &WorldCounts::served},
    {"denied", "operations and watchers that RBAC refused", &WorldCounts::denied},
    {"faults", "injected faults and their ends", &WorldCounts::faults},
    {"redirects", "answers that name another node", &WorldCounts::redirects},
    {"unknown", "puts with an unknown outcome", &WorldCounts::unknown},
    {"overdue", "requests that timed out at a running node", &WorldCounts::overdue},
    {"transfers", "completed leadership transfers", &WorldCounts::transfers},
    {"retries", "retried puts in sessions", &WorldCounts::retries},
    {"repeated", "retries of a put that had taken effect", &WorldCounts::repeated},
    {"refused", "attempts that their session refused", &WorldCounts::refused},
    {"follower_reads", "successful gets that any node could answer", &WorldCounts::follower_reads},
    {"changes", "completed membership changes", &WorldCounts::changes},
    {"doubts", "starts with a corrupt WAL", &WorldCounts::doubts},
    {"repairs", "repairs of such a WAL", &WorldCounts::repairs},
    {"corrupted", "messages that arrived corrupted", &WorldCounts::corrupted},
    {"replayed", "old messages that arrived again", &WorldCounts::replayed},
    {"queued_frames", "messages that waited behind another for bandwidth", &WorldCounts::queued},
    {"queue_overflows", "times that a link dropped its full queue", &WorldCounts::overflows},
    {"late_turns", "turns that waited for a busy CPU", &WorldCounts::late_turns},
    {"clone_frames", "messages from copies of machines", &WorldCounts::clone_frames},
    {"machine_moves", "moves that the cluster has recorded", &WorldCounts::moves},
    {"latency.p50", "the clients' median [latency](../simulate/what-if.md#latency-and-outages)",
     nullptr, Measure::kLatencyP50},
    {"latency.p99", "its 99th percentile", nullptr, Measure::kLatencyP99},
    {"latency.max", "its maximum", nullptr, Measure::kLatencyMax},
    {"outage", "how long the clients have waited for a success", nullptr, Measure::kOutage},
};

template <class Quantity, std::size_t N>
const Quantity* find(const Quantity (&all)[N], std::string_view name) {
  const auto* const found = std::ranges::find(all, name, &Quantity::name);
  return found == all + N ? nullptr : found;
}

std::vector<std::string> names_of(const auto& all) {
  std::vector<std::string> names;
  for (const auto& each : all) names.emplace_back(each.name);
  return names;
}

}  // namespace

const Field* find_field(std::string_view name) {
  return find(kFields, name);
}

const Counter* find_counter(std::string_view name) {
  return find(kCounters, name);
}

std::vector<std::string> field_names() {
  return names_of(kFields);
}

std::vector<std::string> counter_names() {
  return names_of(kCounters);
}

}  // namespace vesper::sim
