// The work that Raft hands to its caller, as one value. The caller reuses one Ready for every call
// of Raft::collect. Its buffers keep their capacity, so a steady cluster allocates nothing here.
#pragma once

#include <optional>
#include <vector>

#include "core/raft/message.h"

namespace vesper::raft {

// The state that Raft must never lose (paper figure 2, "Persistent state").
struct HardState {
  Term term;
  std::optional<NodeId> vote;
  bool operator==(const HardState&) const = default;
};

struct GrantedRead {
  RequestId request;
  Index index;  // answer once the state machine has applied this index
};

// Leader: read this piece of the snapshot and pass it to Raft::chunk_read.
struct ChunkWanted {
  NodeId to;
  SnapshotId snapshot;
  std::uint64_t offset = 0;
  bool operator==(const ChunkWanted&) const = default;
};
// Follower: store this piece, then call Raft::chunk_stored. `offset` is where the previous piece
// ended; 0 starts the snapshot again.
struct ChunkReceived {
  SnapshotId snapshot;
  std::uint64_t offset = 0;
  SharedBytes bytes;
};

// The contract between Raft and its caller. `collect` checks Raft's half of it.
//
// write: if it is set, the caller writes to disk, in this order: hard_state; restart_after (the log
// is emptied and continues after it); truncate_from (the log loses its entries from there on);
// entries (appended to the log). Readys are written in their order. Once all is durable, the caller
// calls persisted(now, write). Several Readys may share one disk write; then only the last id needs
// to be reported. A failed write is final: the node stops.
//
// send_now: send at once, in parallel with the write: appends, heartbeats, pre-votes. Hard state is
// a barrier: while any hard state, of this Ready or an earlier one, is not persisted, send_now is
// empty. Otherwise a candidate could lead a term that it has not persisted, crash, lead the same
// term again, and break log matching.
//
// send_after_durable: send in order, once this Ready's write and all earlier ones are durable:
// votes, vote requests, replies that acknowledge entries.
//
// committed: entries to apply, in order, each exactly once. They may be applied before this node's
// own copy is durable, because a majority's copies are.
//
// chunks_wanted, chunks_received: a snapshot's pieces, on their way from the leader's disk to the
// follower's. Raft ignores an answer about a piece that is no longer wanted. Hard state is a
// barrier for chunks_received too: a node cannot start from a snapshot whose term its disk does not
// know.
//
// reads were confirmed after they arrived, by a round of heartbeats or a lease; lost_reads never
// will be.
struct Ready {
  WriteId write;  // 0: nothing to write
  std::optional<HardState> hard_state;
  std::optional<LogPosition> restart_after;
  std::optional<Index> truncate_from;
  std::vector<Entry> entries;
  std::vector<Message> send_now;
  std::vector<Message> send_after_durable;
  std::vector<Entry> committed;
  std::vector<ChunkWanted> chunks_wanted;
  std::vector<ChunkReceived> chunks_received;
  std::vector<GrantedRead> reads;
  std::vector<RequestId> lost_reads;

  void clear();
};

}  // namespace vesper::raft
