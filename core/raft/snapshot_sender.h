// Decides which piece of a snapshot a leader sends to one member, and when. Pieces are read one at
// a time, and sent as far as a window allows. None is sent again merely because its reply is late:
// on a slow link the copies would crowd out the rest. Instead the leader **asks**, with a short
// message behind the pieces. If the member answers that message first, the pieces were lost.
//
// After a loss, pieces go singly for a while, and longer after each further loss. That also suits
// a member of release 0.2.0, which drops the pieces that arrive while it stores one.
#pragma once

#include <optional>

#include "core/raft/message.h"
#include "core/raft/window.h"

namespace vesper::raft {

class SnapshotSender {
 public:
  SnapshotSender(Instant now, const SnapshotId& snapshot);

  const SnapshotId& snapshot() const { return snapshot_; }
  // The offset of a piece to read now.
  std::optional<std::uint64_t> begin_read();
  // True: send it. False: it is no longer wanted.
  bool on_read(Instant now, std::uint64_t offset, std::size_t bytes);
  // The member has stored the bytes below `next`.
  void on_reply(Instant now, std::uint64_t next);
  // Whether to ask now, because nothing has moved for `patience`, which must exceed a round trip.
  bool begin_asking(Instant now, Duration patience);
  // The member answers that it neither has the snapshot nor is storing a piece of it.
  void on_idle(Instant now);

  void verify() const;

 private:
  void on_loss(Instant now, std::uint64_t next);
  void move_to(Instant now, std::uint64_t next);

  SnapshotId snapshot_;
  Window window_;
  std::uint64_t stored_ = 0;  // the member has the bytes below
  std::uint64_t sent_ = 0;
  Instant moved_at_;
  bool is_reading_ = false;  // the piece at sent_
  bool has_asked_ = false;   // since moved_at_
  // Pieces go singly until singly_ of them have arrived since the last loss. The very first one
  // does too: the member may already have a part of the snapshot.
  std::uint64_t arrived_ = 0;
  std::uint64_t singly_ = 1;
};

}  // namespace vesper::raft
