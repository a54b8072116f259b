// Encodes and decodes the parts of the write-ahead log: segment headers, groups, marks, closings
// and records. Pure functions, for this folder, tests and tools; wal.h describes the format.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/raft/ready.h"
#include "core/storage/identity.h"

namespace vesper::storage::format {

// The highest version in a header.
inline constexpr std::uint32_t kVersion = kNewestVersion.value();
inline constexpr std::uint64_t kFirstSegment = 1;
// Two header sectors come before the groups, one closing sector after them.
inline constexpr std::uint64_t kGroupsBegin = 2 * kSectorBytes;
inline constexpr std::uint64_t kClosingBytes = kSectorBytes;
inline constexpr std::size_t kHeadBytes = 32;
inline constexpr std::size_t kMarkFixedBytes = 64;
// Fills a group's last sector.
inline constexpr std::byte kPadding{0xff};

constexpr std::uint64_t round_to_sectors(std::uint64_t bytes) {
  return (bytes + kSectorBytes - 1) / kSectorBytes * kSectorBytes;
}
// The end of the space for groups.
constexpr std::uint64_t groups_end(std::uint64_t segment_bytes) {
  return segment_bytes - kClosingBytes;
}
constexpr std::uint64_t mark_bytes(std::uint64_t group_bytes) {
  return round_to_sectors(kMarkFixedBytes + group_bytes / kSectorBytes * sizeof(std::uint32_t));
}
// The size on disk of a group with this body, with its mark.
constexpr std::uint64_t framed_bytes(std::uint64_t body_bytes) {
  const std::uint64_t group = round_to_sectors(kHeadBytes + body_bytes);
  return group + mark_bytes(group);
}

std::string segment_name(std::uint64_t segment);
// nullopt if this is not the name of a segment.
std::optional<std::uint64_t> segment_of(const std::string& name);
// Whether this is a segment whose creation was interrupted.
bool is_temporary(const std::string& name);

struct SegmentHeader {
  std::uint64_t segment = 0;
  std::uint64_t segment_bytes = 0;
  NodeId node;
  ClusterId cluster;
  Incarnation incarnation;
  // Of the directory when the segment was created. Each group names its own layout.
  ClusterVersion format = kNewestVersion;
  bool operator==(const SegmentHeader&) const = default;
};
// Both copies. Their checksums do not start from the incarnation, because readers learn it here.
std::vector<std::byte> encode_header(const SegmentHeader& header);
// One copy. Errors: kInvalid (does not verify), kMismatch (another format version).
Result<SegmentHeader> decode_header(ByteView sector);

// Adds the operations that create an empty segment durably and atomically.
void add_create_segment(const Identity& identity, std::uint64_t segment,
                        std::uint64_t segment_bytes, std::vector<DiskOp>& ops,
                        bool is_written = true);

// Each group, mark and closing contains its place, so that old bytes are not accepted.
struct Place {
  std::uint64_t segment = 0;
  std::uint64_t sequence = 0;
  bool operator==(const Place&) const = default;
};

struct GroupHead {
  Place place;
  std::uint32_t body_bytes = 0;
  std::uint32_t body_sum = 0;
  // The layout is that of core/migration/old_groups.h. The next two are then 0.
  bool is_old = false;
  std::uint16_t zero_sectors = 0;
  std::uint16_t mask = 0;
};
// Overwrites the first kHeadBytes of `group`; the body follows them. Masks the body if necessary.
void write_head(const Place& place, Incarnation incarnation, std::vector<std::byte>& group);
// nullopt if the head's own checksum fails. Requires: at least kHeadBytes.
std::optional<GroupHead> decode_head(ByteView at, Incarnation incarnation);
std::uint32_t body_sum(ByteView body, Incarnation incarnation);
// Whether these bytes from the disk are the body that was written with this head.
bool is_body_of(const GroupHead& head, ByteView body, Incarnation incarnation);
// The records in a body from the disk. The result views `body`, or `buffer` if there is a mask.
ByteView unmask(const GroupHead& head, ByteView body, std::vector<std::byte>& buffer);

struct Mark {
  Place place;
  std::uint64_t group_offset = 0;
  std::uint32_t group_bytes = 0;  // head, body and padding
  raft::HardState hard_state;
  std::vector<std::uint32_t> sector_sums;
  bool is_old = false;  // as in GroupHead
};
// What a mark stores about one sector of its group.
std::uint32_t sector_sum(const Mark& mark, ByteView sector);
// Appends the mark of `group` to it, with the place, offset, hard state and layout of `mark`.
// Requires: `group` consists of whole sectors.
void append_mark(const Mark& mark, Incarnation incarnation, std::vector<std::byte>& group);
// nullopt if no valid mark begins here.
std::optional<Mark> decode_mark(ByteView at, Incarnation incarnation);
// Whether this sector of a group may have contained only a single 1 bit, according to its mark.
bool may_hold_one_bit(const Mark& mark, std::size_t sector, std::uint32_t body_bytes);
// Sets the bit again in each sector of zeros for which the mark names a single 1 bit. Requires:
// the mark is not old, and `group` has at least mark.group_bytes.
void restore_bits(const Mark& mark, std::span<std::byte> group);

struct Group {
  GroupHead head;
  ByteView body;
  SharedBytes restored;  // group and mark, if bits were restored; `body` then views these
};
// The group that begins here, if it verifies and `at` reaches to the end of its mark.
std::optional<Group> decode_group(ByteView at, Incarnation incarnation);

// The last sector of a segment after which the log continues in the next one. `place.sequence` is
// that of the next group.
std::vector<std::byte> encode_closing(const Place& place, Incarnation incarnation);
std::optional<Place> decode_closing(ByteView sector, Incarnation incarnation);
// Whether the sector contains only the first bytes of this closing, then zeros.
bool is_begun_closing(ByteView sector, const Place& place, Incarnation incarnation);

// The records of a group's body.
enum class RecordKind : std::uint8_t {
  kHardState = 1,
  kTruncation = 2,
  kEntry = 3,
  kRestart = 4,
  kLogEnd = 5,
  kCommit = 6,
  kFence = 7,
};
void append_hard_state(const raft::HardState& hard_state, ByteWriter& out);
raft::HardState read_hard_state(ByteReader& in);
inline constexpr std::size_t kHardStateBytes = 16;
void append_position(LogPosition position, ByteWriter& out);
LogPosition read_position(ByteReader& in);
inline constexpr std::size_t kPositionBytes = 16;

}  // namespace vesper::storage::format
