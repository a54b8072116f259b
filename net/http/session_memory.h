// Allocates the memory of one nghttp2 session, and remembers where its lasting blocks are. With
// hundreds of connections, these have left the processor's cache when the next call comes. nghttp2
// would load them one after the other; `prefetch` loads them together. GrpcSession owns it.
#pragma once

#include <cstddef>
#include <vector>

namespace vesper::net {

class SessionMemory {
 public:
  // For nghttp2_mem. `self` is the SessionMemory.
  static void* allocate(std::size_t size, void* self);
  static void* allocate_zeros(std::size_t count, std::size_t size, void* self);
  static void* reallocate(void* block, std::size_t size, void* self);
  static void free(void* block, void* self);

  // A call begins. What outlasts the first ones stays: the session, its tables and its buffers.
  void on_call() { calls_ += is_learning() ? 1 : 0; }
  // Only a hint, so a block that was freed later does no harm.
  void prefetch() const;

 private:
  struct Block {
    const char* begin;
    std::size_t size;
  };
  bool is_learning() const { return calls_ < 3; }
  void* note(void* block, std::size_t size);
  void forget(const void* block);

  std::vector<Block> blocks_;
  int calls_ = 0;
};

}  // namespace vesper::net
