// Measures the fragmentation of the heap (jemalloc), which counts towards a node's use of memory.
#pragma once

#include <cstdint>

namespace vesper {

// `ulimit -d` and `ulimit -v` limit address space, and the allocator keeps free pages mapped. The
// margin says how much address space such pages may take before they count as fragmentation.
struct AddressMargin {
  std::uint64_t spare_bytes = UINT64_MAX;  // how far the ulimit exceeds the node's memory limit
  std::uint64_t request_bytes = 0;         // the size of the longest request
};

// In builds with a sanitizer, the two functions below are not linked, and their addresses are null.

// Call set_address_margin() before other threads start.
[[gnu::weak]] void set_address_margin(AddressMargin margin);
// Returns the free bytes inside partly used pages, plus the amount by which the unusable address
// space exceeds AddressMargin::spare_bytes. A range of free pages is unusable if the longest
// request does not fit into it.
[[gnu::weak]] std::uint64_t heap_fragmentation();

}  // namespace vesper
