// ISA-L does not exist for WebAssembly. This is the only function of it that the core calls.
#pragma once

#include <array>
#include <cstdint>

inline std::uint32_t crc32_iscsi(const unsigned char* bytes, int count, std::uint32_t sum) {
  static constexpr auto kTable = [] {
    constexpr std::uint32_t kCastagnoli = 0x82f6'3b78;
    std::array<std::uint32_t, 256> table{};
    for (std::uint32_t byte = 0; byte < table.size(); ++byte) {
      std::uint32_t rest = byte;
      for (int bit = 0; bit < 8; ++bit) rest = rest >> 1 ^ (rest & 1) * kCastagnoli;
      table[byte] = rest;
    }
    return table;
  }();
  for (int i = 0; i < count; ++i) sum = sum >> 8 ^ kTable[(sum ^ bytes[i]) & 0xff];
  return sum;
}
