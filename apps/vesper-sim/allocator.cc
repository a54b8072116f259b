// Configures jemalloc for vesper-sim. Builds with a sanitizer do not compile this file.
#include <jemalloc/jemalloc.h>

// Never return freed memory to the system, even for large objects, because the next simulated run
// needs that memory again.
const char* malloc_conf =
    "narenas:1,oversize_threshold:0,dirty_decay_ms:-1,lg_extent_max_active_fit:64";
