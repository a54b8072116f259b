#include "sim/world/damage.h"

#include <algorithm>
#include <vector>

#include "core/node/members/initial_cluster.h"
#include "core/storage/snapshot_format.h"
#include "core/storage/wal_format.h"

namespace vesper::sim {

namespace {

namespace format = storage::format;

// The bytes of one group: its head and body.
struct Extent {
  std::string file;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  bool has_only_fence = false;
};

struct Segment {
  std::string file;
  std::vector<Extent> groups;
  bool is_sealed = false;
};

Segment read_segment(SimDisk& disk, const std::string& file) {
  Segment segment{.file = file, .groups = {}, .is_sealed = false};
  const SharedBytes bytes = disk.look_at(file).value();
  const auto header = format::decode_header(bytes.view().first(storage::kSectorBytes));
  if (!header.ok()) return segment;
  const Incarnation incarnation = header.value().incarnation;
  const std::uint64_t end = format::groups_end(bytes.size());
  std::uint64_t at = format::kGroupsBegin;
  while (at < end) {
    const ByteView rest = bytes.view().subspan(at, end - at);
    const auto head = format::decode_head(rest, incarnation);
    if (!head || format::framed_bytes(head->body_bytes) > rest.size()) break;
    const auto kind = static_cast<format::RecordKind>(rest[format::kHeadBytes]);
    segment.groups.push_back({.file = file,
                              .offset = at,
                              .bytes = format::kHeadBytes + head->body_bytes,
                              .has_only_fence = kind == format::RecordKind::kFence &&
                                                head->body_bytes == 1 + sizeof(std::uint64_t)});
    at += format::framed_bytes(head->body_bytes);
  }
  segment.is_sealed = format::decode_closing(bytes.view().subspan(end), incarnation).has_value();
  return segment;
}

// Oldest first; only segments that contain a group.
std::vector<Segment> read_segments(SimDisk& disk) {
  std::vector<Segment> segments;
  for (const auto& [name, bytes] : disk.files()) {
    if (!format::segment_of(name)) continue;
    Segment segment = read_segment(disk, name);
    if (!segment.groups.empty()) segments.push_back(std::move(segment));
  }
  return segments;
}

DamagePlace within(const Extent& extent, RandomStream& draws) {
  const std::uint64_t offset = draws.below(extent.bytes);
  const std::uint64_t bit = draws.below(8);
  return {.file = extent.file, .offset = extent.offset + offset, .bit = static_cast<unsigned>(bit)};
}

std::optional<DamagePlace> find_in_snapshot(SimDisk& disk, RandomStream& draws) {
  std::optional<Extent> newest;
  for (const auto& [name, bytes] : disk.files()) {
    if (storage::snapshot_of(name)) newest = Extent{name, 0, bytes};
  }
  if (!newest) return std::nullopt;
  return within(*newest, draws);
}

// Also in the empty segment that waits to be used. Not the mark at the end of the log: with a
// second fault in its group, that looks like a torn tail (core/storage/wal.h).
std::vector<Extent> framings(SimDisk& disk) {
  constexpr std::uint64_t kFieldBytes = 64;
  std::vector<Extent> all;
  for (const auto& [name, bytes] : disk.files()) {
    if (!format::segment_of(name)) continue;
    all.push_back({name, 0, kFieldBytes});
    const Segment segment = read_segment(disk, name);
    if (!segment.is_sealed) continue;
    all.push_back({name, format::groups_end(bytes), kFieldBytes / 2});
    if (segment.groups.empty()) continue;
    const Extent& last = segment.groups.back();
    const std::uint64_t end = last.offset + format::framed_bytes(last.bytes - format::kHeadBytes);
    all.push_back({name, end - storage::kSectorBytes, kFieldBytes});
  }
  return all;
}

std::vector<Extent> small_files(SimDisk& disk) {
  std::vector<Extent> all;
  for (const auto& [name, bytes] : disk.files()) {
    if (format::segment_of(name) || storage::snapshot_of(name)) continue;
    if (name == node::kFoundingFile) continue;  // it has no checksum (core/FORMATS.md)
    if (bytes > 0) all.push_back({name, 0, bytes});
  }
  return all;
}

std::optional<DamagePlace> within_any(const std::vector<Extent>& all, RandomStream& draws) {
  if (all.empty()) return std::nullopt;
  return within(all[draws.below(all.size())], draws);
}

}  // namespace

std::optional<DamagePlace> find_damage(SimDisk& disk, DamagePart part, RandomStream& draws) {
  if (part == DamagePart::kSnapshot) return find_in_snapshot(disk, draws);
  if (part == DamagePart::kFraming) return within_any(framings(disk), draws);
  if (part == DamagePart::kSmallFile) return within_any(small_files(disk), draws);
  std::vector<Segment> segments = read_segments(disk);
  if (part == DamagePart::kSegment) {
    std::erase_if(segments, [](const Segment& segment) { return !segment.is_sealed; });
  }
  if (segments.empty()) return std::nullopt;
  switch (part) {
    case DamagePart::kFirstRecord:
      return within(segments.front().groups.front(), draws);
    case DamagePart::kLastRecord:
      // A scenario means the last write, also if the node has been idle since.
      if (auto& groups = segments.back().groups; groups.size() > 1 && groups.back().has_only_fence)
        groups.pop_back();
      return within(segments.back().groups.back(), draws);
    default:
      break;
  }
  const Segment& segment =
      part == DamagePart::kRecord ? segments.back() : segments[draws.below(segments.size())];
  return within(segment.groups[draws.below(segment.groups.size())], draws);
}

std::optional<std::string> find_name(SimDisk& disk, DamagePart part, RandomStream& draws) {
  std::vector<std::string> all;
  for (const storage::FileInfo& file : disk.files()) all.push_back(file.name);
  if (part == DamagePart::kOldName) all = disk.removed_names();
  std::erase_if(all, [](const std::string& name) {
    return !format::segment_of(name) && !storage::snapshot_of(name);
  });
  if (all.empty()) return std::nullopt;
  return all[draws.below(all.size())];
}

}  // namespace vesper::sim
