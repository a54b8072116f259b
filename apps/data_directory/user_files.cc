#include "apps/data_directory/user_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/node/log/divergence_note.h"
#include "core/offline/restoration.h"
#include "core/storage/lineage.h"
#include "core/storage/notes.h"
#include "core/storage/snapshot_format.h"
#include "core/storage/wal_format.h"
#include "net/disk/file_io.h"
#include "net/disk/last_writes.h"
#include "net/loop/file_descriptor.h"

namespace vesper {

namespace {

using HeadTest = bool (*)(std::string_view head);

// The magic numbers of the binary files begin so.
bool has_vesper_magic(std::string_view head) {
  return head.starts_with("VSP") || head.starts_with("VPSRSEG");
}

// The first line of a text file is, for example, "corruptions, format version 1".
bool has_format_line(std::string_view head) {
  return head.substr(0, head.find('\n')).contains(", format version ");
}

bool is_line_of(std::string_view head, std::string_view digits) {
  return head.ends_with('\n') && head.find_first_not_of(digits) == head.size() - 1;
}
bool is_number_line(std::string_view head) {
  return is_line_of(head, "0123456789");
}
bool is_digest_line(std::string_view head) {
  return head.size() == 17 && is_line_of(head, "0123456789abcdef");
}
bool is_marker_text(std::string_view head) {
  return head == "1\n";
}

// How vesper's own file of this name begins. Null: vesper does not use the name.
HeadTest head_test_for(std::string name) {
  using namespace storage;
  const auto is_one_of = [&name](std::initializer_list<std::string_view> names) {
    return std::ranges::contains(names, std::string_view(name));
  };
  if (is_one_of({kSnapshotTemporary, kIncomingTemporary, node::kRestoringSnapshot,
                 node::kRestoredPlan}) ||
      snapshot_of(name))
    return has_vesper_magic;
  if (is_one_of({"lock", kOuterMarker})) return is_marker_text;
  if (name.ends_with(".tmp")) name.resize(name.size() - 4);
  if (is_one_of({kIdentityFile, kAddressFile, kLineageFile, node::kRestoringPlan, "doubt"}) ||
      format::segment_of(name))
    return has_vesper_magic;
  if (is_one_of(
          {kMembersFile, node::kDivergenceNote, "last-writes", "corruptions", "backup-schedule"}))
    return has_format_line;
  if (is_one_of({kForcedFile, kRemovedFile, kCalledFile, kSecondClusterFile, kCoveredMarker,
                 kCoveringMarker}))
    return is_marker_text;
  if (name == kSubstituteFile) return is_number_line;
  return name == kFoundingFile ? is_digest_line : nullptr;
}

// A marker is empty, and a crash can leave a file that has only zeros yet.
Result<bool> has_own_head(const std::filesystem::path& file, HeadTest is_own) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(std::filesystem::symlink_status(file, ignored)))
    return false;
  const net::FileDescriptor opened(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  std::string head(512, '\0');
  const ssize_t size = opened.is_open() ? ::read(opened.get(), head.data(), head.size()) : -1;
  // A running node may have renamed its temporary file meanwhile.
  if (size < 0) return errno == ENOENT ? Result<bool>(true) : net::io_error("read", file);
  head.resize(static_cast<std::size_t>(size));
  return head.find_first_not_of('\0') == std::string::npos || is_own(head);
}

// Adds all in `folder` that etcd or vesper does not put into a folder `member`.
void add_strays_in_member(const std::filesystem::path& folder, std::set<std::string>& strays) {
  std::error_code error;
  if (std::filesystem::is_regular_file(folder, error)) strays.insert(folder);
  for (std::filesystem::recursive_directory_iterator at(folder, error), end; at != end;
       at.increment(error)) {
    const std::filesystem::path name = "member" / at->path().lexically_relative(folder);
    const bool is_in_snap = name.parent_path() == "member/snap";
    const bool is_in_wal = name.parent_path() == "member/wal";
    const bool is_known =
        name == "member/snap" || name == "member/wal" || name == storage::kInnerMarker ||
        name.filename() == "lost+found" ||
        (is_in_snap && (name.filename() == "db" || name.extension() == ".snap")) ||
        (is_in_wal && (name.extension() == ".wal" || name.extension() == ".tmp"));
    if (!is_known) strays.insert(at->path());
    if (!is_known || name.filename() == "lost+found") at.disable_recursion_pending();
  }
}

}  // namespace

bool is_file_of_vesper(const std::filesystem::path& file) {
  const HeadTest test = head_test_for(file.filename());
  if (test == nullptr) return false;
  const Result<bool> is_own = has_own_head(file, test);
  return is_own.ok() && is_own.value();
}

Status refuse_user_files(const std::filesystem::path& directory, bool is_restored_by_etcd) {
  std::error_code error;
  std::vector<std::string> names;
  for (std::filesystem::directory_iterator at(directory, error), end; at != end;
       at.increment(error))
    names.push_back(at->path().filename());
  const auto is_data = [](const std::string& name) {
    return storage::format::segment_of(name) || storage::snapshot_of(name);
  };
  const bool is_formed = net::identity_in(directory).formed();
  // After a restore, the first start is still to come.
  const bool is_restored = is_formed && std::ranges::contains(names, node::kRestoredPlan);
  if (!is_restored && (is_formed || std::ranges::any_of(names, is_data))) return {};

  std::set<std::string> strays;
  for (const std::string& name : names) {
    const HeadTest test = head_test_for(name);
    // The start verifies the files of the restore itself.
    const bool is_of_restore = is_data(name) || name == storage::kIdentityFile ||
                               name == storage::kLineageFile || name == node::kRestoredPlan;
    if (test == nullptr || (is_restored && is_of_restore)) continue;
    const Result<bool> is_own = has_own_head(directory / name, test);
    if (!is_own.ok()) return is_own.error();
    if (!is_own.value()) strays.insert(directory / name);
  }
  add_strays_in_member(directory / "member.converted", strays);
  if (is_restored_by_etcd) add_strays_in_member(directory / "member", strays);
  if (strays.empty()) return {};
  const bool is_one = strays.size() == 1;
  return Error{ErrorCode::kMismatch,
               fmt::format("vesper has not written {}, but a store in this directory could "
                           "overwrite or delete {}. Move {} elsewhere, or use another --data-dir",
                           fmt::join(strays, ", "), is_one ? "that file" : "those files",
                           is_one ? "the file" : "the files")};
}

}  // namespace vesper
