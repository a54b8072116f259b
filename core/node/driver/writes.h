// The requests that change the store, from their arrival to their answer. The node sends a call to
// the leader, which may be the node itself, and answers when it applies the entry. It sends a write
// again if the leader changes or nothing happens; core/store/origins.h makes that safe. So a client
// sees an election only as a delay. StoreDriver owns it.
#pragma once

#include <deque>
#include <map>

#include "core/node/driver/memory_budget.h"
#include "core/node/ports.h"
#include "core/node/store_options.h"
#include "core/raft/raft.h"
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
    Reporter& reporter;
    Answers& answers;
    const MemoryBudget& budget;
  };
  Writes(const Inputs& inputs, const Random& random);

  void add(RequestId request, ByteView operation, kv::Caller caller);
  // For a command without an origin. It cannot be sent again, and only its position in the log
  // identifies it. Requires: this node is the leader; the timeout is always the same.
  using Success = Answer (*)(Index entry);
  void add_without_retry(RequestId request, ByteView command, Duration timeout, Success success);
  // From now on the write is not sent, or not again.
  void cancel(RequestId request);
  // A command that another node has sent to this one.
  void on_forward(NodeId from, ByteView command);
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
  std::size_t size() const { return queue_.size() + proposals_.size(); }
  // Those that have timed out, were cancelled, or were lost with their leader.
  std::uint64_t failed() const { return failed_; }

 private:
  struct Write {
    RequestId request;
    SharedBytes operation;
    Instant deadline;
    kv::KeptCaller caller;
    std::uint64_t number = 0;  // 0: no copy of it can take effect
    Index applied;             // when it got its number
    bool is_cancelled = false;
  };
  struct Proposal {
    RequestId request;
    LogPosition position;
    Instant deadline;
    Success success;
  };
  // The newest write of a node that this leader has in its log.
  struct Proposed {
    Term term;
    std::uint64_t life = 0;
    std::uint64_t number = 0;
  };

  bool is_own(const kv::Origin& origin) const {
    return origin.node == self_ && origin.life == life_;
  }
  void end_proposal(Answer answer);
  bool may_send() const;
  bool send_next();
  ByteView encode(const kv::CallCommand& call);
  Write take(std::size_t place);
  void give_up(std::size_t place);
  void number_anew(std::uint64_t up_to);

  const Inputs in_;
  const NodeId self_;
  const std::uint64_t life_;
  std::uint64_t last_number_ = 0;
  std::deque<Write> queue_;  // by rising number, then those without one
  std::size_t bytes_ = 0;    // of their operations
  // So many at the front were sent to this leader.
  std::size_t sent_ = 0;
  std::size_t sent_bytes_ = 0;
  std::pair<Term, std::optional<NodeId>> leader_;
  Instant send_at_;                        // not before
  Instant repeat_at_ = Instant::never();   // unless a write takes effect
  Instant expires_at_ = Instant::never();  // no deadline is earlier
  std::deque<Proposal> proposals_;         // without retry; by index, and so by deadline
  std::map<NodeId, Proposed> proposed_;
  std::uint64_t failed_ = 0;
  std::vector<std::byte> command_;
};

}  // namespace vesper::node
