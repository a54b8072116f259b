// The requests that change the store, from their arrival to their answer. While the window is full
// they wait in the backlog, where clients take turns and a write can still end without effect.
// Admitted writes are in one queue, go to the leader in its order, and are answered when this node
// applies their entry. So the next one that can take effect is always the first. StoreDriver
// owns it.
#pragma once

#include <deque>
#include <map>

#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/node/flow/fair_queue.h"
#include "core/node/flow/memory_budget.h"
#include "core/node/flow/write_window.h"
#include "core/node/health/commit_latency.h"
#include "core/raft/config.h"
#include "core/store/state_machine.h"

namespace vesper::node {

// The answer to an execution that is done, in the state after this entry.
Answer answer_of(kv::Execution& execution, Index applied);

class Writes {
 public:
  struct Inputs {
    const StoreOptions& options;
    const Clock& clock;
    raft::Raft& raft;
    const kv::StateMachine& machine;
    const Index& applied;
    Proposer& log;
    FrameSink& peers;
    Answers& answers;
    const MemoryBudget& budget;
  };
  Writes(const Inputs& inputs, const Random& random);

  enum class Kind : std::uint8_t {
    // Its entry names this node and a number (core/store/origins.h). So it is safe to send it again
    // if the leader changes or nothing happens, and its client sees an election only as a delay.
    kCall,
    // The clients of these find the leader and retry by themselves, in a session. So only this node
    // proposes them, once, and knows their entry by its position.
    kPut,
    kRegister,
  };
  struct Arrival {
    Kind kind = Kind::kCall;
    ByteView bytes;  // valid: a call's operation, or else the whole command
    Duration timeout;
    bool has_put = false;
    kv::Caller caller;  // of a call
    Requester requester = {};
    std::uint64_t scans = 0;  // kv::scan_cost
  };
  // Requires: it is a call, or this node is the leader.
  void add(RequestId request, const Arrival& arrival);
  // From now on the write is not sent, or not again.
  void cancel(RequestId request);
  // Call it before Raft's work is collected.
  void send(Instant now);

  // The state machine has begun a command.
  void on_judged(const kv::Origin& origin, kv::Verdict verdict);
  // Whether a client waits here for this command.
  bool awaits(const kv::Origin& origin) const {
    return is_own(origin) && !queue_.empty() && queue_.front().number == origin.number;
  }
  // Requires: a client waits for the command that is done.
  void on_done(Answer answer);
  void on_applied(LogPosition position, kv::Verdict verdict);
  // A snapshot replaced entries: this node did not see their results.
  void on_restored();

  void expire(Instant now);
  Instant next_deadline() const;
  std::size_t size() const { return queue_.size() + backlog_.size(); }
  std::size_t backlog() const { return backlog_.size(); }
  // Of the admitted writes: the age of the oldest, and the bytes of all.
  Workload on_their_way(Instant now) const {
    return {queue_.empty() ? Duration() : now - queue_.front().slot.since, window_.used().bytes};
  }
  // Those that have timed out, were cancelled, or were lost with their leader.
  std::uint64_t failed() const { return failed_; }
  void verify() const;

 private:
  struct Write {
    RequestId request;
    Kind kind = Kind::kCall;
    SharedBytes bytes;  // as in Arrival
    WriteCost cost;
    Instant deadline;
    bool has_put = false;
    kv::KeptCaller caller;
    std::uint64_t number = 0;             // 0: no copy of it can take effect
    Index applied;                        // when it got its number
    std::optional<LogPosition> position;  // unless it is a call
    bool is_cancelled = false;
    WriteWindow::Slot slot;
  };
  struct Waiting {
    Write write;
    FairQueue::FlowId flow;
    Instant since;
    std::optional<Duration> patience;  // of its client
  };
  using Backlog = std::map<RequestId, Waiting>;

  bool is_own(const kv::Origin& origin) const {
    return origin.node == self_ && origin.life == life_;
  }
  bool has_room(const Write& next) const;
  bool may_admit() const {
    return !backlog_.empty() && has_room(backlog_.at(turns_.front()).write);
  }
  void admit(Write write, Instant now);
  void admit_backlog(Instant now);
  SharedBytes with_present_quota(SharedBytes command);
  bool is_late(const Waiting& waiting, Instant now) const;
  Instant deadline_of(const Waiting& waiting) const;
  Write take(Backlog::iterator waiting, FairQueue::Exit exit);
  void send_queue(Instant now);
  Instant repeat_at() const;
  bool may_send() const { return leader_.second && sent_ < queue_.size(); }
  bool send_next();
  bool overtake_refused();
  void propose_once(Write write, ByteView command, Instant now);
  Answer answer_to(const Write& write, kv::Verdict verdict) const;
  ByteView encode(const kv::CallCommand& call);
  Write take(std::size_t place);
  void uncount(const Write& write, bool is_sent);
  void complete(Answer answer);
  void fail(const Write& write);
  void give_up(std::size_t place) { fail(take(place)); }
  void number_anew(std::uint64_t up_to);

  const Inputs in_;
  const NodeId self_;
  const std::uint64_t life_;
  std::uint64_t last_number_ = 0;
  std::deque<Write> queue_;          // by rising number, then those without one
  WriteWindow window_{in_.options};  // counts these
  Backlog backlog_;
  FairQueue turns_;  // of the backlog
  std::size_t backlog_bytes_ = 0;
  Instant turn_at_;
  Instant completed_at_;  // the last write
  // So many at the front were sent to this leader.
  std::size_t sent_ = 0;
  std::pair<Term, std::optional<NodeId>> leader_;
  Instant send_at_;                        // not before
  std::optional<Instant> silent_since_;    // no forwarded write has taken effect
  std::int64_t repeats_ = 0;               // since one did
  Instant expires_at_ = Instant::never();  // no deadline is earlier
  std::uint64_t failed_ = 0;
  std::vector<std::byte> command_;
};

}  // namespace vesper::node
