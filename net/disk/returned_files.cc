#include "net/disk/returned_files.h"

namespace vesper::net {

const ReturnedFiles::Verdict& ReturnedFiles::look(const LastWrites& writes) {
  if (Sight now = sight_of(writes); now != seen_) {
    seen_ = std::move(now);
    verdict_ = {};
  } else if (verdict_.state == State::kUnknown && is_own(writes)) {
    verdict_ = judge(writes);
  }
  return verdict_;
}

void ReturnedFiles::before_exit(const LastWrites& writes) const {
  if (verdict_.state == State::kComplete && sight_of(writes) == seen_) return;
  if (is_own(writes)) static_cast<void>(writes.leave_note_in(path_));
}

// A fingerprint by which look() notices changes. It covers `writes` as well as the files, because a
// batch of writes may still have been running when the files vanished.
ReturnedFiles::Sight ReturnedFiles::sight_of(const LastWrites& writes) const {
  Sight sight{writes.text(), {}};
  for (const auto& [name, file] : writes.files)
    sight.second.push_back(FileVersion::of(path_ + '/' + name));
  return sight;
}

// Whether the directory has this node's incarnation (the random id of its data directory). A
// restored backup has another incarnation.
bool ReturnedFiles::is_own(const LastWrites& writes) const {
  return writes.incarnation && writes.incarnation == incarnation_in(path_);
}

ReturnedFiles::Verdict ReturnedFiles::judge(const LastWrites& writes) const {
  if (const std::string file = writes.outdated_file_in(path_); !file.empty()) {
    const Status noted = writes.leave_note_in(path_);
    return {State::kOutdated,
            "the files in its data directory are outdated: " + file +
                " lacks writes. Do not restart it with them: make the backup, and then replace "
                "the member or restore that backup" +
                (noted.ok() ? "" : ". It cannot prevent such a restart: " + noted.error().message)};
  }
  // If this process has written nothing, there are no checksums, and even a copy from before the
  // process started passes the check above. So the verdict stays kUnknown.
  const auto is_written = [](const auto& each) { return !each.second.extents.empty(); };
  if (std::ranges::none_of(writes.files, is_written)) return {};
  // If the note cannot be removed now, the next start removes it.
  static_cast<void>(remove_last_writes_note(path_));
  return {State::kComplete, "its files have returned, and have its last write: restart it"};
}

const char* status_word(ReturnedFiles::State state) {
  constexpr const char* kWords[] = {"", "complete", "outdated"};
  return kWords[static_cast<std::size_t>(state)];
}

}  // namespace vesper::net
