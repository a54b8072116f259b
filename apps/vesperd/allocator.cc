// How the process takes memory from the system, and gives it back. Builds with a sanitizer do not
// have this file. `ulimit -d` and `ulimit -v` count addresses, used or not, so it maps few of them.
//
// It sets no extent hooks. With any of its own, jemalloc 5.3 may allocate while it holds its lock,
// and so deadlocks a thread that frees before it has allocated.
#include "apps/vesperd/allocator.h"

#include <jemalloc/jemalloc.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <bit>

// MALLOC_CONF in the environment overrides these.
const char* malloc_conf =
    // One thread allocates nearly everything.
    "narenas:1,oversize_threshold:0,"
    // Free pages return to the system within about two seconds.
    "dirty_decay_ms:2000,"
    // Small values may use the room of large ones that are gone.
    "lg_extent_max_active_fit:64";

namespace {

constexpr size_t kHeapStepBytes = size_t{16} << 20;
constexpr size_t kThreadStackBytes = size_t{1} << 20;

// If one of these fails, the default stays, which only takes more memory.
[[gnu::constructor]] void map_sparingly() {
  size_t step = kHeapStepBytes;
  mallctl("arena.0.retain_grow_limit", nullptr, nullptr, &step, sizeof step);

  pthread_attr_t threads;
  pthread_attr_init(&threads);
  pthread_attr_setstacksize(&threads, kThreadStackBytes);
  pthread_setattr_default_np(&threads);
  pthread_attr_destroy(&threads);

  // It returns free pages in an idle node. From malloc_conf it would get a stack of 8 MiB.
  bool is_on = true;
  mallctl("background_thread", nullptr, nullptr, &is_on, sizeof is_on);
}

vesper::AddressMargin address_margin;

size_t statistic(const char* name) {
  size_t value = 0;
  size_t size = sizeof value;
  mallctl(name, &value, &size, nullptr, 0);
  return value;
}

// jemalloc counts its free extents for each size class, from one page up.
size_t bytes_of_extents_below(size_t length, const char* statistic_of_class) {
  std::array<size_t, 6> name{};
  size_t parts = name.size();
  if (mallctlnametomib(statistic_of_class, name.data(), &parts) != 0) return 0;
  const size_t page = statistic("arenas.page");
  size_t sum = 0;
  size_t& size_class = name[4];
  // Four classes for each doubling.
  for (size_t pages = 1; pages * page < length;
       pages += std::bit_floor(std::max(pages / 4, size_t{1}))) {
    size_t bytes = 0;
    size_t size = sizeof bytes;
    mallctlbymib(name.data(), parts, &bytes, &size, nullptr, 0);
    sum += bytes;
    ++size_class;
  }
  return sum;
}

// When values get longer they fit into none of these gaps, which would then use up a ulimit.
size_t gaps_beyond_margin() {
  constexpr size_t kShortestUsable = size_t{2} << 20;
  const size_t usable = std::max<size_t>(kShortestUsable, address_margin.request_bytes);
  const size_t gaps = bytes_of_extents_below(usable, "stats.arenas.0.extents.0.dirty_bytes") +
                      bytes_of_extents_below(usable, "stats.arenas.0.extents.0.retained_bytes");
  return gaps - std::min<std::uint64_t>(gaps, address_margin.spare_bytes);
}

}  // namespace

void vesper::set_address_margin(AddressMargin margin) {
  address_margin = margin;
}

std::uint64_t vesper::heap_fragmentation() {
  std::uint64_t epoch = 1;  // writing it refreshes the statistics
  mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch);
  const size_t active = statistic("stats.active");
  return active - std::min(active, statistic("stats.allocated")) + gaps_beyond_margin();
}
