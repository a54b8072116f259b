// How the process takes memory from the system, and gives it back. Builds with a sanitizer do not
// have this file. `ulimit -d` and `ulimit -v` count addresses, used or not, so it maps few of them.
#include "apps/vesperd/allocator.h"

#include <fcntl.h>
#include <jemalloc/jemalloc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>

// MALLOC_CONF in the environment overrides these.
const char* malloc_conf =
    // One thread allocates nearly everything.
    "narenas:1,oversize_threshold:0,"
    // Free pages return to the system within about two seconds, also in an idle node.
    "background_thread:true,dirty_decay_ms:2000,"
    // Small values may use the room of large ones that are gone.
    "lg_extent_max_active_fit:64";

namespace {

constexpr size_t kHeapStepBytes = size_t{16} << 20;
constexpr size_t kThreadStackBytes = size_t{1} << 20;

// If one of these fails, the default stays, which only maps more.
[[gnu::constructor]] void map_sparingly() {
  size_t step = kHeapStepBytes;
  mallctl("arena.0.retain_grow_limit", nullptr, nullptr, &step, sizeof step);

  pthread_attr_t threads;
  pthread_attr_init(&threads);
  pthread_attr_setstacksize(&threads, kThreadStackBytes);
  pthread_setattr_default_np(&threads);
  pthread_attr_destroy(&threads);
}

// Each gap splits a mapping, and Linux allows about 65,000 of those. It must not allocate.
bool has_few_mappings() {
  constexpr long kFew = 48'000;
  constexpr unsigned kCallsPerCount = 4096;
  static std::atomic<unsigned> calls;
  static std::atomic<bool> has_few;
  if (calls++ % kCallsPerCount != 0) return has_few;
  const int file = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
  if (file < 0) return has_few = false;
  std::array<char, 4096> text{};
  long lines = 0;
  for (ssize_t size = 0; (size = read(file, text.data(), text.size())) > 0;)
    lines += std::count(text.data(), text.data() + size, '\n');
  close(file);
  return has_few = lines < kFew;
}

// jemalloc keeps the addresses of free pages. When values get longer they fit into none of these
// gaps, which would then use up a ulimit.
[[gnu::constructor]] void unmap_gaps_under_ulimit() {
  rlimit data{};
  rlimit all{};
  if (getrlimit(RLIMIT_DATA, &data) != 0 || getrlimit(RLIMIT_AS, &all) != 0) return;
  static const rlim_t limit = std::min(data.rlim_cur, all.rlim_cur);
  extent_hooks_t* hooks = nullptr;
  size_t size = sizeof(void*);
  if (limit == RLIM_INFINITY || mallctl("arena.0.extent_hooks", &hooks, &size, nullptr, 0) != 0)
    return;
  static extent_hooks_t unmapping = *hooks;
  // True: it stays mapped. Small gaps must go too: between unmapped ones they could never merge.
  unmapping.dalloc = [](extent_hooks_t*, void* at, size_t bytes, bool, unsigned) {
    return (!has_few_mappings() && bytes < limit / 8192) || munmap(at, bytes) != 0;
  };
  hooks = &unmapping;
  mallctl("arena.0.extent_hooks", nullptr, nullptr, &hooks, size);
}

size_t statistic(const char* name) {
  size_t value = 0;
  size_t size = sizeof value;
  mallctl(name, &value, &size, nullptr, 0);
  return value;
}

}  // namespace

std::uint64_t vesper::heap_fragmentation() {
  std::uint64_t epoch = 1;  // writing it refreshes the statistics
  mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch);
  const size_t active = statistic("stats.active");
  return active - std::min(active, statistic("stats.allocated"));
}
