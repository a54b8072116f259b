#include "sim/serve/recording.h"

#include <fmt/format.h>

#include "core/base/hash.h"
#include "sim/serve/codec.h"

namespace vesper::sim::recording {

namespace {

constexpr std::string_view kMagic = "VSPSERVE";

bool read_whole(auto& value, ByteView bytes) {
  ByteReader in(bytes);
  return codec::read(value, in) && in.ok() && in.remaining() == 0;
}

Error damaged_at(std::size_t offset) {
  return {ErrorCode::kCorruption,
          fmt::format("the recording is damaged at offset {}: record the run again", offset)};
}

}  // namespace

std::string encode(const Input& input) {
  return std::string(as_text(codec::bytes_of(input)));
}

std::optional<Input> decode_input(std::string_view bytes) {
  Input input;
  if (!read_whole(input, as_bytes(bytes))) return std::nullopt;
  return input;
}

std::vector<std::byte> framed(const Record& record) {
  const std::vector<std::byte> fields = codec::bytes_of(record);
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  if (std::holds_alternative<Head>(record)) {
    for (const char each : kMagic) out.u8(static_cast<std::uint8_t>(each));
    out.u32(kVersion);
  }
  out.u32(static_cast<std::uint32_t>(fields.size()));
  out.u32(crc32c(fields));
  out.bytes(fields);
  return bytes;
}

bool has_magic(ByteView file) {
  return as_text(file).starts_with(kMagic);
}

Result<Reader> Reader::open(ByteView file) {
  Reader reader(file);
  if (as_text(reader.in_.bytes(kMagic.size())) != kMagic) return damaged_at(0);
  if (const std::uint32_t version = reader.in_.u32(); reader.in_.ok() && version != kVersion) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("the recording has format version {}, but this program reads {}: "
                             "use the release that made it",
                             version, kVersion)};
  }
  const std::size_t first = reader.in_.offset();
  VESPER_TRY(reader.read());
  if (!std::holds_alternative<Head>(reader.next_)) return damaged_at(first);
  reader.head_ = std::get<Head>(reader.next_);
  Reader ahead = reader;
  while (!std::holds_alternative<End>(ahead.next_)) VESPER_TRY(ahead.read());
  if (ahead.in_.remaining() != 0) return damaged_at(ahead.in_.offset());
  reader.end_ = std::get<End>(ahead.next_);
  reader.pass();
  return reader;
}

Status Reader::read() {
  const std::size_t offset = in_.offset();
  const std::uint32_t size = in_.u32();
  const std::uint32_t sum = in_.u32();
  const ByteView fields = in_.bytes(size);
  if (!in_.ok()) {
    return Error{ErrorCode::kCorruption,
                 fmt::format("the recording is cut off after offset {}: its run was killed or "
                             "still goes on, or this copy is incomplete",
                             offset)};
  }
  if (crc32c(fields) != sum || !read_whole(next_, fields)) return damaged_at(offset);
  return {};
}

}  // namespace vesper::sim::recording
