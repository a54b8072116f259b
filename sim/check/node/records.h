// Reads what a node writes to its simulated disk, and judges each record and file when the node
// writes it or relies on it. A false record is then a violation even if no crash follows.
//   durable-log         a file has its final name only once it is durable; the WAL marks only
//                       committed entries as committed, and never drops one that it has marked
//   snapshot            a node's newest snapshot is on its disk, can be loaded, and has the members
//                       and the cluster version of its last entry
//   fence               a node applies no entry beyond a fence that a crash could leave as its last
//                       commit record, and is ready to stop only once that record is durable
//   revision-goes-back  a restarted node is current only once it has applied all that it had before
//   version             the directory's format is durable before the WAL has an entry that needs it
//   doubt-abstains      a doubt is durable before a leader hears of it, and ends only with a
//                       durable, committed entry of a later term
#pragma once

#include <optional>
#include <string>

#include "core/storage/wal.h"
#include "core/store/state_machine.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

class RecordInvariants final : public NodeInvariants {
 public:
  // A commit record by which a node promises to apply no later entry (core/node/log/freshness.h).
  struct Fence {
    Index index;
    std::string segment;  // the promise ends if this file is removed
    Incarnation directory;
  };

  // `found`: the result of certain_fence() at the end of the node's previous life.
  RecordInvariants(const NodeFacts& facts, std::optional<Fence> found);

  // The node has submitted a batch in the log's lane.
  void on_log_submitted();
  void on_log_durable(std::uint64_t ticket);
  void on_send(const raft::Message& message) const;
  // The fence that is the WAL's last commit record after any crash, if there is one.
  std::optional<Fence> certain_fence() const { return flight_ ? std::nullopt : fence_; }

 private:
  // A batch with a commit record that is not known to be durable.
  struct Flight {
    std::uint64_t ticket = 0;
    storage::LogRecord::Commit last;
  };

  void on_answer(const OpenRequest& asked, const node::Answer& answer) override;
  void on_applied(const raft::Entry& entry, kv::Verdict verdict) override;
  void on_event(const node::NodeEvent& event) override;
  void on_turn_end() override;
  void on_sample(const node::NodeView& view) override;

  void judge_group(std::uint64_t ticket, const storage::WriteFile& write);
  void judge_record(const storage::LogRecord::Content& record, Index marked) const;
  void judge_format(const raft::Entry& entry) const;
  void judge_snapshot(Index last) const;
  void follow_version();
  bool has_snapshot_from(Index last) const;

  const Incarnation incarnation_ = facts_.node.view().incarnation;
  Index applied_before_;  // the highest index that the earlier lives have applied
  Index applied_entry_;   // the last one of this life; a leader's snapshot does not count
  std::optional<Flight> flight_;
  std::optional<Fence> fence_;  // a crash could leave it as the last commit record
  Index marked_;                // by the last durable commit record of this life
  std::optional<Term> doubt_;   // at the end of the last turn
  std::optional<std::uint64_t> judged_operations_;  // of the disk, when its files were last judged
  ClusterVersion version_ = facts_.machine.version();
  Index version_since_;
};

}  // namespace vesper::sim
