// Reads the few fields of a Raft message that checkers need from every frame, because decoding all
// frames would slow the simulator. core/node/api/wire.h and core/raft/codec.cc have the layout.
#pragma once

#include "core/node/api/wire.h"

namespace vesper::sim {

class RawMessage {
 public:
  // Requires: the frame is intact, and has a Raft message.
  explicit RawMessage(ByteView frame) : frame_(frame) {}

  NodeId from() const { return NodeId(load_little<std::uint32_t>(frame_.data() + 32)); }
  Term term() const { return Term(at(node::kFrameHeaderBytes + 1)); }
  // These two are 0 unless the message answers a heartbeat.
  Round round() const { return answers_heartbeat() ? Round(at(kFields)) : Round(); }
  Term doubt() const { return kind_ == kHeartbeatReplyInDoubt ? Term(at(kFields + 8)) : Term(); }
  // 0 unless the message is an AppendRequest.
  Index commit() const { return kind_ == kAppendRequest ? Index(at(kFields + 16)) : Index(); }

  bool is_heartbeat() const { return kind_ == kHeartbeatRequest; }
  bool is_from_leader() const {
    return is_heartbeat() || kind_ == kAppendRequest || kind_ == kSnapshotRequest ||
           kind_ == kTimeoutNow;
  }
  bool answers_leader() const {
    return answers_heartbeat() || kind_ == kAppendReply || kind_ == kSnapshotReply;
  }
  bool is_about_election() const {
    return kind_ <= kVoteReply || kind_ == kTimeoutNow || kind_ == kVoteRequestByTransfer ||
           kind_ == kVoteRequestToLeadAnew;
  }
  // Whether a leader of an earlier term must step down. A pre-vote changes no term, and a leader
  // ignores a candidate that no leader has sent.
  bool deposes_leader() const {
    const bool grants_pre_vote = kind_ == kPreVoteReply && frame_[kFields] != std::byte{0};
    return kind_ != kPreVoteRequest && kind_ != kVoteRequest && !grants_pre_vote;
  }

  // Whether the sender's data directory is certainly that of one of the members.
  bool is_of(ClusterId cluster, const raft::Configuration& members) const {
    const raft::Member* const sender = members.find(from());
    return is_of(cluster) && sender != nullptr &&
           (sender->incarnation == Incarnation() || sender->incarnation == Incarnation(at(24)));
  }
  bool is_of(ClusterId cluster) const { return ClusterId(at(16)) == cluster; }

  raft::Message decoded() const {
    return std::get<raft::Message>(node::decode_frame(SharedBytes::copy_of(frame_)).value().body);
  }

 private:
  enum Kind : std::uint8_t {
    kPreVoteRequest = 1,
    kPreVoteReply = 2,
    kVoteRequest = 3,
    kVoteReply = 4,
    kAppendRequest = 5,
    kAppendReply = 6,
    kHeartbeatRequest = 7,
    kHeartbeatReply = 8,
    kTimeoutNow = 9,
    kVoteRequestByTransfer = 10,
    kSnapshotRequest = 11,
    kSnapshotReply = 12,
    kHeartbeatReplyInDoubt = 15,
    kVoteRequestToLeadAnew = 16,
  };
  static constexpr std::size_t kFields = node::kFrameHeaderBytes + 9;  // after kind and term

  std::uint64_t at(std::size_t offset) const {
    return load_little<std::uint64_t>(frame_.data() + offset);
  }
  bool answers_heartbeat() const {
    return kind_ == kHeartbeatReply || kind_ == kHeartbeatReplyInDoubt;
  }

  ByteView frame_;
  std::uint8_t kind_ = std::to_integer<std::uint8_t>(frame_[node::kFrameHeaderBytes]);
};

}  // namespace vesper::sim
