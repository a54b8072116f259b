#include "core/base/bytes.h"

#include <cstdlib>
#include <new>

namespace vesper {

// calloc, because it can return zero pages that the system allocates on first use.
SharedBytes::Buffer* SharedBytes::allocate(std::size_t size, bool with_zeros) {
  const std::size_t bytes = sizeof(Buffer) + size;
  void* const room = with_zeros ? std::calloc(1, bytes) : std::malloc(bytes);
  if (room == nullptr) throw std::bad_alloc();
  return ::new (room) Buffer;
}

void SharedBytes::free(Buffer* buffer) {
  std::free(buffer);
}

SharedBytes SharedBytes::copy_of(ByteView bytes) {
  return make(bytes.size(), [bytes](std::span<std::byte> to) {
    if (!bytes.empty()) std::memcpy(to.data(), bytes.data(), bytes.size());
  });
}

}  // namespace vesper
