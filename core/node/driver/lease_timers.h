// The leader counts the time of the store's leases, on its own clock, and proposes their ends.
// StoreDriver owns it.
//
// A renewal is answered like a linearizable read. So every end that an earlier leader proposed is
// applied or will never be, and every later leader begins to count after the client has asked.
//
// A new leader gives a lease its full time again, unless a checkpoint has given it a deadline on
// the lease clock (lease_clock.h). A renewal of such a lease is answered only after an entry has
// removed the deadline. To keep that rare, a leader checkpoints only the leases that it inherits
// from a short term, and those that were not renewed for StoreOptions::lease_checkpoint_interval.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/node/driver/lease_clock.h"
#include "core/node/log/read_index.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class LeaseTimers {
 public:
  struct Inputs {
    const StoreOptions& options;
    const Clock& clock;
    const raft::Raft& raft;
    const kv::StateMachine& machine;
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
  // For the own leases of keys. Both functions empty the list. Call on_ended after each slice of an
  // entry, and on_begun after the entry's last slice.
  void on_ended(std::vector<kv::LeaseId>& leases);
  void on_begun(std::vector<kv::LeaseId>& leases);
  // Call it before Raft's work is collected. A leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  void on_granted(raft::GrantedRead read);
  void on_lost(RequestId read);
  // Call it after entries were applied. True: run_turn has work.
  bool serve(Instant now);
  void verify() const;

 private:
  struct Timer {
    kv::Lease lease;  // with the deadline that was proposed last
    Instant ends;
    Instant checkpoint_at;
    // Its place in Leading::due, which a renewal does not move. None: its end is proposed.
    std::optional<Instant> due;
    Index removal;  // the entry that removes its deadline

    bool has_deadline() const { return lease.deadline != Duration(); }
    Instant next_event() const { return has_deadline() ? ends : std::min(ends, checkpoint_at); }
  };
  using Requests = std::vector<std::pair<NodeId, LeaseRequest>>;
  // An entry that removes deadlines. Replies wait for it, but not for long: they have other leases.
  struct Removal {
    Index entry;
    Instant overdue;
  };
  // Asks the majority whether this node still leads.
  struct Check {
    RequestId read;
    Instant began;
    Requests requests;  // that came before
    std::optional<Index> index;
    Removal removal;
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
    Duration previous_term;           // its length
    std::optional<LeaseClock> clock;  // and timers, once the entries of earlier terms are applied
    std::optional<Stall> stall;
    bool has_all = false;
    kv::Record listed;  // up to here
    std::map<kv::LeaseId, Timer> timers;
    std::set<std::pair<Instant, kv::LeaseId>> due;
    std::uint64_t deadlines = 0;    // timers that have one
    std::set<kv::LeaseId> renewed;  // their deadlines must be removed
    Removal last_removal;
    Requests requests;  // for the next check
    std::optional<Check> check;
    std::optional<Instant> checked;  // leases that ended by then may be revoked
    // No end or checkpoint is proposed until this entry is applied: the term's first entry, the
    // last checkpoint, or the oldest of `ending` if that queue is full.
    std::optional<Index> awaited;
    std::deque<Index> ending;            // the entries that end leases, and are not applied yet
    std::optional<Instant> rests_until;  // after a proposal was refused
  };

  bool leads();
  void lead(Instant now, kv::Work& work);
  void stop(kv::LeaseId id);
  void note_stall(Instant since, Instant now);
  Timer* timer_of(kv::LeaseId id, Instant now);
  Timer& start(const kv::Lease& lease, Instant now);
  std::optional<LeaseTime> answer(KeepAlive asked, Instant now);
  void renew_at_once(const LeaseRequest& request, Instant now);
  void schedule(Timer& timer, Instant at);
  Instant served_until(Instant at) const;
  Timer* first_due(Instant by, kv::Work& work);
  std::uint64_t ending_max() const;
  void propose_due(Instant by, Instant now);
  Instant checkpoint_time(const kv::Lease& lease, bool is_inherited, Instant now) const;
  bool is_clock_due(Instant by) const;
  bool propose(kv::LeaseCheckpoint checkpoint, Instant now);
  void remove_deadlines(Instant now);

  const Inputs in_;
  Tenures tenures_;
  std::optional<Leading> leading_;
  std::deque<Leading> retired_;  // they are freed in slices
  bool has_work_ = false;        // for run_turn
};

}  // namespace vesper::node
