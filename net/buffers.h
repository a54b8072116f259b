// Buffers that are used again and again.
#pragma once

#include <cstddef>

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

}  // namespace vesper::net
