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
  std::vector<std::string> examples;  // all are accepted
};

Target http_target();
Target http2_target();
Target websocket_target();
Target grpc_target();
Target messages_target();
Target configuration_target();
Target database_target();

// Unlike VESPER_CHECK, it lets a property test shrink the input.
inline void require(bool holds, const char* property) {
  if (!holds) throw std::logic_error(std::string("check failed: ") + property);
}

// Removes the first byte; 0 if there is none.
inline std::size_t take_byte(std::string_view& bytes) {
  if (bytes.empty()) return 0;
  const auto first = static_cast<unsigned char>(bytes.front());
  bytes.remove_prefix(1);
  return first;
}

// Removes a big-endian number.
inline std::size_t take_length(std::string_view& bytes, int digits) {
  std::size_t length = 0;
  for (int i = 0; i < digits; ++i) length = length * 256 + take_byte(bytes);
  return length;
}

// Removes so many bytes, or all.
inline std::string_view take_bytes(std::string_view& bytes, std::size_t count) {
  const std::string_view taken = bytes.substr(0, count);
  bytes.remove_prefix(taken.size());
  return taken;
}

// Removes the bytes up to `end`, or all. The result is without `end`.
inline std::string_view take_until(std::string_view& bytes, std::string_view end) {
  const std::string_view taken = take_bytes(bytes, bytes.find(end));
  take_bytes(bytes, end.size());
  return taken;
}

}  // namespace vesper::fuzz
