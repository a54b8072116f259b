// Checks the safety invariants after every event, over the whole run and all lives of all nodes. It
// observes the world from outside and keeps its own record of every log, disk and vote. The cost of
// a check does not depend on the length of the logs. terms.h, logs.h and applied.h list the
// invariants, except for three:
//   sound-disk      a node finds damage on its disk only if a fault caused it
//   doubt-abstains  a node in doubt about its log does not campaign, and votes only for the leader
//                   of the previous term, in a term after that of the doubt
//   frame-integrity a corrupted frame changes nothing at its receiver
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/node/node.h"
#include "sim/check/safety/applied.h"
#include "sim/check/safety/logs.h"
#include "sim/check/safety/terms.h"
#include "sim/check/violation.h"

namespace vesper::sim {

class SafetyChecker final : public Checker {
 public:
  explicit SafetyChecker(std::size_t founders, std::size_t spares = 0,
                         std::size_t sessions_max = limits::kSessions);

  const AppliedChecker& applied() const { return applied_; }
  // See HistoryChecks::begin_with.
  void begin_with(const node::Node& node);
  void allow_equal_puts() { applied_.allow_equal_puts(); }
  // The number of entries and puts in memory.
  std::uint64_t kept() const { return logs_.kept() + applied_.kept(); }
  // How much the checks have compared (sim/check/coverage/guarantees.h).
  Marks marks() const;

  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_opened(Instant at, const node::Node& node) override;
  void on_wipe(Instant at, NodeId node) override;
  void on_altered(Instant at, NodeId node) override { applied_.altered().on_altered(at, node); }
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_send(Instant at, const node::NodeView& view, const raft::Message& message) override;
  void on_log_submitted(Instant /*at*/, const node::NodeView& view, std::uint64_t ticket,
                        WriteId last) override {
    logs_.on_log_submitted(view.id, ticket, last);
  }
  void on_log_durable(Instant /*at*/, NodeId node, std::uint64_t ticket) override {
    logs_.on_log_durable(node, ticket);
  }
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t state_hash) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_damage(Instant at, NodeId node) override;
  void on_fault(Instant at, const Fault& fault) override;
  void on_corrupted(Instant at, NodeId from, NodeId to, ByteView frame, bool left_trace) override;
  void on_invoke(Instant at, const Operation& operation) override;
  void on_register(Instant /*at*/, ClientId /*client*/, NodeId /*node*/) override {
    applied_.on_register();
  }
  void on_retry(Instant /*at*/, OperationId id, NodeId /*node*/) override { applied_.on_retry(id); }
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override;
  void on_give_up(Instant /*at*/, OperationId id) override { applied_.on_give_up(id); }
  void on_turn_end(Instant /*at*/, const node::Node& node, const SimDisk& /*disk*/) override {
    if (const auto waiting = node.counts().backlog) applied_.await(logs_.newest().plus(waiting));
  }
  void on_try_end(Instant /*at*/, OperationId id) override {
    applied_.on_try_end(id, logs_.newest());
  }

 private:
  void on_snapshot(const node::NodeView& view);

  TermChecker terms_;
  LogChecker logs_;
  AppliedChecker applied_;
  std::vector<std::uint64_t> lives_;
  std::vector<Index> snapshots_;  // by node: its newest snapshot when last seen
  struct Disk {
    bool is_damaged = false;    // or wiped, since the node last opened its log
    bool had_doubt = false;     // when the node was last opened
    bool is_repaired = false;   // since then
    bool is_doubt_new = false;  // some doubt since then is about new damage
    // Without new damage. A crash at the end of a doubt may leave the file `doubt` behind.
    bool may_be_in_doubt() const { return had_doubt && (!is_repaired || !is_doubt_new); }
  };
  std::vector<Disk> disks_;
  ClusterId cluster_;  // that has applied entries; 0: none yet
};

}  // namespace vesper::sim
