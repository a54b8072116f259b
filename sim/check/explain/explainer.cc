#include "sim/check/explain/explainer.h"

#include "sim/check/explain/topics.h"
#include "sim/check/liveness/reach.h"
#include "sim/check/meanings.h"

namespace vesper::sim {

namespace explain {
namespace {

// Whether the fault changes settings. For such a fault, describe() names only what is changed
// ("disk of n1"), so the caller puts the word "change" in front.
bool changes_settings(const Fault& fault) {
  return std::visit(
      []<class Each>(const Each& each) {
        if constexpr (requires { Each::Kind::kChanged; }) return each.kind == Each::Kind::kChanged;
        return false;
      },
      fault);
}

// Lists the most recent faults, because even a fault that has ended may have caused the failure.
Clauses last_faults(const Scene& scene) {
  Clauses clauses;
  if (const std::size_t earlier = scene.chronicle.forgotten_faults(); earlier > 0)
    clauses.push_back(fmt::format("{} earlier", earlier));
  for (const Chronicle::Strike& each : scene.chronicle.strikes()) {
    const std::string others = each.others == 0 ? "" : fmt::format(" (and {} more)", each.others);
    clauses.push_back(fmt::format("{}{}{} at {}", changes_settings(each.first) ? "change " : "",
                                  describe(each.first), others, time_text(each.at)));
  }
  return clauses;
}

Clauses refused(const Scene& scene) {
  const World& world = scene.world;
  const node::NodeConfig& config = world.config().node;
  const Duration recently = std::max(config.longer_timeout(), config.raft.election_timeout_max) * 2;
  Instant since = world.now() - std::min(recently, world.now() - Instant());
  if (!world.leader()) since = std::min(since, scene.chronicle.leader_lost().value_or(Instant()));
  return scene.refusals.describe_last(since);
}

// Describes compaction and memory in the store of the node that has applied the most entries.
Clauses store(const Scene& scene) {
  const World& world = scene.world;
  const node::Node* newest = nullptr;
  for (const NodeId id : all_machines(world.config())) {
    if (!takes_part(world, id) || world.node(id).machine() == nullptr) continue;
    if (newest == nullptr || world.view(id).applied > newest->view().applied)
      newest = &world.node(id);
  }
  if (newest == nullptr) return {};
  Clauses clauses;
  const node::StoreOptions& options = newest->config().store;
  const node::MemoryUse memory = newest->memory();
  if (const kv::Table& keys = newest->machine()->store().keys(); keys.compacted() > 0) {
    std::string limits = fmt::format("{} bytes", memory.history_max);
    if (options.history_time != Duration())
      limits += fmt::format(", {} (history_time)", duration_text(options.history_time));
    if (options.history_revisions != 0)
      limits += fmt::format(", {} revisions (history_revisions)", options.history_revisions);
    clauses.push_back(fmt::format("revisions before {} are compacted, and the newest is {}",
                                  keys.compacted(), keys.revision()));
    clauses.push_back("history is limited to " + limits);
  }
  if (memory.keys_max > 0 && memory.keys >= memory.keys_max / 2)
    clauses.push_back(
        fmt::format("keys take {} of at most {} bytes", memory.keys, memory.keys_max));
  return clauses;
}

Clauses expired_lease(const LeaseChecker& leases) {
  const std::optional<LeaseChecker::Expiry>& last = leases.last_expiry();
  if (!last) return {};
  return {fmt::format("lease {} with a TTL of {} s expired at {}", last->lease, last->seconds,
                      time_text(last->at)),
          last->renewed ? "its last keep-alive was answered at " + time_text(*last->renewed)
                        : "no keep-alive for it was answered",
          last->earlier == 0 ? "" : fmt::format("{} expired before it", last->earlier)};
}

// Returns the line "topic: clause; clause", or nothing if there is no clause. Control characters
// become spaces, so that a user's text in a clause cannot begin another line.
std::string line_of(std::string_view topic, Clauses clauses) {
  std::erase(clauses, "");
  if (clauses.empty()) return {};
  std::string line = fmt::format("{}: {}", topic, fmt::join(clauses, "; "));
  std::ranges::replace_if(
      line, [](unsigned char each) { return each < ' '; }, ' ');
  return line + '\n';
}

std::string lines_of(const Scene& scene, const LeaseChecker& leases) {
  return line_of("nodes", nodes(scene)) + line_of("members", members(scene)) +
         line_of("machines", machines(scene)) + line_of("links", links(scene)) +
         line_of("stale", stale_logs(scene)) + line_of("stuck", stuck(scene)) +
         line_of("election", election(scene)) + line_of("commit", commit(scene)) +
         line_of("store", store(scene)) + line_of("leases", expired_lease(leases)) +
         line_of("refused", refused(scene)) + line_of("faults", last_faults(scene));
}

}  // namespace
}  // namespace explain

std::string Explainer::explain(std::string_view violation, const World& world,
                               const LeaseChecker& leases) const {
  return rule_line(violation) +
         sim::explain::lines_of({world, ledger_, chronicle_, refusals_}, leases);
}

std::string Explainer::explain_faults(const World& world) const {
  return explain::line_of("faults", explain::last_faults({world, ledger_, chronicle_, refusals_}));
}

std::string Explainer::explain_acting(NodeId node, const World& world) {
  if (!world.is_up(node)) return fmt::format("node: {}: down\n", name_of(node));
  if (world.node(node).raft() == nullptr)
    return fmt::format("node: {}: starting, or in no cluster yet\n", name_of(node));
  const node::NodeView& view = world.view(node);
  return fmt::format(
      "node: {}: {}, term {}, log {}, durable {}, commit {}, applied {}, snapshot {}\n",
      name_of(node), node::role_name(view.role), view.term.value(), view.last.value(),
      view.durable.value(), view.commit.value(), view.applied.value(), view.snapshot.value());
}

}  // namespace vesper::sim
