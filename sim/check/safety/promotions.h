// Checks how a leader adds learners and promotes them to voters. While a new voter lacks entries,
// the cluster may be unable to commit, so a leader waits until a learner has caught up
// (dissertation section 4.2.1).
//   promotion  a learner that becomes a voter has every entry that its leader's log contained `gap`
//              ago (two rounds of catching up, each at most an election timeout long)
//   addition   an operator is told that a member was added only if the cluster has assigned its id
#pragma once

#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "sim/check/violation.h"

namespace vesper::sim {

class PromotionChecker final : public Checker {
 public:
  PromotionChecker(std::size_t nodes, Duration gap) : nodes_(nodes), gap_(gap) {}

  void on_ready(Instant at, const node::NodeView& view, const raft::Ready&) override {
    note_end(at, nodes_[view.id.value()], view.last);
  }
  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t) override {
    note_end(at, nodes_[view.id.value()], last.index);
  }
  void on_configuration(Instant at, const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override;
  void on_request_answered(Instant at, NodeId node, RequestId request,
                           const node::Answer& answer) override;

 private:
  struct Node {
    raft::Configuration configuration;
    // Each last index of its log, and since when. The first is older than `gap`, if any is.
    std::deque<std::pair<Instant, Index>> ends;
  };
  void note_end(Instant at, Node& node, Index end) const;

  std::vector<Node> nodes_;
  Duration gap_;
};

}  // namespace vesper::sim
