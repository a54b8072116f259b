// Finds out whether a key or a value is UTF-8. The scan works in steps, so that a long value does
// not stall the event loop.
#pragma once

#include <cstddef>
#include <string_view>

#include "core/store/work.h"

namespace vesper::net::api {

// What one reply may scan or write in a round of the event loop. A unit is the cost of one byte of
// output, or of scanning one byte that is not ASCII.
inline constexpr std::uint64_t kStepWork = std::uint64_t{16} * 1024;

class Utf8Scan {
 public:
  // Goes on with the same bytes as before. True: the scan is complete.
  bool advance(std::string_view bytes, kv::Work& work);
  // Requires: the scan is complete.
  bool is_text() const { return !is_binary_; }
  std::size_t passed() const { return passed_; }

 private:
  std::size_t passed_ = 0;
  bool is_binary_ = false;
};

}  // namespace vesper::net::api
