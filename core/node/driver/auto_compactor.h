// Compacts history that is too old or too large. Only the leader decides when to compact, by its
// own clock; the other nodes apply the compaction from the Raft log. StoreDriver owns this class.
#pragma once

#include <deque>
#include <optional>

#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/node/flow/memory_budget.h"
#include "core/raft/config.h"
#include "core/store/store.h"

namespace vesper::node {

class AutoCompactor {
 public:
  struct Inputs {
    const StoreOptions& options;
    const raft::Raft& raft;
    const kv::Store& store;
    const Index& applied;
    Proposer& log;
    const MemoryBudget& budget;
    Reporter& reporter;
  };
  explicit AutoCompactor(const Inputs& inputs) : in_(inputs) {}

  // Call it before Raft::collect. Needs no timer, because a leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  // Call it when a client's compaction was applied, or failed because the revision was already
  // compacted. While a client compacts regularly, this class does not compact by age.
  void on_client_compaction(Instant now);
  // Returns the revision below which any leader with this node's options may soon compact the
  // history. Ignores the automatic compactions that etcd's flags configure.
  kv::Revision horizon() const;
  void verify() const;

 private:
  // What a node knows only while it leads.
  struct Leading {
    Term term;
    Index compaction;    // the entry of the last compaction that this leader proposed
    Instant counted_at;  // when StoreOptions::history_revisions was last checked
  };

  void note_revision(Instant now);
  void compact(Instant now);

  const Inputs in_;
  std::deque<std::pair<Instant, kv::Revision>> revisions_;  // samples, oldest first
  kv::Revision old_revision_ = 0;  // versions replaced up to this revision are too old
  std::optional<Instant> client_compacted_at_;
  Instant suspended_until_;  // until then, history is not compacted by age
  std::optional<Leading> leading_;
  std::uint64_t compactions_for_room_ = 0;
  Instant report_at_;
};

}  // namespace vesper::node
