// Checks the nodes' budgets (core/node/driver/memory_budget.h).
//   memory-limit    an entry carries no higher limits than the leader's, or those of a voter
//                   that it has heard; and no lower one for the keys than that of the smallest node
//   memory-account  the accounts of a store cover all records that it holds
//   memory-bound    a store does not grow beyond its share while it has compacted records to free
#pragma once

#include <map>

#include "sim/check/violation.h"

namespace vesper::sim {

class MemoryChecker final : public Checker {
 public:
  // `least_limit`: of all nodes; 0: they have none.
  explicit MemoryChecker(std::uint64_t least_limit) : least_limit_(least_limit) {}

  void on_opened(Instant /*at*/, const node::Node& node) override {
    lives_[node.config().id] = {&node};
  }
  void on_crash(Instant /*at*/, NodeId node) override { lives_.erase(node); }
  void on_altered(Instant /*at*/, NodeId node) override { lives_.erase(node); }
  void on_frame(Instant at, const FrameStep& step) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;

 private:
  struct Heard {
    std::uint64_t limit = 0;
    Index after;  // the leader's last entry at that time
  };
  struct Life {
    const node::Node* node = nullptr;
    std::map<NodeId, Heard> heard;
    std::uint64_t entries_to_audit = 1;
  };
  void judge_limits(const Life& life, Index entry, const kv::CallCommand& call);
  void audit(Life& life);
  void report(const char* rule, const Life& life, const std::string& what);

  const std::uint64_t least_limit_;
  std::map<NodeId, Life> lives_;
};

}  // namespace vesper::sim
