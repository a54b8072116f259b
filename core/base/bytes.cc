#include "core/base/bytes.h"

#include <algorithm>
#include <cstdlib>
#include <new>

namespace vesper {

SharedBytes::Buffer* SharedBytes::allocate(std::size_t size) {
  void* const room = std::malloc(sizeof(Buffer) + size);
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

void ByteWriter::bytes(ByteView view) {
  // If insert() has to grow the vector, the library of GCC 16 moves the old bytes one at a time.
  if (view.size() > out_.capacity() - out_.size())
    out_.reserve(out_.size() + std::max(out_.size(), view.size()));
  out_.insert(out_.end(), view.begin(), view.end());
}

}  // namespace vesper
