// The layout of the WAL's groups in formats 1 and 2. The WAL reads such groups, and writes none.
// The WAL only writes the mark of such a group again, if that group is the log's last and its mark
// is torn. The magic of a head or mark names its layout, so the layout can change between any two
// groups.
//
// All sizes are as in core/storage/wal.h, and three things differ:
//   - The mark has the plain CRC-32C of each sector, also of one with no or a single 1 bit.
//   - The head does not count the sectors of zeros: its sequence has all 64 bits.
//   - The body is never masked: the head's segment number has all 64 bits.
// So if a single sector of the last group is all zeros, and may have had only one 1 bit, recovery
// cannot tell a torn write from a flipped bit, and reports damage.
#pragma once

#include <cstdint>

#include "core/base/bytes.h"

namespace vesper::migration {

inline constexpr std::uint32_t kOldGroupMagic = 0x50524756;  // "VGRP"
inline constexpr std::uint32_t kOldMarkMagic = 0x4b524d56;   // "VMRK"

// What an old mark stores about one sector of its group.
std::uint32_t old_sector_sum(ByteView sector);

// Whether `sum` is the old_sector_sum of a sector with a single 1 bit. One in a million other
// sectors has such a sum by chance.
bool is_old_sum_of_one_bit(std::uint32_t sum, std::size_t sector_bytes);

}  // namespace vesper::migration
