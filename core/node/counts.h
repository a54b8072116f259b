// What a node counts only for monitoring. No decision and no recording depends on it.
#pragma once

#include <cstdint>

namespace vesper::node {

struct WatchCounts {
  std::uint64_t streams = 0;
  std::uint64_t watchers = 0;
  std::uint64_t behind = 0;  // watchers that have changes to read
};

struct NodeCounts {
  WatchCounts watches;
  std::uint64_t failed_writes = 0;  // since the start
  std::uint64_t overloaded = 0;     // such answers, since the start
  std::uint64_t backlog = 0;        // writes that wait for room in the window
  std::uint64_t work = 0;           // all kv::Work of applying, reading and watching
};

}  // namespace vesper::node
