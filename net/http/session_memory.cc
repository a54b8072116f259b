#include "net/http/session_memory.h"

#include <algorithm>
#include <cstdlib>

#include "net/buffers.h"

namespace vesper::net {

namespace {

constexpr std::size_t kNotedBlocks = 64;
constexpr std::size_t kUsedBytes = 128;

}  // namespace

void* SessionMemory::allocate(std::size_t size, void* self) {
  return static_cast<SessionMemory*>(self)->note(std::malloc(size), size);
}

void* SessionMemory::allocate_zeros(std::size_t count, std::size_t size, void* self) {
  return static_cast<SessionMemory*>(self)->note(std::calloc(count, size), count * size);
}

void* SessionMemory::reallocate(void* block, std::size_t size, void* self) {
  static_cast<SessionMemory*>(self)->forget(block);
  return static_cast<SessionMemory*>(self)->note(std::realloc(block, size), size);
}

void SessionMemory::free(void* block, void* self) {
  static_cast<SessionMemory*>(self)->forget(block);
  std::free(block);
}

void* SessionMemory::note(void* block, std::size_t size) {
  if (is_learning() && block != nullptr && size > 0 && blocks_.size() < kNotedBlocks) {
    blocks_.push_back({static_cast<const char*>(block), size});
  }
  return block;
}

void SessionMemory::forget(const void* block) {
  if (is_learning()) std::erase_if(blocks_, [&](const Block& each) { return each.begin == block; });
}

// The first block is the session. The others are small, or are used only near their ends.
void SessionMemory::prefetch() const {
  for (const Block& block : blocks_) {
    const bool is_first = &block == &blocks_.front();
    net::prefetch(block.begin, is_first ? block.size : std::min(block.size, kUsedBytes));
    net::prefetch(block.begin + block.size - 1, 1);
  }
}

}  // namespace vesper::net
