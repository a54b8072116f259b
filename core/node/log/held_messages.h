// Messages that may be sent only after a write is durable (Ready::send_after_durable).
#pragma once

#include <algorithm>
#include <deque>

#include "core/raft/ready.h"

namespace vesper::node {

// Merges `next` into `held` and returns true, if both are successful AppendReply messages to the
// same leader in the same term.
inline bool merge_replies(raft::Message& held, const raft::Message& next) {
  if (held.to != next.to || held.term != next.term) return false;
  auto* before = std::get_if<raft::AppendReply>(&held.body);
  const auto* reply = std::get_if<raft::AppendReply>(&next.body);
  if (before == nullptr || reply == nullptr || !before->accepted || !reply->accepted) return false;
  before->match = std::max(before->match, reply->match);
  return true;
}

class HeldMessages {
 public:
  // Messages held from now on wait for this write.
  void on_write(WriteId write) { last_write_ = write; }
  void on_durable(WriteId write) {
    VESPER_CHECK(write >= durable_);
    durable_ = write;
  }

  // Merges consecutive replies, so that the queue does not grow while this node's disk hangs and
  // the leader repeats its requests.
  void hold(raft::Message message) {
    if (!held_.empty() && held_.back().write == last_write_ &&
        merge_replies(held_.back().message, message))
      return;
    held_.push_back({last_write_, std::move(message)});
  }

  // Whether a message may be sent now.
  bool has_due() const { return !held_.empty() && held_.front().write <= durable_; }
  // Requires: has_due().
  raft::Message take() {
    raft::Message message = std::move(held_.front().message);
    held_.pop_front();
    return message;
  }
  void verify() const {
    VESPER_CHECK(std::ranges::is_sorted(held_, {}, &Held::write));
    // No message may wait for a write that was never begun.
    VESPER_CHECK(held_.empty() || held_.back().write <= last_write_);
  }

 private:
  struct Held {
    WriteId write;
    raft::Message message;
  };
  WriteId last_write_;
  WriteId durable_;
  std::deque<Held> held_;  // oldest first
};

}  // namespace vesper::node
