#include "core/node/log/divergence_note.h"

#include <algorithm>

#include "core/storage/small_file.h"

namespace vesper::node {

namespace {

constexpr const char* kNoteName = "diverged";
// A note is text: a line with the format version, then the reason.
constexpr std::string_view kNoteHead = "diverged, format version ";
constexpr std::string_view kNoteVersion = "1";
// Much longer than any note that we write.
constexpr std::size_t kNoteBytes = 4096;

// A note with another first line counts too: somebody left it because something was wrong.
Error refusal_of(std::string_view note) {
  const std::string name = std::string(kNoteName) + ": ";
  if (note.starts_with(kNoteHead)) {
    note.remove_prefix(kNoteHead.size());
    const std::string_view version = note.substr(0, note.find('\n'));
    if (version != kNoteVersion) {
      return {ErrorCode::kMismatch, name + "format version " + std::string(version) +
                                        ", this program reads " + std::string(kNoteVersion)};
    }
    note.remove_prefix(std::min(version.size() + 1, note.size()));
  }
  // The note may be incomplete.
  if (note.empty()) note = "the file gives no reason; replace this node";
  return {ErrorCode::kDiverged, name + std::string(note)};
}

}  // namespace

std::vector<storage::DiskOp> write_divergence_note(const std::string& why) {
  const std::string text = std::string(kNoteHead) + std::string(kNoteVersion) + '\n' + why;
  const ByteView note = as_bytes(text);
  return storage::replace_file(kNoteName, note);
}

Status refuse_divergence_note(storage::Disk& disk) {
  auto note = storage::read_if_there(disk, kNoteName);
  if (!note.ok()) return note.error();
  if (!note.value()) return {};
  return refusal_of(note.value()->text().substr(0, kNoteBytes));
}

}  // namespace vesper::node
