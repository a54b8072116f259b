#include "sim/check/node/verifier.h"

#include "core/node/node.h"
#include "core/raft/raft.h"
#include "core/store/state_machine.h"

namespace vesper::sim {

namespace {

// These two constants keep Node::verify below a tenth of a hunt's time, whatever the size of the
// nodes' states. The interval is counted in turns, not in real time, so that a seed reproduces a
// failure.
constexpr std::uint64_t kTurnsBetweenChecks = 24;
constexpr std::uint64_t kItemsForATurn = 4;

// How many entries, records and sessions Node::verify visits, roughly.
std::uint64_t items_to_verify(const node::Node& node) {
  if (node.raft() == nullptr) return 0;
  const raft::Log& log = node.raft()->log();
  const kv::Store& store = node.machine()->store();
  return log.last_index().value() - log.evicted().value() + store.size() +
         store.keys().changes().size() + store.lease_count() + node.machine()->sessions().size();
}

}  // namespace

void Verifier::on_turn_end(Instant /*at*/, const node::Node& node, const SimDisk& /*disk*/) {
  std::uint64_t& left = turns_left_[node.config().id.value()];
  if (left > 0 && --left > 0) return;
  node.verify();
  left = kTurnsBetweenChecks + items_to_verify(node) / kItemsForATurn;
}

}  // namespace vesper::sim
