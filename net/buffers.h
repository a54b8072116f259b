// Buffers that are used again and again.
#pragma once

#include <cstddef>
#include <cstdint>

namespace vesper::net {

// Empties a buffer, and frees its memory if that is more than `kept` bytes.
template <class Buffer>
void empty(Buffer& buffer, std::size_t kept) {
  if (buffer.capacity() > kept) {
    Buffer().swap(buffer);  // an assignment would keep the memory
  } else {
    buffer.clear();
  }
}

// These bytes will be read soon. Only a hint to the processor: any address is allowed.
inline void prefetch(const void* begin, std::size_t size) {
  constexpr std::size_t kCacheLineBytes = 64;
  const auto first = reinterpret_cast<std::uintptr_t>(begin);
  for (auto at = first - first % kCacheLineBytes; at < first + size; at += kCacheLineBytes) {
    __builtin_prefetch(reinterpret_cast<const void*>(at));
    asm volatile("");  // or g++ removes the calls of a function that only prefetches
  }
}

}  // namespace vesper::net
