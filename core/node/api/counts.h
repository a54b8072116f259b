// Counters that a node keeps only for monitoring. No decision and no recording depends on them.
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

// Totals since the node started. Each array has one element for each reason.
struct ReasonCounts {
  std::array<std::uint64_t, kOverloads.size()> refusals{};
  std::array<std::uint64_t, kLeaderAilments> handovers{};  // only the automatic ones
  std::array<std::uint64_t, kSnapshotCauses.size()> snapshots{};
};

struct NodeCounts {
  WatchCounts watches;
  std::uint64_t failed_writes = 0;  // since the node started
  std::uint64_t backlog = 0;        // writes that wait for room in the WriteWindow
  std::uint64_t work = 0;           // all kv::Work of applying, reading and watching
};

}  // namespace vesper::node
