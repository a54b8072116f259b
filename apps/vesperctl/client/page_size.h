// The `limit` of each request of a paginated read. The sizes of the values are unknown, so the
// first page is short, and later pages grow or shrink towards a few megabytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace vesper::ctl {

class PageSize {
 public:
  // A page of `keys_max` keys is very long if short values are followed by long ones.
  explicit PageSize(std::int64_t keys_max = 2048) : keys_max_(keys_max) {}

  std::int64_t keys() const { return keys_; }
  // Call it after a page that had keys() keys.
  void adapt(std::size_t reply_bytes) {
    keys_ = std::clamp<std::int64_t>(reply_bytes < kBytes ? keys_ * 2 : keys_ / 2, 1, keys_max_);
  }

 private:
  static constexpr std::size_t kBytes = std::size_t{2} * 1024 * 1024;

  std::int64_t keys_max_;
  std::int64_t keys_ = 16;
};

}  // namespace vesper::ctl
