// The states that a node only passes through. Most bugs need a fault during one of them, so steps
// can aim at them with the selector `in[...]`, and a hunt counts the pairs of state and fault.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/types.h"

namespace vesper::sim {

class World;

enum class Transient : std::uint8_t {
  kBootstrap,
  kRestart,   // its store is not yet as new as before
  kElection,  // it is a candidate
  kTakeover,  // it leads, and has committed nothing in its term
  kHandover,
  kCatchUp,
  kSnapshot,  // it writes its own
  kInstall,   // it receives its leader's
  kMemberChange,
  kRepair,  // its log is in doubt
  kFullDisk,
  kSweep,    // it applies a large delete in slices
  kRestore,  // it has no leader after a disaster
};

inline constexpr std::string_view kTransientNames[] = {
    "bootstrap", "restart",       "election", "takeover",  "handover", "catch-up", "snapshot",
    "install",   "member-change", "repair",   "full-disk", "sweep",    "restore"};

bool is_in(const World& world, NodeId node, Transient state);

}  // namespace vesper::sim
