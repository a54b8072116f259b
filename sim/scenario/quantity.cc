#include "sim/scenario/quantity.h"

#include <algorithm>

namespace vesper::sim {

namespace {

using Value = std::optional<std::uint64_t>;
using View = node::NodeView;

Value id_value(const std::optional<NodeId>& node) {
  return node ? Value(node->value()) : std::nullopt;
}

std::int64_t count_leases(const kv::Store& store) {
  std::vector<kv::Record> leases;
  kv::Record passed;
  for (bool has_more = true; has_more;) {
    kv::Work work(limits::kSliceKeys);
    has_more = store.list_leases(passed, work, leases);
  }
  return std::ssize(leases);
}

constexpr Field kFields[] = {
    {"term", [](const View& of) -> Value { return of.term.value(); }},
    {"commit", [](const View& of) -> Value { return of.commit.value(); }},
    {"applied", [](const View& of) -> Value { return of.applied.value(); }},
    {"last", [](const View& of) -> Value { return of.last.value(); }},
    {"durable", [](const View& of) -> Value { return of.durable.value(); }},
    {"keys", [](const View& of) -> Value { return of.keys; }},
    {"role", [](const View& of) -> Value { return static_cast<std::uint64_t>(of.role); }},
    {"hash", [](const View& of) -> Value { return of.state_hash; }},
    // The node that it follows.
    {"leader", [](const View& of) { return id_value(of.leader); }},
    {"vote", [](const View& of) { return id_value(of.vote); }},
    // The only field of a node that is down; then it is 0.
    {"up", [](const View&) -> Value { return 1; }},
    // Torn tails of its log that it removed when it started.
    {"torn", [](const View& of) -> Value { return of.torn_tails; }},
    // Client sessions that it keeps.
    {"sessions", [](const View& of) -> Value { return of.sessions; }},
    // Its log in memory begins after this index.
    {"base", [](const View& of) -> Value { return of.base.value(); }},
    // The last index in its newest durable snapshot.
    {"snapshot", [](const View& of) -> Value { return of.snapshot.value(); }},
    // Snapshots from leaders that it installed since it started.
    {"restored", [](const View& of) -> Value { return of.restored; }},
    // Reads that it answered by lease since it started, and those for which it asked its leader.
    {"leased", [](const View& of) -> Value { return of.lease_reads; }},
    {"relayed", [](const View& of) -> Value { return of.follower_reads; }},
    // 1 while its disk refuses more space, else 0.
    {"full", [](const View& of) -> Value { return of.disk_full; }},
    // Bytes of log that it can write without more space.
    {"room", [](const View& of) -> Value { return of.log_room; }},
    // The index of the configuration in force, how many members this has, whether the node is a
    // voter in it, and whether it is joint.
    {"configuration", [](const View& of) -> Value { return of.configuration.value(); }},
    {"members", [](const View& of) -> Value { return of.members; }},
    {"voting", [](const View& of) -> Value { return of.is_voter; }},
    {"joint", [](const View& of) -> Value { return of.is_joint; }},
    // Comparisons of states since it started: in which a majority agreed with it, and states of
    // other nodes that differed from its own.
    {"checks", [](const View& of) -> Value { return of.checks; }},
    {"differences", [](const View& of) -> Value { return of.differences; }},
    // 1 while its log is damaged and not yet repaired, else 0.
    {"doubt", [](const View& of) -> Value { return of.doubt.has_value(); }},
    {"revision", nullptr, [](const kv::Store& of) { return of.keys().revision(); }},
    {"compacted", nullptr, [](const kv::Store& of) { return of.keys().compacted(); }},
    {"leases", nullptr, count_leases},
};

constexpr Counter kCounters[] = {
    {"leaders"},  // nodes that lead, in any term
    {"running"},  // nodes that are up
    {"version"},  // the lowest cluster version that a running node has applied
    {"operations", &WorldCounts::answered},
    {"successes", &WorldCounts::successes},
    {"calls", &WorldCounts::calls},
    {"keep_alives", &WorldCounts::keep_alives},
    {"watched", &WorldCounts::watched},
    {"served", &WorldCounts::served},
    {"denied", &WorldCounts::denied},
    {"faults", &WorldCounts::faults},
    {"redirects", &WorldCounts::redirects},  // answers that name another node
    {"unknown", &WorldCounts::unknown},      // puts whose result the node did not know in time
    // Operations that a running node had not answered when the client stopped waiting.
    {"overdue", &WorldCounts::overdue},
    {"transfers", &WorldCounts::transfers},  // of leadership, after which another node led
    {"retries", &WorldCounts::retries},      // of puts, by clients with sessions
    {"repeated", &WorldCounts::repeated},    // attempts of a put that had already taken effect
    {"refused", &WorldCounts::refused},      // attempts that their session refused
    {"follower_reads", &WorldCounts::follower_reads},  // successful gets that any node may answer
    {"changes", &WorldCounts::changes},                // completed changes of the members
    {"doubts", &WorldCounts::doubts},                  // starts of a node with a damaged log
    {"repairs", &WorldCounts::repairs},                // of such logs
    {"corrupted", &WorldCounts::corrupted},  // frames that reached a node with changed bytes
    {"replayed", &WorldCounts::replayed},    // old frames that arrived again
};

template <class Quantity, std::size_t N>
const Quantity* find(const Quantity (&all)[N], std::string_view name) {
  const auto* const found =
      std::find_if(all, all + N, [&](const Quantity& each) { return each.name == name; });
  return found == all + N ? nullptr : found;
}

std::string joined_names(const auto& all) {
  std::string names;
  for (const auto& each : all) {
    names += names.empty() ? "" : ", ";
    names += each.name;
  }
  return names;
}

}  // namespace

const Field* find_field(std::string_view name) {
  return find(kFields, name);
}

const Counter* find_counter(std::string_view name) {
  return find(kCounters, name);
}

ClusterVersion lowest_version(const World& world) {
  std::optional<ClusterVersion> lowest;
  for (std::uint32_t i = 0; i < world.config().all_nodes(); ++i) {
    if (!world.is_up(NodeId(i)) || world.has_stopped(NodeId(i))) continue;
    const auto version = world.node(NodeId(i)).versions().cluster;
    if (version) lowest = std::min(*version, lowest.value_or(*version));
  }
  return lowest.value_or(ClusterVersion());
}

std::string field_names() {
  return joined_names(kFields);
}

std::string counter_names() {
  return joined_names(kCounters);
}

}  // namespace vesper::sim
