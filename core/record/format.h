// A recording contains all inputs of one run of a node, and hashes of its outputs, so that the same
// core can repeat the run (sim/replay). Recorder writes it, RecordingReader reads it. The format
// (all integers little-endian; a "number" is a varint):
//
//   file   8 bytes "VSPRECRD", u32 format version, u32 CRC-32C of the 12 bytes before; blocks
//   block  u32 length of its records, top bit: a turn ends with it; u32 CRC-32C of its records
//          u32 the block's number, from 0; u32 CRC-32C of the 12 bytes before
//          its records; zeros up to a multiple of 8
//   record u8 kind, then the fields of that kind (RecordKind)
//
// A block's first eight bytes are zero until it is complete. So if the process is killed at any
// moment, the file is valid up to its last complete block. A turn counts when its last block is
// complete. After the last block there are only zeros, or nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace vesper::node {

inline constexpr std::uint32_t kRecordingVersion = 9;
inline constexpr std::string_view kRecordingMagic = "VSPRECRD";
inline constexpr std::size_t kRecordingHeaderBytes = 16;
inline constexpr std::size_t kBlockHeaderBytes = 16;
inline constexpr std::uint32_t kBlockEndsTurn = std::uint32_t{1} << 31;
// A block ends with its turn, or with the record that reaches this size.
inline constexpr std::size_t kRecordingBlockBytes = 1024 * 1024;
// Limit of one record. If a record is longer, recording stops.
inline constexpr std::size_t kRecordingRecordBytes = 4 * 1024 * 1024;
// The bytes of a file that was read are split into records of at most this size.
inline constexpr std::size_t kRecordingPartBytes = 256 * 1024;

enum class RecordKind : std::uint8_t {
  kNone = 0,      // not a record: the end
  kBegin = 1,     // bytes program, bytes sources, u64 seed, bytes NodeConfig
  kFrame = 2,     // bytes
  kRequest = 3,   // number id, bytes Request
  kDiskDone = 4,  // number lane, number ticket, status, for each read: sparse bytes, or kVolume
  kClock = 5,     // number: nanoseconds since the last reading
  kListed = 6,    // status, number count, each: bytes name, number size
  kFile = 7,      // status, number size; kPart records follow
  kPart = 8,      // sparse bytes
  kOpened = 9,    // status
  kTurn = 10,     // run_turn is called
  kSent = 11,     // u64 hash of a frame and its receiver; the next four: also a u64 hash
  kSubmitted = 12,
  kAnswered = 13,
  kMet = 14,
  kTold = 15,
  kTurnEnd = 16,   // number mask, for each field of Seen that changed: number, zigzag of the change
  kEnd = 17,       // the run ended by itself or on request
  kPressure = 18,  // a number for each field of MemoryPressure
  kVolume = 19,    // a number for each field of Volume
  kDials = 20,     // number count, each: number node id, bytes address
};
// A readable name: "a request", "a reading of the clock".
const char* record_name(RecordKind kind);

// Sparse bytes: number size; then, until they are complete, number count, that many bytes, number
// of zero bytes. So long runs of zeros, as in an unused log segment, take almost no space.
void put_sparse(ByteView bytes, ByteWriter& out);
// False: `in` does not contain sparse bytes of exactly this size.
bool load_sparse(ByteReader& in, std::span<std::byte> to);

}  // namespace vesper::node
