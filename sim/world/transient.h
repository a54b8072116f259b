// The transient states of a node, such as an election. Most bugs need a fault during such a state.
// So a scenario's steps can select a node by its state with `in[...]`, and a hunt counts which
// faults have hit which states.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/types.h"

namespace vesper::sim {

class World;

enum class Transient : std::uint8_t {
  kBootstrap,
  kRestart,   // the node has restarted, and knows no leader or has a stale store
  kElection,  // the node is a candidate
  kTakeover,  // the node leads, but has committed nothing in its term
  kHandover,
  kCatchUp,
  kSnapshot,  // the node is writing a snapshot
  kInstall,   // the node is receiving the leader's snapshot
  kMemberChange,
  kRepair,  // the node is in doubt, because its disk has lost entries
  kFullDisk,
  kSweep,    // the node is applying a large delete in slices
  kRestore,  // the node has no leader after a restore or a forced new cluster
};

inline constexpr std::string_view kTransientNames[] = {
    "bootstrap", "restart",       "election", "takeover",  "handover", "catch-up", "snapshot",
    "install",   "member-change", "repair",   "full-disk", "sweep",    "restore"};

bool is_in(const World& world, NodeId node, Transient state);

}  // namespace vesper::sim
