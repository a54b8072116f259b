#include "net/api/rest/utf8_scan.h"

#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/text.h"
#include "net/json/json.h"

namespace vesper::net::api {

namespace {

bool is_ascii(ByteView bytes) {
  std::uint64_t bits = 0;
  for (; bytes.size() >= sizeof bits; bytes = bytes.subspan(sizeof bits))
    bits |= load_little<std::uint64_t>(bytes.data());
  for (const std::byte each : bytes) bits |= std::to_integer<std::uint64_t>(each);
  return (bits & 0x8080'8080'8080'8080) == 0;
}

}  // namespace

bool Utf8Scan::advance(std::string_view bytes, kv::Work& work) {
  constexpr std::size_t kSliceBytes = 1024;
  constexpr std::size_t kAsciiBytesOfUnit = 16;
  while (passed_ < bytes.size() && !is_binary_) {
    if (!work.is_left()) return false;
    const std::string_view rest = bytes.substr(passed_);
    const std::string_view slice = rest.substr(0, start_of_character(rest, kSliceBytes));
    passed_ += slice.size();
    if (is_ascii(as_bytes(slice))) {
      work.spend(slice.size() / kAsciiBytesOfUnit);
    } else {
      is_binary_ = !is_utf8(slice);
      work.spend(slice.size());
    }
  }
  return true;
}

}  // namespace vesper::net::api
