// Decides which piece of a snapshot a leader sends to one member, and when. Pieces are read one at
// a time, and sent as far as a window allows. A late reply causes no retransmission, because on a
// slow link the duplicates would delay the other pieces. Instead the leader **asks** whether the
// pieces have arrived, by sending an empty AppendRequest after them. If the member answers that
// request without having acknowledged the pieces, the pieces were lost.
//
// After a loss, only one piece is in flight at a time for a while, and this period grows with each
// further loss.
#pragma once

#include <optional>

#include "core/raft/message.h"
#include "core/raft/window.h"

namespace vesper::raft {

class SnapshotSender {
 public:
  SnapshotSender(Instant now, const SnapshotId& snapshot);

  const SnapshotId& snapshot() const { return snapshot_; }
  // Returns the offset of the piece that the caller should read now, if any.
  std::optional<std::uint64_t> begin_read();
  // Returns true if the caller should send the piece, and false if the piece is no longer wanted.
  bool on_read(Instant now, std::uint64_t offset, std::size_t bytes);
  // The member has stored the bytes below `next`.
  void on_reply(Instant now, std::uint64_t next);
  // Whether to ask now, because the transfer has made no progress for the time `patience`. That
  // time must exceed a round trip.
  bool begin_asking(Instant now, Duration patience);
  // The member answers that it neither has the snapshot nor is storing a piece of it.
  void on_idle(Instant now);

  void verify() const;

 private:
  void on_loss(Instant now, std::uint64_t next);
  void move_to(Instant now, std::uint64_t next);

  SnapshotId snapshot_;
  Window window_;
  std::uint64_t stored_ = 0;  // the member has stored the bytes below this offset
  std::uint64_t sent_ = 0;
  Instant moved_at_;
  bool is_reading_ = false;  // the piece at the offset sent_ is being read
  bool has_asked_ = false;   // the leader has asked since moved_at_
  // Pieces are sent one at a time until singly_ of them have arrived since the last loss. The first
  // piece of a transfer is also sent alone, because the member may already have a part of the
  // snapshot.
  std::uint64_t arrived_ = 0;
  std::uint64_t singly_ = 1;
};

}  // namespace vesper::raft
