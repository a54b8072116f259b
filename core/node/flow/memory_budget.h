// Keeps the store within the memory of every voter, the quota and the disks. Members tell each
// other their limits. The leader compacts the history to fit the smallest limit, and writes the
// resulting limits of the store into each call that it appends to the Raft log. So a node's own
// memory affects when the node accepts or applies a write, but never the result of applying the
// write. StoreDriver owns this class.
#pragma once

#include <functional>

#include "core/base/memory_plan.h"
#include "core/node/api/memory_use.h"
#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/node/flow/peer_limits.h"
#include "core/raft/config.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class MemoryBudget {
 public:
  struct Inputs {
    const StoreOptions& options;
    const raft::Raft& raft;
    const kv::StateMachine& machine;
    std::function<std::uint64_t()> excess_of_backups;  // Backups::excess_memory
    FrameSink& peers;
  };
  explicit MemoryBudget(const Inputs& inputs) : in_(inputs) {}

  void on_limit(NodeId from, MemoryLimit limit) { limits_.on_limit(from, limit); }
  void on_pressure(MemoryPressure pressure) { pressure_ = pressure; }
  void on_disk_room(SizeLimit room) { disk_ = room; }
  // Needs no timer, because heartbeats cause enough turns.
  void run_turn(Instant now);

  std::uint64_t keys_max() const;
  std::uint64_t history_max() const;
  // Returns the call with the store's current limits filled in, ready for the Raft log.
  kv::CallCommand with_limits(kv::CallCommand call) const;

  // Whether the store exceeds its share of memory, and has history that can still be freed. While
  // this is true, a leader accepts no puts.
  bool is_tight() const;
  // Whether `bytes` are more than the smallest voter has for one kind of buffer.
  bool exceeds_buffers(std::uint64_t bytes) const;
  // Whether applying this command must wait. A command with a put waits while two conditions hold:
  // the store exceeds its share of memory by more than the margin for writes in flight, and a
  // snapshot or a reader keeps compacted history alive.
  bool must_pause(ByteView command) const;
  // Call it in each turn, after the store has freed history.
  void note_shortage(Instant now, Index applied);
  Shortage shortage() const { return shortage_; }
  // The revision up to which the store may free history. `kept` is the oldest revision that a
  // reader needs.
  kv::Revision freeing_limit(kv::Revision kept) const;

  // The limits, and the memory that the store uses.
  MemoryUse use() const;
  void verify() const;

 private:
  const kv::Table& table() const { return in_.machine.store().keys(); }
  std::uint64_t usable() const;
  std::uint64_t cluster_limit() const;
  std::uint64_t keys_within(std::uint64_t size) const;
  std::uint64_t history_within(std::uint64_t size) const;
  std::uint64_t unfreed() const;
  std::uint64_t excess() const;

  const Inputs in_;
  const std::uint64_t quota_ = in_.options.quota == 0 ? SizeLimit::kNone : in_.options.quota;
  SizeLimit disk_;
  MemoryPressure pressure_;
  Shortage shortage_ = Shortage::kNone;
  Instant short_since_;
  PeerLimits<MemoryLimit> limits_{in_.raft, in_.peers};
};

}  // namespace vesper::node
