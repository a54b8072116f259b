#include "core/storage/doubt.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/hash.h"
#include "core/storage/small_file.h"
#include "core/storage/wal_format.h"

namespace vesper::storage {

namespace {

// u64 magic, u32 format version, u8 flags (below), u64 the cut's segment, u64 its offset, u64
// incarnation, hard state, u64 first, u64 last, u32 length and that many bytes of text, then the
// CRC-32C of everything before it.
constexpr std::uint64_t kMagic = 0x54'42'55'4f'44'50'53'56ULL;  // "VSPDOUBT"
// Version 1 did not say whether votes may be lost. It can still be read.
constexpr std::uint32_t kVersion = 2;
constexpr std::uint8_t kHasCut = 1;
constexpr std::uint8_t kMayLackVotes = 2;
constexpr const char* kName = "doubt";
constexpr std::size_t kWhereBytes = 4096;

Error corrupt(const char* what) {
  return {ErrorCode::kCorruption,
          fmt::format("{} at offset 0: {}, so it is not known what this node has promised: it must "
                      "be replaced",
                      kName, what)};
}

Result<Doubt> decode(ByteView bytes, Incarnation incarnation) {
  if (bytes.size() < sizeof(std::uint64_t) + 2 * sizeof(std::uint32_t)) {
    return corrupt("the file is cut short");
  }
  const ByteView summed = bytes.first(bytes.size() - sizeof(std::uint32_t));
  if (crc32c(summed) != load_little<std::uint32_t>(bytes.data() + summed.size())) {
    return corrupt("the checksum differs");
  }
  ByteReader in(summed);
  if (in.u64() != kMagic) return corrupt("the file is no record of lost entries");
  const std::uint32_t version = in.u32();
  if (version != 1 && version != kVersion) {
    return Error{
        ErrorCode::kMismatch,
        fmt::format("{}: format version {}, this program reads 1 to {}", kName, version, kVersion)};
  }
  Doubt doubt;
  const std::uint8_t flags = in.u8();
  doubt.may_lack_votes = version == 1 || (flags & kMayLackVotes) != 0;
  LogCut cut;
  cut.segment = in.u64();
  cut.offset = in.u64();
  if ((flags & kHasCut) != 0) doubt.cut = cut;
  const Incarnation of(in.u64());
  doubt.hard_state = format::read_hard_state(in);
  doubt.first = Index(in.u64());
  doubt.last = Index(in.u64());
  const std::uint32_t length = in.u32();
  if (!in.ok() || length != in.remaining()) return corrupt("its parts contradict each other");
  const ByteView text = summed.subspan(in.offset());
  doubt.where.assign(reinterpret_cast<const char*>(text.data()), text.size());
  if (of != incarnation) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("{}: the file belongs to another data directory", kName)};
  }
  return doubt;
}

}  // namespace

std::string describe(const Doubt& doubt) {
  std::string lost = fmt::format("entries from {} on", doubt.first.value());
  if (doubt.last >= doubt.first) lost += fmt::format(" (at least up to {})", doubt.last.value());
  return fmt::format("{}; {}, of term {} or earlier, may be lost", doubt.where, lost,
                     doubt.hard_state.term.value());
}

std::vector<DiskOp> write_doubt(const Doubt& doubt, Incarnation incarnation) {
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  out.u64(kMagic);
  out.u32(kVersion);
  out.u8(static_cast<std::uint8_t>((doubt.cut ? kHasCut : 0) |
                                   (doubt.may_lack_votes ? kMayLackVotes : 0)));
  out.u64(doubt.cut ? doubt.cut->segment : 0);
  out.u64(doubt.cut ? doubt.cut->offset : 0);
  out.u64(incarnation.value());
  format::append_hard_state(doubt.hard_state, out);
  out.u64(doubt.first.value());
  out.u64(doubt.last.value());
  const ByteView where = as_bytes(doubt.where).first(std::min(doubt.where.size(), kWhereBytes));
  out.u32(static_cast<std::uint32_t>(where.size()));
  out.bytes(where);
  out.u32(crc32c(bytes));

  return replace_file(kName, std::move(bytes));
}

std::vector<DiskOp> remove_doubt() {
  return remove_file(kName);
}

Result<std::optional<Doubt>> read_doubt(Disk& disk, Incarnation incarnation) {
  auto bytes = read_if_there(disk, kName);
  if (!bytes.ok()) return bytes.error();
  if (!bytes.value()) return std::optional<Doubt>();
  auto doubt = decode(bytes.value()->view(), incarnation);
  if (!doubt.ok()) return doubt.error();
  return std::optional<Doubt>(std::move(doubt.value()));
}

}  // namespace vesper::storage
