// What a leader proposes by itself: it compacts history that is too old or too large, and revokes
// leases whose time is over. Only the leader's clock decides, and the other nodes learn the result
// from the log. A new leader gives each lease its full time again. Running owns this class.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "core/base/time.h"
#include "core/base/types.h"
#include "core/store/operation.h"
#include "core/store/store.h"

namespace vesper::node {

class Running;

class Upkeep {
 public:
  explicit Upkeep(Running& running) : running_(running) {}

  // Call it before Raft's work is collected. A leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  // A command that may have granted or revoked this lease was applied.
  void on_lease(kv::LeaseId id);

 private:
  struct Timed {
    kv::Revision serial = 0;
    Instant ends;
  };
  // What a node knows only while it leads.
  struct Leading {
    Term term;
    Index compaction;  // the entry of the last one that it proposed
    bool has_all_leases = false;
    kv::Record listed;  // up to here
    std::map<kv::LeaseId, Timed> leases;
    std::set<std::pair<Instant, kv::LeaseId>> ends;  // of those whose end is not proposed yet
  };

  void note_revision(Instant now);
  void compact(Instant now);
  void expire_leases(Instant now);
  void start_timer(const kv::Lease& lease, Instant now);
  bool propose(const kv::Operation& operation, Instant now);

  Running& running_;
  std::deque<std::pair<Instant, kv::Revision>> revisions_;  // samples, oldest first
  kv::Revision old_revision_ = 0;                           // what it replaced is too old
  std::optional<Leading> leading_;
};

}  // namespace vesper::node
