// The fuzz targets: each checks what must hold for a parser of network input or configuration,
// whatever bytes the parser gets. Both libFuzzer (parsers.cc) and the property tests
// (targets_test.cc) derive their inputs from Target::examples.
#pragma once

#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::fuzz {

struct Target {
  // Returns whether the parser has accepted anything. Throws if a property does not hold.
  bool (*check)(std::string_view bytes);
  std::vector<std::string> examples;  // `check` must return true for each
};

Target http_target();
Target http2_target();
Target websocket_target();
Target grpc_target();
Target messages_target();
Target rest_target();
Target configuration_target();
Target database_target();

// Throws instead of aborting as VESPER_CHECK does, so that a property test can shrink the input.
inline void require(bool holds, const char* property) {
  if (!holds) throw std::logic_error(std::string("check failed: ") + property);
}

// Removes and returns the first byte. Returns 0 if `bytes` is empty.
inline std::size_t take_byte(std::string_view& bytes) {
  if (bytes.empty()) return 0;
  const auto first = static_cast<unsigned char>(bytes.front());
  bytes.remove_prefix(1);
  return first;
}

// Removes and returns a big-endian number that is `digits` bytes long.
inline std::size_t take_length(std::string_view& bytes, int digits) {
  std::size_t length = 0;
  for (int i = 0; i < digits; ++i) length = length * 256 + take_byte(bytes);
  return length;
}

// Removes and returns the first `count` bytes, or all bytes if there are fewer.
inline std::string_view take_bytes(std::string_view& bytes, std::size_t count) {
  const std::string_view taken = bytes.substr(0, count);
  bytes.remove_prefix(taken.size());
  return taken;
}

// Removes and returns the bytes before the first `end`, or all bytes if there is no `end`. Also
// removes that `end`.
inline std::string_view take_until(std::string_view& bytes, std::string_view end) {
  const std::string_view taken = take_bytes(bytes, bytes.find(end));
  take_bytes(bytes, end.size());
  return taken;
}

}  // namespace vesper::fuzz
