// Passes the events of each process to the checkers that judge the process by nothing but its own
// inputs: elections.h, leadership.h and member_changes.h. This file checks one rule itself:
//   membership  a node stops when it learns that its removal is committed
#pragma once

#include <memory>
#include <vector>

#include "sim/check/violation.h"

namespace vesper::sim {

class Conduct final : public WorldObserver {
 public:
  Conduct(std::size_t nodes, Violations& violations);
  ~Conduct() override;

  void on_opened(Instant at, const node::Node& node) override;
  void on_crash(Instant at, NodeId node) override;
  void on_frame(Instant at, const FrameStep& step) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_configuration(Instant at, const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;

 private:
  struct Process;

  // Returns nullptr unless the node runs Raft.
  Process* enter(Instant at, NodeId node);

  std::vector<std::unique_ptr<Process>> processes_;  // by node
  Violations& violations_;
};

}  // namespace vesper::sim
