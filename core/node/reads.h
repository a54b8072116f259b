// The calls that only read the store, from their arrival to their answer, on a leader or a
// follower. All that arrive in one turn share one read index. If Raft loses that read, the node
// asks again. A read that needs more than a small slice of work continues in later turns, at the
// revision at which it began. Running owns this class.
#pragma once

#include <deque>
#include <set>

#include "core/base/time.h"
#include "core/raft/ready.h"
#include "core/store/execution.h"

namespace vesper::node {

class Running;

class Reads {
 public:
  explicit Reads(Running& running) : running_(running) {}

  // Requires: the operation is valid and does not write.
  void add(RequestId request, ByteView operation, kv::Access access, kv::Caller caller);
  void cancel(RequestId request) { cancelled_.insert(request); }
  // Call it before Raft's work is collected.
  void ask(Instant now);
  // Whether this read of Raft is one that this class asked for.
  static bool owns(RequestId read) { return read >= kFirstBatch; }
  void on_granted(raft::GrantedRead read) { granted_.push_back(read); }
  void on_lost(RequestId read);
  // A snapshot replaced the store: the reads in progress begin again.
  void on_restored();

  // Does a turn's share of the work. True: there is more.
  bool serve();
  // The store must keep what reads at this revision need.
  kv::Revision oldest_revision() const;

  void expire(Instant now);
  Instant next_deadline() const;
  std::size_t size() const { return waiting_.size() + ready_.size() + long_.size(); }

 private:
  static constexpr RequestId kFirstBatch{std::uint64_t{1} << 63};

  struct Read {
    RequestId request;
    SharedBytes operation;
    Instant deadline;
    RequestId batch;  // the read index of this batch, or of a later one, will do
    kv::KeptCaller caller;
  };
  struct LongRead : Read {
    kv::Execution execution;
    Index applied;  // when it began
    bool is_new = true;
  };
  std::size_t next_long_read();
  void begin(Read read, kv::Work& work);

  Running& running_;
  std::deque<Read> waiting_;  // for a read index, or until it is applied; by batch
  std::deque<Read> ready_;
  std::deque<LongRead> long_;  // oldest first
  std::set<RequestId> cancelled_;
  std::size_t turns_ = 0;
  std::deque<raft::GrantedRead> granted_;
  RequestId next_batch_ = kFirstBatch;
  Instant ask_at_ = Instant::never();
  Instant expires_at_ = Instant::never();  // no deadline is earlier
  kv::Execution execution_;                // reused, so that a short read allocates less
};

}  // namespace vesper::node
