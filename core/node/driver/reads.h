// The requests that read the store, from their arrival to their answer, on a leader or a
// follower. Calls that arrive in one turn share one read index. If Raft loses that read, the node
// asks again. A read that needs more than a small slice of work continues in later turns, at the
// revision at which it began. StoreDriver owns it.
#pragma once

#include <deque>
#include <functional>
#include <set>

#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/node/log/freshness.h"
#include "core/node/log/read_index.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class Reads {
 public:
  struct Inputs {
    const StoreOptions& options;
    Duration retry_interval;
    const Clock& clock;
    kv::StateMachine& machine;
    const Index& applied;
    const Freshness& freshness;
    ReadIndex& read_index;
    Answers& answers;
  };
  explicit Reads(const Inputs& inputs) : in_(inputs) {}

  // Requires: the operation is valid and does not write.
  void add(RequestId request, ByteView operation, kv::Access access, kv::Caller caller,
           Requester requester = {});
  // A linearizable read that does not wait for a leader. It asks for its own read index, and is
  // Rejected if Raft loses that.
  using AnswerOf = std::function<Answer(kv::Execution& done, Index applied)>;
  void add_without_retry(RequestId request, const kv::Operation& operation, kv::Caller caller,
                         Duration timeout, AnswerOf answer);
  void cancel(RequestId request) { cancelled_.insert(request); }
  void delay_long_reads(bool is_on) { is_delaying_ = is_on; }
  // Call it before Raft's work is collected.
  void ask(Instant now);
  void on_granted(raft::GrantedRead read) { granted_.push_back(read); }
  void on_lost(RequestId read);
  // A snapshot replaced the store: the reads in progress begin again.
  void on_restored();

  // Does a turn's share of the work. True: there is more.
  bool serve();
  // Memory is short. Long reads that keep compacted history begin again, except the oldest.
  void release_history();
  // The store must keep what reads at this revision need.
  kv::Revision oldest_revision() const;

  void expire(Instant now);
  Instant next_deadline() const;
  std::size_t size() const { return waiting_.size() + ready_.size() + long_.size(); }
  std::uint64_t memory() const;
  std::uint64_t work() const { return work_; }
  void verify() const;

 private:
  struct Read {
    RequestId request;
    SharedBytes operation;
    Instant deadline;
    RequestId batch;  // the read index of this batch, or of a later one, will do
    kv::KeptCaller caller;
    AnswerOf answer;
    bool retries = true;
    Requester requester = {};
  };
  struct LongRead : Read {
    kv::Execution execution;
    Index applied;    // when it began
    Instant late_at;  // if it still waits for older ones then
    bool is_new = true;
  };
  std::optional<std::size_t> next_long_read();
  std::size_t oldest_of_next_client();
  void refuse_late();
  void begin(Read read, kv::Work& work);

  const Inputs in_;
  std::deque<Read> waiting_;  // for a read index, or until it is applied; by batch
  std::deque<Read> ready_;
  std::deque<LongRead> long_;  // oldest first
  std::set<RequestId> cancelled_;
  std::size_t turns_ = 0;
  std::uint64_t last_client_ = 0;  // that had a turn of its own
  std::uint64_t work_ = 0;         // spent so far
  bool is_delaying_ = false;
  std::deque<raft::GrantedRead> granted_;
  RequestId last_batch_;
  Instant ask_at_ = Instant::never();
  Instant expires_at_ = Instant::never();  // no deadline is earlier
  kv::Execution execution_;                // reused, so that a short read allocates less
  std::vector<std::byte> scratch_;
};

}  // namespace vesper::node
