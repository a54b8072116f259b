// The bounds of a systematic exploration: how often each event may happen, and which
// simplifications are used. All of this folder reads them; vesper-sim explore sets them.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/base/limits.h"

namespace vesper::sim::explore {

inline constexpr std::uint32_t kNodesMax = 5;

enum class Order : std::uint8_t {
  // Any message in flight may arrive next. Then a lost message is one that never arrives, so every
  // loss is covered at no cost.
  kAny,
  // Each link delivers in order, as TCP does. A loss is a separate action.
  kLink,
};

enum class PreVotes : std::uint8_t {
  // Any node may start an election at any time, as if every pre-vote were granted. Raft's safety
  // does not depend on the pre-vote, so this covers every order of its messages, and more.
  kFree,
  // A node may start an election if a majority would grant its pre-vote at that moment.
  kAtOnce,
  // The pre-vote's messages are explored like all others.
  kMessages,
};

enum class Disks : std::uint8_t {
  // A write may complete before or after any other event of the node.
  kSlow,
  // A write completes before the node's next input, or the node crashes first.
  kPrompt,
};

// Deliberate faults of a node's disk. They show that the checks can fail.
struct Lies {
  bool forgets_vote = false;      // a restarted node has its term and log, but not its vote
  bool acknowledges_all = false;  // messages do not wait for the write that they depend on
  bool loses_synced = false;      // a crash also removes the last entry that was on the disk
};

struct Bounds {
  std::uint32_t nodes = 3;
  // Elections that start (with kMessages: pre-vote rounds). No term is higher than this.
  std::uint32_t terms = 2;
  std::uint32_t entries = 2;     // client proposals
  std::uint32_t crashes = 1;     // each with an immediate restart
  std::uint32_t losses = 1;      // only for kLink
  std::uint32_t duplicates = 0;  // messages that arrive and stay in flight
  std::uint32_t heartbeats = 0;  // rounds
  std::uint32_t step_downs = 0;  // leaders that no longer hear a majority
  Order order = Order::kLink;
  PreVotes pre_votes = PreVotes::kFree;
  Disks disks = Disks::kSlow;
  std::size_t append_entries_max = limits::kAppendEntries;
  // Reductions: each state that they skip is equivalent to a visited one (see state.h).
  bool symmetry = true;
  bool drops_dead = true;
  Lies lies;
};

}  // namespace vesper::sim::explore
