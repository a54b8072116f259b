// The settings of jemalloc. Builds with a sanitizer do not have this file.
#include <jemalloc/jemalloc.h>

// Free memory stays with the process, for objects of any size: the next run needs it again.
const char* malloc_conf =
    "narenas:1,oversize_threshold:0,dirty_decay_ms:-1,lg_extent_max_active_fit:64";
