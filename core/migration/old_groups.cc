#include "core/migration/old_groups.h"

#include <vector>

#include "core/base/hash.h"

namespace vesper::migration {

std::uint32_t old_sector_sum(ByteView sector) {
  return crc32c(sector);
}

bool is_old_sum_of_one_bit(std::uint32_t sum, std::size_t sector_bytes) {
  std::vector<std::byte> sector(sector_bytes);
  for (std::byte& byte : sector) {
    for (unsigned bit = 0; bit < 8; ++bit) {
      byte = std::byte{1} << bit;
      if (old_sector_sum(sector) == sum) return true;
    }
    byte = std::byte{0};
  }
  return false;
}

}  // namespace vesper::migration
