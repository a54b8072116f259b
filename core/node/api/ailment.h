// Lists the ways in which a node can be sick: still running, but unable to do its share of the
// work.
#pragma once

#include <array>
#include <cstdint>

#include "core/base/reason.h"

namespace vesper::node {

enum class Ailment : std::uint8_t {
  kDiskFull,
  kDiskHangs,
  kSlow,        // a leader's commits take long, whatever the cause
  kCutOff,      // a leader does not reach several voters that another voter reaches
  kBehind,      // a follower does not get or apply what the others have committed
  kSlowUplink,  // a follower's writes do not reach its leader
};

inline constexpr auto kAilments = std::to_array<Reason>({
    {"disk_full", "this node's disk is full"},
    {"disk_hangs", "this node's disk hangs"},
    {"slow", "this node commits far more slowly than others could: check its link, CPU and disk"},
    {"cut_off", "this node is cut off from several members that others reach"},
    {"behind", "this node is behind the others"},
    {"slow_uplink", "this node's writes do not reach the leader in time"},
});
// The first kLeaderAilments values of Ailment can apply to a leader. The rest apply only to
// followers.
inline constexpr std::size_t kLeaderAilments = 4;

constexpr const char* describe(Ailment ailment) {
  return kAilments.at(static_cast<std::size_t>(ailment)).text;
}

}  // namespace vesper::node
