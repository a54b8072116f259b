// The requests that wait for an answer in one node. A put or a registration waits until the entry
// at exactly its (term, index) is applied. A get waits for its heartbeat round, then until the
// store has reached its read index. All requests have the same timeout, so the first in each queue
// expires first. Node owns this class. Each request gets exactly one answer.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/node/environment.h"
#include "core/store/store.h"

namespace vesper::node {

// What an operator's request waits for, after Raft has begun it.
enum class Pending : std::uint8_t { kTransfer, kChange, kRaise };

class Waiters {
 public:
  // The answers to pass to Clients::answer, each once. The caller then clears the list.
  struct Answered {
    RequestId request;
    Answer answer;
  };
  std::vector<Answered>& answers() { return answers_; }

  std::size_t size() const {
    return proposals_.size() + reads_.size() + parts_.size() + pending_.size();
  }

  void answer(RequestId request, Answer answer) {
    answers_.push_back({request, std::move(answer)});
  }

  enum class Proposed : std::uint8_t { kPut, kRegister };
  void add_proposal(RequestId request, Proposed what, LogPosition position, Instant deadline);
  // The id to use when asking Raft for the next read.
  RequestId next_read() const { return RequestId(first_read_ + reads_.size()); }
  // Requires: Raft was asked for next_read(). An empty key asks for a snapshot.
  void add_read(RequestId request, std::string_view key, Instant deadline, kv::Caller caller = {});

  // Requires: !has(what).
  void add(Pending what, RequestId request, Instant deadline);
  bool has(Pending what) const { return pending_.contains(what); }
  // Requires: has(what).
  void end(Pending what, Answer answer);

  void on_applied(LogPosition position, kv::Verdict verdict);
  // A snapshot replaced the entries up to `last`: this node did not see their results.
  void on_restored(Index last);
  void on_read_granted(raft::GrantedRead read);
  void on_read_lost(RequestId read);
  bool has_granted() const { return !granted_.empty(); }
  // Answers the reads whose index the store has reached.
  void serve_reads(Index applied, const kv::Store& store);
  // Whether a read asked for a snapshot since take_snapshot_wanted was last called.
  bool wants_snapshot() const { return is_snapshot_wanted_; }
  bool take_snapshot_wanted() { return std::exchange(is_snapshot_wanted_, false); }

  // The request waits until the disk has read a part of a snapshot.
  void add_part(RequestId request, Instant deadline) { parts_.emplace_back(request, deadline); }
  void end_part(RequestId request, Answer answer);

  // Answers all requests whose time is over.
  void expire(Instant now);
  Instant next_deadline() const;
  // The node has stopped: answers all requests.
  void fail_all();

 private:
  struct Proposal {
    RequestId request;
    Proposed what = Proposed::kPut;
    LogPosition position;
    Instant deadline;
  };
  struct Read {
    RequestId request;
    std::string key;
    Instant deadline;
    kv::KeptCaller caller;
    bool answered = false;
  };
  Read* find(RequestId read);
  void answer_read(Read& read, Answer answer);

  // Read in every turn, so these come first.
  bool is_snapshot_wanted_ = false;
  std::map<Pending, std::pair<RequestId, Instant>> pending_;  // with their deadlines
  std::deque<raft::GrantedRead> granted_;                     // ordered by index
  std::vector<Answered> answers_;
  std::deque<Proposal> proposals_;  // ordered by index, and so by deadline
  std::deque<Read> reads_;          // ordered by deadline; the i-th is Raft's read first_read_ + i
  std::uint64_t first_read_ = 1;
  std::deque<std::pair<RequestId, Instant>> parts_;  // ordered by deadline
};

}  // namespace vesper::node
