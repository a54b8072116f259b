// Snapshot pieces in transfer: from this node's disk to followers, and from a leader to this node's
// disk. It does not look at their content.
#pragma once

#include <optional>
#include <vector>

#include "core/raft/ready.h"

namespace vesper::raft {

class SnapshotTransfer {
 public:
  explicit SnapshotTransfer(const SnapshotId& newest) : newest_(newest) {}

  // The newest durable snapshot of this node.
  const SnapshotId& newest() const { return newest_; }
  void set_newest(const SnapshotId& newest) { newest_ = newest; }

  // Asks the caller to read this piece, so that it can be sent.
  void want(const ChunkWanted& wanted) { wanted_.push_back(wanted); }

  // --- Incoming pieces, from any leader ---

  // Takes a piece that arrived in `term`. Pieces are handed out one at a time, so that none is
  // written after one that failed. If the leader must send another one, returns how much is stored.
  std::optional<std::uint64_t> take(Term term, const SnapshotRequest& request);
  // The piece is stored; the next one begins at `next`. False: this snapshot is no longer wanted.
  bool on_stored(const SnapshotId& snapshot, std::uint64_t next);
  // Whether a piece of the snapshot that ends at `last` is being stored.
  bool is_storing(LogPosition last) const;
  // Of the pieces that wait.
  std::uint64_t memory() const;
  void drop(const SnapshotId& snapshot) {
    if (incoming_ && incoming_->snapshot == snapshot) incoming_.reset();
  }
  // Drops an incoming snapshot that covers nothing after `commit`.
  void drop_up_to(Index commit) {
    if (incoming_ && incoming_->snapshot.last.index <= commit) incoming_.reset();
  }

  // --- Output ---

  bool has_output() const { return !wanted_.empty() || !received_.empty(); }
  // A snapshot may end in the current term, so it must not become durable before that term.
  void collect(Ready& ready, bool is_term_durable) {
    ready.chunks_wanted.swap(wanted_);
    if (is_term_durable) ready.chunks_received.swap(received_);
  }

  // No transfer is in progress (see Raft::encode_state).
  bool is_idle() const { return !incoming_ && !has_output(); }

  void verify() const;

 private:
  struct Incoming {
    SnapshotId snapshot;
    Term term;                 // in which its last piece arrived
    std::uint64_t stored = 0;  // the bytes below are stored
    std::uint64_t taken = 0;   // those up to here are being stored, or wait
    std::vector<ChunkReceived> waiting = {};
    bool is_storing() const { return stored < taken; }
  };
  bool gives_way(const SnapshotId& offered, Term offered_in) const;

  SnapshotId newest_;
  std::optional<Incoming> incoming_;
  std::vector<ChunkWanted> wanted_;
  std::vector<ChunkReceived> received_;
};

}  // namespace vesper::raft
