// How much a node may still do in this turn, counted in keys. Whatever can touch many keys takes a
// Work, stops when it is used up, and continues in a later turn.
#pragma once

#include <algorithm>
#include <cstdint>

namespace vesper::kv {

class Work {
 public:
  // Copying or comparing so many bytes counts as one key.
  static constexpr std::uint64_t kBytesOfKey = 1024;

  explicit Work(std::uint64_t keys) : left_(keys) {}
  static Work unlimited() { return Work(UINT64_MAX); }

  bool is_left() const { return left_ > 0; }
  std::uint64_t left() const { return left_; }
  void spend(std::uint64_t keys = 1) { left_ -= std::min(left_, keys); }
  void spend_bytes(std::uint64_t bytes) { spend(bytes / kBytesOfKey); }
  // For bytes of an operation that are decoded.
  void spend_decoding(std::uint64_t bytes) { spend(bytes / 128); }

 private:
  std::uint64_t left_;
};

}  // namespace vesper::kv
