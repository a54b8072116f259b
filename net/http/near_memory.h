// Memory for one session of nghttp2. What it allocates first, it needs for every request: its own
// state, and the tables of header compression. With hundreds of connections all that has left the
// processor's cache by the next request, and nghttp2 would wait for one pointer after another. Here
// it lies together, so that it can be fetched at once. GrpcSession owns it.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <functional>

namespace vesper::net {

class NearMemory {
 public:
  // As malloc, free and realloc. Room in the block is used only once.
  void* allocate(std::size_t size) {
    if (size >= kLargeBytes || used_ + size >= block_.size()) return std::malloc(size);
    void* const given = &block_[used_];
    used_ += (size + kAlignment - 1) / kAlignment * kAlignment;
    return given;
  }
  void free(void* given) {
    if (!holds(given)) std::free(given);
  }
  void* resize(void* given, std::size_t size) {
    if (!holds(given)) return std::realloc(given, size);
    const auto at = static_cast<std::size_t>(static_cast<std::byte*>(given) - block_.data());
    void* const moved = std::malloc(size);
    return moved == nullptr ? nullptr : std::memcpy(moved, given, std::min(size, used_ - at));
  }

  // Does not wait.
  void prefetch() const {
    for (std::size_t at = 0; at < used_; at += kCacheLineBytes) __builtin_prefetch(&block_[at]);
  }

 private:
  static constexpr std::size_t kAlignment = alignof(std::max_align_t);
  static constexpr std::size_t kCacheLineBytes = 64;
  // Buffers, of which a request needs only a small part.
  static constexpr std::size_t kLargeBytes = 4096;

  bool holds(const void* given) const {
    return !std::less<const void*>()(given, block_.data()) &&
           std::less<const void*>()(given, block_.data() + block_.size());
  }

  std::size_t used_ = 0;
  alignas(kAlignment) std::array<std::byte, 7 * 1024> block_;
};

}  // namespace vesper::net
