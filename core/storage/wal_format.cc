#include "core/storage/wal_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <set>

#include "core/base/hash.h"
#include "core/base/limits.h"
#include "core/migration/old_groups.h"

namespace vesper::storage::format {

namespace {

using migration::kOldGroupMagic;
using migration::kOldMarkMagic;

constexpr std::uint64_t kHeaderMagic = 0x314745535253'5056ULL;  // "VPSRSEG1"
constexpr std::uint32_t kGroupMagic = 0x33524756;               // "VGR3"
constexpr std::uint32_t kMarkMagic = 0x33524d56;                // "VMR3"
constexpr std::uint32_t kClosingMagic = 0x534c4356;             // "VCLS"
constexpr std::size_t kHeaderBytes = 64;
constexpr std::size_t kClosingSumOffset = 24;
constexpr std::string_view kNamePrefix = "segment-";
constexpr std::string_view kTemporarySuffix = ".tmp";

// Recovery looks for these at the start of every sector.
constexpr std::uint32_t kSoughtMagics[] = {kOldGroupMagic, kOldMarkMagic, kGroupMagic, kMarkMagic};
// Where the second sector of a group begins in its body.
constexpr std::size_t kSecondSector = kSectorBytes - kHeadBytes;
// In a head, segment number and sequence have 48 bits.
constexpr std::uint64_t kPlaceMax = (std::uint64_t{1} << 48) - 1;
// A sector rules out one mask for each magic that has its upper 16 bits; at most two magics have
// the same. A long entry has a group of its own. So a mask of 16 bits is always left.
static_assert(kOldGroupMagic >> 16 != kGroupMagic >> 16 && kOldMarkMagic >> 16 != kMarkMagic >> 16);
static_assert(2 * (limits::kEntryPayloadBytes / kSectorBytes + 2) < 0xffff);

// The sums in a mark. None is 0 and none is a magic, so a sector of a mark never looks unwritten,
// or like the start of something else.
constexpr std::uint32_t kSumOfZeros = 1;
constexpr std::uint32_t kSumOfFirstBit = 2;  // plus the number of the only 1 bit
constexpr std::uint32_t kSumIsChecksum = 0x8000'0000;

std::optional<std::uint32_t> bit_named_by(std::uint32_t sum) {
  if (sum < kSumOfFirstBit || sum >= kSumOfFirstBit + 8 * kSectorBytes) return std::nullopt;
  return sum - kSumOfFirstBit;
}

std::uint16_t count_zero_sectors(ByteView body) {
  std::uint16_t count = 0;
  for (std::size_t at = kSecondSector; at < body.size(); at += kSectorBytes) {
    if (is_zero(body.subspan(at, std::min<std::size_t>(kSectorBytes, body.size() - at)))) ++count;
  }
  return count;
}

// The lowest mask with which no sector of the body begins with a magic.
std::uint16_t choose_mask(ByteView body) {
  std::set<std::uint32_t> ruled_out;
  for (std::size_t at = kSecondSector; at + 4 <= body.size(); at += kSectorBytes) {
    const auto word = load_little<std::uint32_t>(body.data() + at);
    for (const std::uint32_t magic : kSoughtMagics) {
      if ((word ^ magic) <= 0xffff) ruled_out.insert(word ^ magic);
    }
  }
  std::uint16_t mask = 0;
  while (ruled_out.contains(mask)) ++mask;
  return mask;
}

void toggle_mask(std::uint32_t mask, std::span<std::byte> body) {
  for (std::size_t at = kSecondSector; at + 4 <= body.size(); at += kSectorBytes) {
    store_little(body.data() + at, load_little<std::uint32_t>(body.data() + at) ^ mask);
  }
}

std::uint32_t seed_of(Incarnation incarnation) {
  return static_cast<std::uint32_t>(mix64(0, incarnation.value()));
}

}  // namespace

std::string segment_name(std::uint64_t segment) {
  // Without fmt, which takes several times as long: each write of the log needs the name.
  std::string name = "segment-0000000000000000.log";
  for (std::size_t at = name.rfind('0'); segment != 0; segment /= 16) {
    name[at--] = "0123456789abcdef"[segment % 16];
  }
  return name;
}

std::optional<std::uint64_t> segment_of(const std::string& name) {
  std::uint64_t segment = 0;
  if (!name.starts_with(kNamePrefix)) return std::nullopt;
  std::from_chars(name.data() + kNamePrefix.size(), name.data() + name.size(), segment, 16);
  return name == segment_name(segment) ? std::optional(segment) : std::nullopt;
}

bool is_temporary(const std::string& name) {
  if (!name.ends_with(kTemporarySuffix)) return false;
  return segment_of(name.substr(0, name.size() - kTemporarySuffix.size())).has_value();
}

// --- Segment headers ---

std::vector<std::byte> encode_header(const SegmentHeader& header) {
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  for (int copy = 0; copy < 2; ++copy) {
    const std::size_t start = bytes.size();
    out.u64(kHeaderMagic);
    out.u32(header.format.value());
    out.u32(header.node.value());
    out.u64(header.segment);
    out.u64(header.segment_bytes);
    out.u64(header.cluster.value());
    out.u64(header.incarnation.value());
    out.zeros(kHeaderBytes - (bytes.size() - start));
    out.u32(crc32c(ByteView(bytes).subspan(start, kHeaderBytes)));
    out.zeros(kSectorBytes - (bytes.size() - start));
  }
  return bytes;
}

Result<SegmentHeader> decode_header(ByteView sector) {
  const Error invalid{ErrorCode::kInvalid, "the segment header does not verify"};
  if (sector.size() < kSectorBytes) return invalid;
  ByteReader in(sector);
  const bool is_header = in.u64() == kHeaderMagic;
  const std::uint32_t version = in.u32();
  SegmentHeader header;
  header.format = ClusterVersion(version);
  header.node = NodeId(in.u32());
  header.segment = in.u64();
  header.segment_bytes = in.u64();
  header.cluster = ClusterId(in.u64());
  header.incarnation = Incarnation(in.u64());
  const auto sum = load_little<std::uint32_t>(sector.data() + kHeaderBytes);
  if (!is_header || sum != crc32c(sector.first(kHeaderBytes))) return invalid;
  if (version == 0 || version > kVersion) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("format version {}, this program reads 1 to {}", version, kVersion)};
  }
  return header;
}

void add_create_segment(const Identity& identity, std::uint64_t segment,
                        std::uint64_t segment_bytes, std::vector<DiskOp>& ops, bool is_written) {
  const std::string name = segment_name(segment);
  const std::string temporary = name + std::string(kTemporarySuffix);
  ops.push_back(CreateFile{temporary, segment_bytes, is_written});
  ops.push_back(WriteFile{temporary, 0,
                          encode_header({.segment = segment,
                                         .segment_bytes = segment_bytes,
                                         .node = identity.node,
                                         .cluster = identity.cluster,
                                         .incarnation = identity.incarnation,
                                         .format = identity.format})});
  ops.push_back(SyncFile{temporary});
  ops.push_back(RenameFile{temporary, name});
  ops.emplace_back(SyncDirectory{});
}

// --- Groups ---

void write_head(const Place& place, Incarnation incarnation, std::vector<std::byte>& group) {
  VESPER_CHECK(group.size() >= kHeadBytes);
  const std::span<std::byte> body = std::span(group).subspan(kHeadBytes);
  std::byte* const head = group.data();
  VESPER_CHECK(std::max(place.segment, place.sequence) <= kPlaceMax);
  const std::uint16_t mask = choose_mask(body);
  if (mask != 0) toggle_mask(mask, body);
  store_little(head + 0, kGroupMagic);
  store_little(head + 8, place.segment);
  store_little(head + 16, place.sequence);
  store_little(head + 14, mask);
  store_little(head + 22, count_zero_sectors(body));
  store_little(head + 4, body_sum(body, incarnation));
  store_little(head + 24, static_cast<std::uint32_t>(body.size()));
  store_little(head + 28, crc32c({head, 28}, seed_of(incarnation)));
}

std::optional<GroupHead> decode_head(ByteView at, Incarnation incarnation) {
  const std::byte* const head = at.data();
  const auto magic = load_little<std::uint32_t>(head);
  if (magic != kOldGroupMagic && magic != kGroupMagic) return std::nullopt;
  if (load_little<std::uint32_t>(head + 28) != crc32c(at.first(28), seed_of(incarnation))) {
    return std::nullopt;
  }
  GroupHead decoded{.place = {.segment = load_little<std::uint64_t>(head + 8),
                              .sequence = load_little<std::uint64_t>(head + 16)},
                    .body_bytes = load_little<std::uint32_t>(head + 24),
                    .body_sum = load_little<std::uint32_t>(head + 4)};
  decoded.is_old = magic == kOldGroupMagic;
  if (!decoded.is_old) {
    decoded.place.segment &= kPlaceMax;
    decoded.place.sequence &= kPlaceMax;
    decoded.mask = load_little<std::uint16_t>(head + 14);
    decoded.zero_sectors = load_little<std::uint16_t>(head + 22);
  }
  return decoded;
}

std::uint32_t body_sum(ByteView body, Incarnation incarnation) {
  return crc32c(body, seed_of(incarnation));
}

bool is_body_of(const GroupHead& head, ByteView body, Incarnation incarnation) {
  if (!head.is_old && count_zero_sectors(body) != head.zero_sectors) return false;
  return body_sum(body, incarnation) == head.body_sum;
}

ByteView unmask(const GroupHead& head, ByteView body, std::vector<std::byte>& buffer) {
  if (head.mask == 0) return body;
  buffer.assign(body.begin(), body.end());
  toggle_mask(head.mask, buffer);
  return buffer;
}

// --- Marks ---

std::uint32_t sector_sum(const Mark& mark, ByteView sector) {
  if (mark.is_old) return migration::old_sector_sum(sector);
  std::uint32_t sum = kSumOfZeros;
  for (std::uint32_t at = 0; at < kSectorBytes; at += 8) {
    const auto word = load_little<std::uint64_t>(sector.data() + at);
    if (word == 0) continue;
    if (sum != kSumOfZeros || !std::has_single_bit(word)) return crc32c(sector) | kSumIsChecksum;
    sum = kSumOfFirstBit + 8 * at + static_cast<std::uint32_t>(std::countr_zero(word));
  }
  return sum;
}

void restore_bits(const Mark& mark, std::span<std::byte> group) {
  VESPER_CHECK(!mark.is_old);
  VESPER_CHECK(group.size() >= mark.group_bytes);
  for (std::size_t i = 0; i < mark.sector_sums.size(); ++i) {
    const std::span<std::byte> sector = group.subspan(i * kSectorBytes, kSectorBytes);
    const auto bit = bit_named_by(mark.sector_sums[i]);
    if (bit && is_zero(sector)) sector[*bit / 8] = std::byte{1} << (*bit % 8);
  }
}

// The head is in the first sector, and padding may be in the last: these contain more than one 1
// bit.
bool may_hold_one_bit(const Mark& mark, std::size_t sector, std::uint32_t body_bytes) {
  if (!mark.is_old) return bit_named_by(mark.sector_sums[sector]).has_value();
  const bool is_padded = (kHeadBytes + body_bytes) % kSectorBytes != 0;
  if (sector == 0 || (is_padded && sector + 1 == mark.sector_sums.size())) return false;
  return migration::is_old_sum_of_one_bit(mark.sector_sums[sector], kSectorBytes);
}

void append_mark(const Mark& mark, Incarnation incarnation, std::vector<std::byte>& group) {
  const std::size_t group_bytes = group.size();
  VESPER_CHECK(group_bytes % kSectorBytes == 0);
  const std::size_t end = group_bytes + mark_bytes(group_bytes);
  group.reserve(end);
  ByteWriter out(group);
  out.u32(mark.is_old ? kOldMarkMagic : kMarkMagic);
  out.u32(0);  // the checksum, written below
  out.u64(mark.place.segment);
  out.u64(mark.place.sequence);
  out.u64(mark.group_offset);
  out.u32(static_cast<std::uint32_t>(group_bytes));
  append_hard_state(mark.hard_state, out);
  out.zeros(group_bytes + kMarkFixedBytes - group.size());
  for (std::size_t sector = 0; sector < group_bytes; sector += kSectorBytes) {
    out.u32(sector_sum(mark, ByteView(group).subspan(sector, kSectorBytes)));
  }
  out.zeros(end - group.size());
  out.patch_u32(group_bytes + 4,
                crc32c(ByteView(group).subspan(group_bytes + 8), seed_of(incarnation)));
}

std::optional<Mark> decode_mark(ByteView at, Incarnation incarnation) {
  ByteReader in(at);
  const std::uint32_t magic = in.u32();
  if (magic != kOldMarkMagic && magic != kMarkMagic) return std::nullopt;
  const std::uint32_t sum = in.u32();
  Mark mark;
  mark.is_old = magic == kOldMarkMagic;
  mark.place.segment = in.u64();
  mark.place.sequence = in.u64();
  mark.group_offset = in.u64();
  mark.group_bytes = in.u32();
  mark.hard_state = read_hard_state(in);
  if (!in.ok() || mark.group_bytes == 0 || mark.group_bytes % kSectorBytes != 0) {
    return std::nullopt;
  }
  const std::uint64_t size = mark_bytes(mark.group_bytes);
  if (size > at.size()) return std::nullopt;
  if (sum != crc32c(at.subspan(8, size - 8), seed_of(incarnation))) return std::nullopt;

  in.bytes(kMarkFixedBytes - in.offset());
  const std::size_t sectors = mark.group_bytes / kSectorBytes;
  mark.sector_sums.reserve(sectors);
  for (std::size_t i = 0; i < sectors; ++i) mark.sector_sums.push_back(in.u32());
  // A client can choose sums whose loss does not change the mark's checksum.
  const auto& sums = mark.sector_sums;
  if (!mark.is_old && std::find(sums.begin(), sums.end(), 0U) != sums.end()) return std::nullopt;
  return mark;
}

std::optional<Group> decode_group(ByteView at, Incarnation incarnation) {
  const auto head = at.size() < kHeadBytes ? std::nullopt : decode_head(at, incarnation);
  if (!head || framed_bytes(head->body_bytes) > at.size()) return std::nullopt;
  const ByteView framed = at.first(framed_bytes(head->body_bytes));
  Group group{.head = *head, .body = framed.subspan(kHeadBytes, head->body_bytes), .restored = {}};
  if (is_body_of(*head, group.body, incarnation)) return group;

  // It may verify with the single bits that its mark names. To keep such a group is right both
  // after a torn write and after a flipped bit.
  const std::uint64_t group_bytes = round_to_sectors(kHeadBytes + head->body_bytes);
  const auto mark = decode_mark(framed.subspan(group_bytes), incarnation);
  if (!mark || mark->is_old) return std::nullopt;
  if (mark->place != head->place || mark->group_bytes != group_bytes) return std::nullopt;
  std::vector<std::byte> bytes(framed.begin(), framed.end());
  restore_bits(*mark, bytes);
  group.restored = SharedBytes::copy_of(bytes);
  group.body = group.restored.view().subspan(kHeadBytes, head->body_bytes);
  if (!is_body_of(*head, group.body, incarnation)) return std::nullopt;
  return group;
}

// --- Closings ---

std::vector<std::byte> encode_closing(const Place& place, Incarnation incarnation) {
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  out.u32(kClosingMagic);
  out.u32(0);
  out.u64(place.segment);
  out.u64(place.sequence);
  out.u32(crc32c(bytes, seed_of(incarnation)));
  out.zeros(kSectorBytes - bytes.size());
  return bytes;
}

std::optional<Place> decode_closing(ByteView sector, Incarnation incarnation) {
  ByteReader in(sector);
  const bool is_closing = in.u32() == kClosingMagic;
  in.u32();
  const Place place{.segment = in.u64(), .sequence = in.u64()};
  const std::uint32_t sum = in.u32();
  if (!in.ok() || !is_closing) return std::nullopt;
  if (sum != crc32c(sector.first(kClosingSumOffset), seed_of(incarnation))) return std::nullopt;
  return place;
}

bool is_begun_closing(ByteView sector, const Place& place, Incarnation incarnation) {
  const std::vector<std::byte> whole = encode_closing(place, incarnation);
  const auto differs =
      std::mismatch(sector.begin(), sector.end(), whole.begin(), whole.end()).first;
  return differs != sector.end() && is_zero({differs, sector.end()});
}

// --- Records ---

void append_hard_state(const raft::HardState& hard_state, ByteWriter& out) {
  out.u64(hard_state.term.value());
  out.u32(hard_state.vote ? 1 : 0);
  out.u32(hard_state.vote ? hard_state.vote->value() : 0);
}

void append_position(LogPosition position, ByteWriter& out) {
  out.u64(position.term.value());
  out.u64(position.index.value());
}

LogPosition read_position(ByteReader& in) {
  const Term term(in.u64());
  return {term, Index(in.u64())};
}

raft::HardState read_hard_state(ByteReader& in) {
  raft::HardState hard_state;
  hard_state.term = Term(in.u64());
  const bool has_vote = in.u32() != 0;
  const NodeId vote(in.u32());
  if (has_vote) hard_state.vote = vote;
  return hard_state;
}

}  // namespace vesper::storage::format
