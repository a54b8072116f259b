#include "tests/storage/old_groups.h"

#include "core/migration/old_groups.h"
#include "core/storage/wal_format.h"

namespace vesper::testing {

std::vector<std::byte> as_old_group(ByteView framed, Incarnation incarnation) {
  namespace format = storage::format;
  const auto group = format::decode_group(framed, incarnation);
  VESPER_CHECK(group.has_value());
  std::vector<std::byte> buffer;
  const ByteView body = format::unmask(group->head, group->body, buffer);
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  out.u32(migration::kOldGroupMagic);
  out.u32(format::body_sum(body, incarnation));
  out.u64(group->head.place.segment);
  out.u64(group->head.place.sequence);
  out.u32(group->head.body_bytes);
  out.u32(format::body_sum(bytes, incarnation));
  out.bytes(body);
  bytes.resize(format::round_to_sectors(bytes.size()), format::kPadding);
  auto mark = format::decode_mark(framed.subspan(bytes.size()), incarnation);
  VESPER_CHECK(mark.has_value());
  mark->is_old = true;
  format::append_mark(*mark, incarnation, bytes);
  return bytes;
}

void make_groups_old(MemoryDisk& disk, Incarnation incarnation) {
  namespace format = storage::format;
  for (const std::string& name : disk.names()) {
    if (!format::segment_of(name)) continue;
    std::vector<std::byte> bytes = disk.contents(name);
    for (auto rest = std::span(bytes).subspan(format::kGroupsBegin);
         format::decode_head(rest, incarnation);) {
      const std::vector<std::byte> old = as_old_group(rest, incarnation);
      std::ranges::copy(old, rest.begin());
      rest = rest.subspan(old.size());
    }
    disk.put(name, std::move(bytes));
  }
}

}  // namespace vesper::testing
