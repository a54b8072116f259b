// Settings of the allocator. Builds with a sanitizer do not have this file.
#include <mimalloc.h>
#include <sys/mman.h>

#include <cerrno>

namespace {

// The history and the log grow with every write, and small pages cost a page fault for each 4 KiB.
// MIMALLOC_LARGE_OS_PAGES=0 in the environment switches this off.
[[gnu::constructor]] void ask_for_huge_pages() {
  mi_option_set_enabled_default(mi_option_large_os_pages, true);
}

}  // namespace

// With that option, mimalloc 2.0 first takes the huge pages that the administrator has reserved for
// other programs, and a container without a share of them gets SIGBUS. It asks for transparent ones
// only after that fails, and has no option for them alone. So this replaces its mmap.
void* map_without_reserved_pages(void* at, size_t bytes, int protection, int flags, int file,
                                 long offset) __asm__("mmap");
void* map_without_reserved_pages(void* at, size_t bytes, int protection, int flags, int file,
                                 long offset) {
  if ((flags & MAP_HUGETLB) == 0) return ::mmap64(at, bytes, protection, flags, file, offset);
  errno = ENOMEM;
  return MAP_FAILED;
}
