// The leader counts the time of the store's leases, on its own clock, and proposes their ends. A
// new leader gives each lease its full time again. StoreDriver owns it.
//
// A renewal is answered like a linearizable read. So every end that an earlier leader proposed is
// applied or will never be, and every later leader begins to count after the client has asked.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "core/node/ports.h"
#include "core/node/read_index.h"
#include "core/node/store_options.h"
#include "core/store/store.h"

namespace vesper::node {

class LeaseTimers {
 public:
  struct Inputs {
    const StoreOptions& options;
    const Clock& clock;
    const raft::Raft& raft;
    const kv::Store& store;
    const Index& applied;
    ReadIndex& read_index;
    Proposer& log;
    FrameSink& peers;  // and this node itself
  };
  explicit LeaseTimers(const Inputs& inputs) : in_(inputs) {}

  // From any node, this one too. A request that cannot be served is dropped: it will be repeated.
  void on_request(NodeId from, LeaseRequest request);
  // A command that may have granted or revoked this lease was applied.
  void on_lease(kv::LeaseId id);
  // Call it before Raft's work is collected. A leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  void on_granted(raft::GrantedRead read);
  void on_lost(RequestId read);
  // Call it after entries were applied. True: run_turn has work.
  bool serve(Instant now);

 private:
  struct Timer {
    kv::Lease lease;
    Instant ends;
    // Its place in Leading::due, which a renewal does not move. None: its end is proposed.
    std::optional<Instant> due;
  };
  using Requests = std::vector<std::pair<NodeId, LeaseRequest>>;
  // Asks the majority whether this node still leads.
  struct Check {
    RequestId read;
    Instant began;
    Requests requests;  // that came before
    std::optional<Index> index;
  };
  // The leader was paused, or slow to answer. Keep-alives may wait at the members, so leases that
  // have ended since then get time for them.
  struct Stall {
    Instant began;
    Instant grace_ends;
  };
  // What a node knows only while it leads.
  struct Leading {
    Term term;
    Instant last_turn;
    std::optional<Stall> stall;
    bool has_all = false;
    kv::Record listed;  // up to here
    std::map<kv::LeaseId, Timer> timers;
    std::set<std::pair<Instant, kv::LeaseId>> due;
    Requests requests;  // for the next check
    std::optional<Check> check;
    std::optional<Instant> checked;      // leases that ended by then may be revoked
    Index last_end;                      // the entry of the last end that it proposed
    std::optional<Instant> rests_until;  // after a proposal was refused
  };

  bool leads();
  void lead(Instant now, kv::Work& work);
  void note_stall(Instant since, Instant now);
  Timer* timer_of(kv::LeaseId id, Instant now);
  Timer& start(const kv::Lease& lease, Instant now);
  std::optional<LeaseTime> answer(KeepAlive asked, Instant now);
  Timer* first_ended(Instant by, kv::Work& work);
  void revoke_ended(Instant by, Instant now);

  const Inputs in_;
  std::optional<Leading> leading_;
  std::deque<Leading> retired_;  // they are freed in slices
  bool has_work_ = false;        // for run_turn
};

}  // namespace vesper::node
