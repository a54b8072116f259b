// The share of successes, as the command prints it and as the picture shows it.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>

namespace vesper::sim {

// Such as "88.2%", or "-" if `whole` is 0.
inline std::string share_text(std::uint64_t part, std::uint64_t whole) {
  if (whole == 0) return "-";
  const std::uint64_t tenths = (1000 * part + whole / 2) / whole;
  return fmt::format("{}.{}%", tenths / 10, tenths % 10);
}

}  // namespace vesper::sim
