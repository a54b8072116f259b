// Checks that the revision which a member shows to clients does not go back across a restart:
//   revision-goes-back  each revision shown after a restart is at least as high as all those shown
//                       before the restart, from the same data directory and cluster. This covers
//                       reads, new watchers, progress notices, statuses and saved snapshots
// A data directory that a fault has damaged is exempt. Once a fault has altered the store in any
// member's memory, all members are exempt, because a snapshot can carry the altered store to each
// of them.
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include "core/node/node.h"
#include "core/snapshot/loader.h"
#include "sim/check/violation.h"

namespace vesper::sim {

class RevisionChecker final : public Checker {
 public:
  RevisionChecker(std::size_t nodes, kv::SessionBounds sessions)
      : members_(nodes), sessions_(sessions) {}

  // Notes the member's data directory and cluster. If either is new, earlier replies are forgotten.
  void on_directory(const node::NodeView& view);
  // Checks a revision that a client was shown. `what` names the kind of reply in a violation's
  // text.
  void on_shown(Instant at, NodeId member, kv::Revision revision, std::string_view what,
                const OperationRef& operation);

  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_opened(Instant /*at*/, const node::Node& node) override { on_directory(node.view()); }
  void on_node_event(Instant /*at*/, const node::NodeEvent& event) override {
    if (std::holds_alternative<node::Formed>(event.body)) on_directory(event.view);
  }
  void on_damage(Instant /*at*/, NodeId node) override { members_[node.value()].is_damaged = true; }
  void on_altered(Instant /*at*/, NodeId /*node*/) override { is_any_altered_ = true; }
  void on_reply(Instant at, const Attempt& attempt, const service::Reply& reply) override;

 private:
  struct Shown {
    kv::Revision revision = 0;
    OperationRef operation;
  };
  struct Directory {
    ClusterId cluster;
    Incarnation incarnation;
    bool is_damaged = false;
    Shown highest;
    Shown before_start;
    std::map<std::uint64_t, node::SnapshotLoader> saved;  // snapshot downloads, by attempt id
  };

  void remember(NodeId member, const Shown& shown);
  void on_snapshot_part(Instant at, const Attempt& attempt, const service::Reply& reply);

  std::vector<Directory> members_;
  const kv::SessionBounds sessions_;
  bool is_any_altered_ = false;
};

}  // namespace vesper::sim
