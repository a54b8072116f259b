#include "core/node/driver/backups.h"

#include <algorithm>

#include "core/base/memory_plan.h"

namespace vesper::node {

// --- Opening ---

void Backups::take(RequestId id, const OpenBackup& request) {
  if (!make_room()) return in_.answers.add(id, Overloaded{Overload::kBackups});
  open_.push_back(
      {.id = id, .form = request.form, .deadline = in_.clock.now() + in_.options.call_timeout});
}

void Backups::offer() {
  if (make_room()) open_.emplace_back();
}

std::optional<BackupOpened> Backups::offered() const {
  std::optional<BackupOpened> newest;
  for (const Open& each : open_) {
    if (!each.id) newest = each.opened;
  }
  return newest;
}

// Returns whether another backup may open, and closes a finished or stalled backup if necessary.
// Each backup needs memory for a reference to every record. Two backups are always allowed: before
// a compaction, the table's list of changes needed at least as much memory as two backups do.
bool Backups::make_room() {
  constexpr std::uint64_t kBackupsMax = 16;
  const kv::Store& store = in_.machine.store();
  const std::uint64_t each_needs =
      kv::kReferenceBytes * (store.size() + store.lease_count()) + 2 * in_.part_bytes;
  const std::uint64_t further = MemoryPlan(in_.options.memory_limit).buffers() / 2 / each_needs;
  if (open_.size() < std::min(2 + further, kBackupsMax)) return true;
  auto leaving = std::ranges::find_if(open_, &Open::is_done);
  if (leaving == open_.end()) {
    leaving = std::ranges::find_if(open_, [this, now = in_.clock.now()](const Open& each) {
      return each.opened && now - each.read_at >= in_.waits.of(kBackupStalled);
    });
  }
  if (leaving == open_.end()) return false;
  open_.erase(leaving);
  return true;
}

bool Backups::is_awaiting_state() const {
  return std::ranges::any_of(open_, &Open::awaits_state);
}

bool Backups::serve() {
  kv::Work work(4 * in_.options.slice_keys);  // enough to collect keys faster than writes add them
  bool has_more = false;
  for (Open& each : open_) {
    if (each.opened || (!each.backup && !in_.machine.can_capture())) continue;
    if (!each.backup) {
      const bool has_records = each.form == OpenBackup::Form::kRecords;
      each.backup.emplace(
          in_.capture(has_records ? BackupImage::Form::kRecords : BackupImage::Form::kBlocks));
    }
    each.backup->collect(work);
    if (!each.backup->is_collected()) {
      has_more = true;
      continue;
    }
    each.opened = {each.backup->header().last.index, each.backup->header().file_bytes()};
    each.read_at = in_.clock.now();
    if (each.id) in_.answers.add(*each.id, *each.opened);
  }
  return has_more;
}

// --- Reading ---

BackupPart Backups::read(Open& open) {
  open.read_at = in_.clock.now();
  BackupPart part = open.backup->take(in_.part_bytes);
  if (part.is_last) open.backup.reset();
  return part;
}

void Backups::take(RequestId id, const ReadBackup& request) {
  const auto open = std::ranges::find(open_, std::optional(request.backup), &Open::id);
  if (open == open_.end() || !open->opened || open->is_done())
    return in_.answers.add(id, BackupRead());
  in_.answers.add(id, std::make_shared<const BackupPart>(read(*open)));
  if (open->is_done()) open_.erase(open);
}

// Backups of the same log index have the same bytes, so any such backup that is at the requested
// offset can serve the request.
bool Backups::take(RequestId id, const ReadSnapshot& request) {
  Open* found = nullptr;
  for (Open& each : open_) {
    if (each.form != OpenBackup::Form::kByOffset || !each.opened) continue;
    if (each.opened->index != request.snapshot) continue;
    if (each.backup && each.offset == request.offset) {
      each.last_part = read(each).blocks;
      each.offset += each.last_part.size();
      found = &each;
      break;
    }
    if (each.offset - each.last_part.size() == request.offset) found = &each;
  }
  if (found != nullptr) in_.answers.add(id, SnapshotRead{found->last_part});
  return found != nullptr;
}

// --- Memory ---

bool Backups::follow(const kv::Work& work) {
  bool has_more = false;
  for (Open& each : open_) has_more |= each.backup && each.backup->follow(work);
  return has_more;
}

std::optional<kv::Revision> Backups::oldest_revision() const {
  std::optional<kv::Revision> oldest = INT64_MAX;
  for (const Open& each : open_) {
    if (each.backup) oldest = std::min(oldest, each.backup->oldest_revision());
  }
  return oldest;
}

std::uint64_t Backups::kept_memory() const {
  std::uint64_t sum = 0;
  for (const Open& each : open_) sum += each.kept_memory();
  return sum;
}

std::uint64_t Backups::excess_memory() const {
  const std::uint64_t kept = kept_memory();
  return kept - std::min(kept, MemoryPlan(in_.options.memory_limit).buffers());
}

// --- Closing ---

void Backups::expire(Instant now, bool is_memory_tight) {
  open_.remove_if([&](const Open& each) {
    return each.form == OpenBackup::Form::kByOffset && each.opened &&
           now - each.read_at >= in_.waits.of(kBackupAbandoned);
  });
  const bool have_excess = excess_memory() > 0;
  auto slowest = open_.end();
  for (auto each = open_.begin(); is_memory_tight && each != open_.end(); ++each) {
    const bool is_in_the_way =
        (have_excess && each->kept_memory() > 0) || (each->backup && each->backup->awaits_reader());
    if (each->opened && is_in_the_way &&
        (slowest == open_.end() || each->read_at < slowest->read_at))
      slowest = each;
  }
  if (slowest == open_.end()) return on_write_admitted();
  // Close the slowest backup early enough that the delayed writes can finish before their timeout.
  const bool is_late =
      delayed_since_ <= now && now - delayed_since_ >= in_.options.call_timeout / 3;
  if (is_late || now - slowest->read_at >= in_.waits.of(kBackupStalled)) open_.erase(slowest);
}

void Backups::take(RequestId id, const CloseBackup& request) {
  if (const auto open = std::ranges::find(open_, std::optional(request.backup), &Open::id);
      open != open_.end()) {
    if (!open->opened) in_.answers.add(request.backup, Rejected());
    open_.erase(open);
  }
  in_.answers.add(id, Cancelled());
}

void Backups::release_store() {
  open_.remove_if([](const Open& each) { return each.opened.has_value(); });
  for (Open& each : open_) each.backup.reset();
}

void Backups::expire_requests(Instant now) {
  if (open_.empty()) return;
  open_.remove_if([&](const Open& each) {
    const bool ends = each.id && each.awaits_state() && now >= each.deadline;
    if (ends) in_.answers.add(*each.id, Rejected());
    return ends;
  });
}

Instant Backups::next_deadline() const {
  Instant first = Instant::never();
  for (const Open& each : open_) {
    if (each.awaits_state()) first = std::min(first, each.deadline);
  }
  return first;
}

void Backups::verify() const {
  for (const Open& each : open_) {
    VESPER_CHECK(!each.opened || !each.backup || each.backup->is_collected());
    if (each.backup) each.backup->verify();
    VESPER_CHECK(each.last_part.size() <= each.offset);
    // Only a backup that is read by offset may lack an id, or stay open after its last part.
    VESPER_CHECK(each.form == OpenBackup::Form::kByOffset || (each.id && !each.is_done()));
  }
}

}  // namespace vesper::node
