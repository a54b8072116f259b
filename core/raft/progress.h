// What a leader knows about one member's log, and how it paces the messages to that member.
// Probing: one AppendRequest at a time, until the leader finds where the logs agree. Replicating: a
// window of requests in flight. Snapshot: the log no longer has the entries that the member needs,
// so the leader sends a snapshot. All transitions between the three are here.
#pragma once

#include <optional>

#include "core/base/limits.h"
#include "core/base/time.h"
#include "core/raft/snapshot_sender.h"

namespace vesper::raft {

class Progress {
 public:
  Progress(NodeId member, Index next, std::size_t inflight_max)
      : member_(member), next_(next), window_(inflight_max) {}

  NodeId member() const { return member_; }
  // The member's log equals the leader's up to here, and is durable up to here.
  Index match() const { return match_; }
  // The first entry that the next AppendRequest will carry.
  Index next() const { return next_; }
  bool is_probing() const { return state_ == State::kProbe; }
  bool needs_snapshot() const { return state_ == State::kSnapshot; }

  // Whether an AppendRequest with entries may be sent now.
  bool can_send() const {
    return state_ == State::kReplicate ? window_.has_room() : is_probing() && !probe_out_;
  }
  const Window& window() const { return window_; }
  // An AppendRequest was sent with entries up to `last` (next - 1 if none) that take `bytes` bytes.
  void on_sent(Instant now, Index last, std::size_t bytes);
  // The member has everything up to `match`. `base` is the base of the leader's log. False: this
  // was known already.
  bool on_accepted(Instant now, Index match, Index base);
  // The member lacks `rejected`; the logs may agree at `agree`. False: a stale rejection, ignored.
  bool on_rejected(Index rejected, Index agree);
  // Whether unanswered requests may be lost although the member answers heartbeats. Then an empty
  // AppendRequest asks. (The entries are not sent again: they may only be waiting for a slow disk.)
  bool must_ask(Index last_index) const;
  // The log no longer has the entries that the member needs.
  void begin_snapshot();
  // The member is silent: neither a snapshot nor entries are kept for it.
  void release();
  // The voter lost part of its log in this term or later. The leader ignores its acknowledgements
  // for the rest of the term, because some may be from before the loss, and does not ask for any.
  void count_no_more();
  bool counts() const { return counts_; }
  bool is_intact() const { return counts_ && doubt == Term(0); }
  // For this node's own progress: its durable index.
  void set_own_match(Index match) { match_ = match; }
  // See Raft::encode_state.
  void encode_state(ByteWriter& out) const;

  // When the member was last heard in this term (check-quorum), and the newest round it
  // acknowledged (ReadIndex).
  Instant heard_at;
  Round acked_round;
  // The member got another address. What is heard before this time may come from the old one.
  std::optional<Instant> moves_until;
  bool is_moving() const { return moves_until && heard_at < *moves_until; }
  // See Raft::tell_commit; and the highest commit index that was sent to the member.
  Index awaited;
  Index told;
  // How a learner catches up (dissertation section 4.2.1): in rounds. A round ends when the learner
  // has everything that the log held when the round began.
  struct CatchUp {
    std::optional<Index> target;  // of the current round; unset: it has everything
    Instant began;
    bool is_fast = false;  // the last round took no longer than an election timeout
  };
  CatchUp catch_up;
  // The member's last HeartbeatReply::doubt.
  Term doubt;
  // When the leader may ask again whether requests were lost.
  Instant next_ask;
  // The snapshot being sent to the member. Unset while the member is silent, so that no snapshot is
  // kept for a dead node.
  std::optional<SnapshotSender> sending;
  // It needed a snapshot, and has neither caught up nor fallen silent since (followers.h).
  bool holds_log = false;

  void verify() const;

 private:
  enum class State : std::uint8_t { kProbe, kReplicate, kSnapshot };

  NodeId member_;
  Index match_;
  Index next_;
  State state_ = State::kProbe;
  bool probe_out_ = false;
  bool has_asked_ = false;  // with an empty request, since the last probe with entries
  bool counts_ = true;
  Window window_;  // of requests with entries
};

}  // namespace vesper::raft
