// Judges the times of the store's leases. CallChecker owns it, and tells it what the model does.
//   lease-time    a lease does not expire before its time has passed on the fastest clock: since
//                 its grant, and since a node took a keep-alive that it then answered
//   lease-answer  a keep-alive tells the truth about some moment between question and answer
//   lease-late    in a calm cluster that applies writes, a lease ends soon after its time
// A jump of any clock counts as time that has passed.
#pragma once

#include <deque>
#include <map>
#include <utility>

#include "sim/check/violation.h"

namespace vesper::sim {

class LeaseChecker {
 public:
  // `fastest`: the highest drift of a clock, at least 0.
  LeaseChecker(Drift fastest, Violations& violations)
      : fastest_(fastest), violations_(violations) {}

  // A client's write or the leader's own has succeeded, on the first node.
  void on_done(Instant at, NodeId node, LogPosition entry, const kv::Operation& operation,
               bool is_of_client);
  // `last`: the last entry that any node has applied.
  void on_taken(Instant at, RequestId id, node::KeepAlive asked, Index last);
  void on_answer(Instant at, NodeId node, RequestId id, const node::Answer& answer);
  void on_clock_jumped(Duration by) { jumps_ = jumps_ + by; }
  // Whether a lease has outlived its time under the present leader, be it for a fault.
  bool has_overdue(Instant now) const;
  // A run does not wait for the end of a lease with a longer TTL.
  static constexpr Duration kLongestAwaited = Duration::seconds(10);
  // Whether a lease with at most that TTL lives, and nobody has renewed it since `since`.
  bool has_abandoned(Instant since) const;
  // The cluster is known to work at `now`; none: at the last write.
  std::optional<Violation> late(Instant calm_since, std::optional<Instant> now = {}) const;
  // A leader may start the time of all leases anew.
  void on_entry(Instant at, Term term) {
    if (std::exchange(term_, term) != term) term_began_ = at;
  }

  // A lease that a leader has ended, for the explanation of a failure.
  struct Expiry {
    kv::LeaseId lease = 0;
    std::int64_t seconds = 0;
    Instant at;
    std::optional<Instant> renewed;  // when a keep-alive was last answered
    std::uint64_t earlier = 0;       // expiries before this one
  };
  const std::optional<Expiry>& last_expiry() const { return last_expiry_; }

 private:
  // One lease. Its id may be used again.
  struct Life {
    std::int64_t seconds = 0;
    Index granted;
    Instant promised;  // it must not expire before; with jumps
    OperationRef promised_to;
    Instant touched;  // the last time that it may have been renewed
    std::optional<Index> ended;
    std::optional<Instant> expired;  // with jumps
    std::optional<Instant> renewed;  // as in Expiry
  };
  struct Asked {
    node::KeepAlive what;
    Instant at;  // with jumps
    Index last;
    RequestId id;
  };
  // A keep-alive that has ended without a time.
  struct Failed {
    Asked asked;
    Instant at;  // with jumps
  };
  void promise(Life& life, Instant from, std::int64_t seconds, OperationRef to) const;
  // The lives that the answer may be about. None: it is wrong.
  std::optional<std::vector<Life*>> meant_by(const Asked& asked, node::LeaseTime time);
  Witnesses witnesses_of(NodeId node, const Asked& asked, node::LeaseTime time);
  void check(NodeId node, kv::LeaseId id, const Life& life);

  const Drift fastest_;
  Violations& violations_;
  Duration jumps_;  // of all clocks so far
  std::map<kv::LeaseId, std::vector<Life>> lives_;
  std::map<RequestId, Asked> asked_;
  std::map<NodeId, std::deque<Failed>> failed_;  // the last few, the newest first
  Term term_;                                    // of the last entry
  Instant term_began_;
  Instant last_write_;
  std::optional<Expiry> last_expiry_;
};

}  // namespace vesper::sim
