// The requests of operators that wait for Raft or for the disk. All have the same timeout.
// Replication owns this class.
#pragma once

#include <deque>
#include <map>
#include <utility>

#include "core/node/api/ports.h"

namespace vesper::node {

// What an operator's request waits for, after Raft has begun it.
enum class Pending : std::uint8_t { kTransfer, kChange, kRaise, kStop };

class Waiters {
 public:
  explicit Waiters(Answers& answers) : answers_(answers) {}

  std::size_t size() const { return parts_.size() + pending_.size(); }

  // Requires: !has(what).
  void add(Pending what, RequestId request, Instant deadline);
  bool has(Pending what) const { return pending_.contains(what); }
  // Requires: has(what).
  void end(Pending what, Answer answer);

  // The request waits until the disk has read a part of a snapshot.
  void add_part(RequestId request, Instant deadline) { parts_.emplace_back(request, deadline); }
  void end_part(RequestId request, Answer answer);

  // Answers all requests whose time is over.
  void expire(Instant now);
  Instant next_deadline() const;
  void verify() const;

 private:
  Answers& answers_;
  std::map<Pending, std::pair<RequestId, Instant>> pending_;  // with their deadlines
  std::deque<std::pair<RequestId, Instant>> parts_;           // ordered by deadline
};

}  // namespace vesper::node
