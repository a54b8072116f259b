// Reads that clients sent to this node. AskedReads: a follower's reads that wait for its leader's
// answer. ReadResults: the outcome of all reads since the last collect. (Reads that wait for a
// leader's round of heartbeats are in Leader: read_index.cc.)
#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <vector>

#include "core/base/time.h"
#include "core/raft/ready.h"

namespace vesper::raft {

// Finished reads, for the caller.
class ReadResults {
 public:
  // Replies may arrive out of order. Waiting for a higher index than needed is harmless.
  void grant(RequestId request, Index index) {
    last_index_ = std::max(last_index_, index);
    granted_.push_back({request, last_index_});
  }
  void lose(RequestId request) { lost_.push_back(request); }

  bool is_empty() const { return granted_.empty() && lost_.empty(); }
  void collect(Ready& ready) {
    ready.reads.swap(granted_);
    ready.lost_reads.swap(lost_);
  }

  void verify() const;

 private:
  Index last_index_;  // granted indexes never decrease
  std::vector<GrantedRead> granted_;
  std::vector<RequestId> lost_;
};

// A follower's reads, all of one term. Reads that arrive after a request to the leader go into the
// next batch.
class AskedReads {
 public:
  // Batch numbers start after `first`.
  explicit AskedReads(ReadBatch first) : last_batch_(first) {}

  bool is_empty() const { return reads_.empty(); }
  std::size_t size() const { return reads_.size(); }
  Term term() const { return term_; }
  // When the leader may be asked again.
  Instant next_ask() const { return next_ask_; }

  // Requires: is_empty, or the term is the same.
  void add(Term term, RequestId request, Instant now);
  // Gives up the reads that arrived at `until` or before.
  void expire(Instant until, ReadResults& results);
  void lose_all(ReadResults& results);
  // The batch to ask the leader for now, if any. New reads are asked for at once. At `next_ask` all
  // reads are asked for again, because a request or its reply may be lost.
  std::optional<ReadBatch> ask(Instant now, Duration interval);
  // A reply also answers every earlier batch.
  void on_reply(const ReadIndexReply& reply, ReadResults& results);

  void verify() const;

 private:
  struct Read {
    RequestId request;
    ReadBatch batch;  // 0: not asked yet
    Instant came_at;
  };

  Term term_;
  ReadBatch last_batch_;
  Instant next_ask_;
  std::deque<Read> reads_;  // oldest first
};

}  // namespace vesper::raft
