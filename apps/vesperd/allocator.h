// What a node asks its allocator.
#pragma once

#include <cstdint>

namespace vesper {

// The free bytes in pages that are in use. Its address is null in builds with a sanitizer.
[[gnu::weak]] std::uint64_t heap_fragmentation();

}  // namespace vesper
