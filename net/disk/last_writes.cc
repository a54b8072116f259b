#include "net/disk/last_writes.h"

#include <fmt/format.h>

#include <sstream>

#include "core/base/hash.h"
#include "core/storage/identity.h"
#include "net/disk/file_io.h"
#include "net/disk/input_file.h"
#include "net/disk/posix_disk.h"
#include "net/disk/text_file.h"

namespace vesper::net {

namespace {

constexpr const char* kLastWritesNote = "/last-writes";
constexpr std::string_view kLastWritesHead = "last writes, format version 1";
constexpr std::size_t kLastWritesBytes = std::size_t{16} * 1024 * 1024;

bool has_extent(int file, const LastWrites::Extent& extent) {
  std::vector<std::byte> piece(std::size_t{256} * 1024);
  std::uint32_t checksum = 0;
  for (std::uint64_t at = extent.range.offset; at < extent.range.end(); at += piece.size()) {
    piece.resize(std::min<std::uint64_t>(piece.size(), extent.range.end() - at));
    if (read_error(file, piece, at) != 0) return false;
    checksum = crc32c(piece, checksum);
  }
  return checksum == extent.checksum;
}

std::optional<LastWrites> parse_last_writes(const std::string& text) {
  std::istringstream in(text);
  std::string head;
  std::uint64_t incarnation = 0;
  std::size_t files = 0;
  std::getline(in, head) >> incarnation >> files;
  LastWrites writes{Incarnation(incarnation), {}};
  for (std::string name; files > 0 && in >> name; --files) {
    LastWrites::File& file = writes.files[name];
    std::size_t extents = 0;
    for (in >> file.size >> extents; in && extents > 0; --extents) {
      LastWrites::Extent& each = file.extents.emplace_back();
      in >> each.range.offset >> each.range.size >> each.checksum;
    }
  }
  return in && head == kLastWritesHead ? std::optional(writes) : std::nullopt;
}

// Excludes missing snapshots and missing older segments from the check. Recovery notices their
// absence by itself, and the leader can repair such a loss.
void forget_missing_older_files(LastWrites& writes, const std::string& directory) {
  std::string last_written;
  for (const auto& [name, file] : writes.files) {
    if (name.starts_with("segment-") && !file.extents.empty()) last_written = name;
  }
  std::erase_if(writes.files, [&](const auto& each) {
    const std::string& name = each.first;
    const bool is_older =
        name.starts_with("snapshot-") || (name.starts_with("segment-") && name < last_written);
    return is_older && ::access((directory + '/' + name).c_str(), F_OK) != 0;
  });
}

}  // namespace

void LastWrites::File::before_write(const storage::WriteFile& write) {
  std::erase_if(extents, [&](const Extent& each) {
    return write.offset < each.range.end() && each.range.offset < write.offset + write.bytes.size();
  });
}

void LastWrites::File::after_write(const storage::WriteFile& write) {
  if (extents.empty() || extents.back().range.end() != write.offset)
    extents.push_back({{write.offset, 0}});
  extents.back().range.size += write.bytes.size();
  extents.back().checksum = crc32c(write.bytes, extents.back().checksum);
}

std::string LastWrites::outdated_file_in(const std::string& directory) const {
  for (auto at = files.rbegin(); at != files.rend(); ++at) {
    const auto& [name, wanted] = *at;
    const FileDescriptor file(::open((directory + '/' + name).c_str(), O_RDONLY | O_CLOEXEC));
    if (::lseek(file.get(), 0, SEEK_END) != static_cast<off_t>(wanted.size)) return name;
    for (const Extent& each : wanted.extents) {
      if (!has_extent(file.get(), each)) return name;
    }
  }
  return {};
}

std::string LastWrites::text() const {
  std::string all = fmt::format("{}\n{} {}", kLastWritesHead,
                                incarnation.value_or(Incarnation()).value(), files.size());
  for (const auto& [name, file] : files) {
    all += fmt::format("\n{} {} {}", name, file.size, file.extents.size());
    for (const Extent& each : file.extents)
      all += fmt::format(" {} {} {}", each.range.offset, each.range.size, each.checksum);
  }
  return all + '\n';
}

Status LastWrites::leave_note_in(const std::string& directory) const {
  return replace_text_file(directory + kLastWritesNote, text());
}

storage::Identity identity_in(const std::string& directory) {
  const auto bytes = read_input_file(directory + '/' + storage::kIdentityFile);
  if (!bytes.ok()) return {};
  const auto identity = storage::decode_identity(as_bytes(bytes.value()));
  return identity.ok() ? identity.value() : storage::Identity();
}

std::optional<Incarnation> incarnation_in(const std::string& directory) {
  const Incarnation incarnation = identity_in(directory).incarnation;
  return incarnation == Incarnation() ? std::nullopt : std::optional(incarnation);
}

Status check_last_writes_note(const std::string& directory) {
  const std::string path = directory + kLastWritesNote;
  if (::access(path.c_str(), F_OK) != 0) return {};
  const auto text = read_input_file(path, kLastWritesBytes);
  if (!text.ok()) return text.error();
  std::string problem = "the note about an outdated copy of these files is invalid";
  if (auto writes = parse_last_writes(text.value())) {
    if (writes->incarnation != incarnation_in(directory)) return {};
    forget_missing_older_files(*writes, directory);
    const std::string file = writes->outdated_file_in(directory);
    if (file.empty()) return {};
    problem = "these files are an outdated copy: " + file + " lacks writes that the node has made";
  }
  return Error{ErrorCode::kMismatch,
               problem +
                   ". If other members have a quorum, start the node on an empty directory with "
                   "--auto-replace. Otherwise restore a backup. In a cluster of one without a "
                   "backup, you can accept the loss by deleting " +
                   path};
}

Status remove_last_writes_note(const std::string& directory) {
  const std::string path = directory + kLastWritesNote;
  if (::access(path.c_str(), F_OK) != 0) return {};
  return ::unlink(path.c_str()) == 0 ? sync_parent(path) : io_error("remove", path);
}

}  // namespace vesper::net
