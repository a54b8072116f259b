#include "apps/vesperctl/undo/plan_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <cstdlib>

#include "apps/state_folder.h"
#include "apps/vesperctl/backup/part_file.h"
#include "core/base/text.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl::undoing {

namespace {

constexpr std::uint8_t kEndOfPlan = 0xff;

std::optional<SavedPlan> decode_plan(std::string_view file) {
  const std::size_t line = file.find('\n');
  const auto until = parse_integer<kv::Revision>(file.substr(0, line));
  if (!until || line == std::string_view::npos) return std::nullopt;
  SavedPlan plan{.until = *until};
  ByteReader in(as_bytes(file.substr(line + 1)));
  for (std::uint8_t fate = in.u8(); fate != kEndOfPlan; fate = in.u8()) {
    const bool has_existed = in.u8() != 0;
    const std::uint64_t hash = in.u64();
    const Result<kv::Record> record = kv::Record::decode(in.sized());
    if (!record.ok() || !record.value() || record.value().hash() != hash) return std::nullopt;
    plan.keys.push_back({record.value(), static_cast<Fate>(fate), has_existed});
  }
  plan.checked = static_cast<kv::Revision>(in.u64());
  return in.ok() ? std::optional(std::move(plan)) : std::nullopt;
}

Status write_plan(const Plan& plan, const std::filesystem::path& path) {
  constexpr std::size_t kBufferBytes = std::size_t{1024} * 1024;
  std::error_code ignored;  // creating the file will report a more useful error
  std::filesystem::create_directories(path.parent_path(), ignored);
  PartFile file(path);
  VESPER_TRY(file.begin());
  VESPER_TRY(file.append(fmt::format("{}\n", plan.until())));
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  for (const Repair* each : plan.repairs()) {
    const kv::Record record =
        each->wanted ? each->wanted : kv::Record::tombstone(each->key(), plan.until());
    out.u8(static_cast<std::uint8_t>(each->fate));
    out.u8(each->has_existed ? 1 : 0);
    out.u64(record.hash());
    out.sized(record.encoded());
    if (bytes.size() < kBufferBytes) continue;
    VESPER_TRY(file.append(as_text(bytes)));
    bytes.clear();
  }
  out.u8(kEndOfPlan);
  out.u64(static_cast<std::uint64_t>(plan.checked()));
  VESPER_TRY(file.append(as_text(bytes)));
  return file.finish();
}

}  // namespace

// The temporary folder is a fallback, because the home folder is often read-only in a container,
// and a system service may have no home folder.
PlanFile::PlanFile(std::int64_t cluster, kv::KeyRange keys, const std::string& goal) {
  const std::string name =
      fmt::format("undo-{:016x}-{}-{:016x}", static_cast<std::uint64_t>(cluster), goal,
                  kv::Record({.key = keys.key, .value = keys.end}).hash());
  if (const auto folder = app::state_folder()) places_.push_back(*folder / name);
  const char* const variable = std::getenv("TMPDIR");
  const std::filesystem::path temporary =
      variable == nullptr || *variable == '\0' ? "/tmp" : variable;
  places_.push_back(temporary / fmt::format("vesper-{}-{}", ::geteuid(), name));
}

Result<std::optional<SavedPlan>> PlanFile::read() {
  for (const std::filesystem::path& place : places_) {
    const net::FileDescriptor file(
        ::open(place.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    // Ignore a file of another user, who could otherwise dictate what the undo writes.
    if (struct stat found{}; ::fstat(file.get(), &found) != 0 || found.st_uid != ::geteuid())
      continue;
    path_ = place;
    const Result<SharedBytes> bytes = net::read_whole(file, path_);
    if (!bytes.ok()) return bytes.error();
    if (auto plan = decode_plan(bytes.value().text())) return plan;
    return Error{ErrorCode::kCorruption,
                 "the saved plan is damaged; to start anew, delete " + path_};
  }
  return std::optional<SavedPlan>();
}

Status PlanFile::write(const Plan& plan) {
  Status written;
  for (const std::filesystem::path& place : places_) {
    written = write_plan(plan, place);
    if (!written.ok()) continue;
    path_ = place;
    break;
  }
  return written;
}

void PlanFile::remove() const {
  std::error_code ignored;
  for (const std::filesystem::path& place : places_) std::filesystem::remove(place, ignored);
}

}  // namespace vesper::ctl::undoing
