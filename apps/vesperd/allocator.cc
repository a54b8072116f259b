// Settings of the allocator. Builds with a sanitizer do not have this file.
#include <mimalloc.h>

namespace {

// The history and the log grow with every write, and small pages cost a page fault for each 4 KiB.
// MIMALLOC_LARGE_OS_PAGES=0 in the environment switches this off.
[[gnu::constructor]] void ask_for_huge_pages() {
  mi_option_set_enabled_default(mi_option_large_os_pages, true);
}

}  // namespace
