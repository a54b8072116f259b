// What a node counts only for monitoring. No decision and no recording depends on it.
#pragma once

#include <array>
#include <cstdint>

#include "core/node/api/ailment.h"
#include "core/node/api/overload.h"
#include "core/snapshot/cause.h"

namespace vesper::node {

struct WatchCounts {
  std::uint64_t streams = 0;
  std::uint64_t watchers = 0;
  std::uint64_t behind = 0;  // watchers that have changes to read
};

// Since the start, by reason.
struct ReasonCounts {
  std::array<std::uint64_t, kOverloads.size()> refusals{};
  std::array<std::uint64_t, kLeaderAilments> handovers{};  // that no operator asked for
  std::array<std::uint64_t, kSnapshotCauses.size()> snapshots{};
};

struct NodeCounts {
  WatchCounts watches;
  std::uint64_t failed_writes = 0;  // since the start
  std::uint64_t backlog = 0;        // writes that wait for room in the window
  std::uint64_t work = 0;           // all kv::Work of applying, reading and watching
};

}  // namespace vesper::node
