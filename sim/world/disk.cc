#include "sim/world/disk.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/world/draws.h"

namespace vesper::sim {

namespace {

// The time of any operation except a sync.
constexpr Duration kQuickOperation = Duration::microseconds(5);
constexpr std::uint64_t kHalf = 500'000;

bool is_sync(const storage::DiskOp& op) {
  return std::holds_alternative<storage::SyncFile>(op) ||
         std::holds_alternative<storage::SyncDirectory>(op);
}

std::uint64_t transferred_by(const storage::DiskOp& op) {
  if (const auto* write = std::get_if<storage::WriteFile>(&op)) return write->bytes.size();
  const auto* read = std::get_if<storage::ReadFile>(&op);
  return read == nullptr ? 0 : read->bytes.size();
}

Error no_such_file(const char* operation, const std::string& name) {
  return {ErrorCode::kIo, fmt::format("{} {}: no such file", operation, name)};
}

Error no_space(const char* operation, const std::string& name) {
  return {ErrorCode::kNoSpace, fmt::format("{} {}: no space left", operation, name)};
}

}  // namespace

SimDisk::SimDisk(const Options& options, DiskSchedule& schedule)
    : node_(options.node),
      config_(options.config),
      schedule_(schedule),
      latency_(options.random, DrawKey{Purpose::kDiskLatency, node_.value()}),
      crashes_(options.random, DrawKey{Purpose::kDiskCrash, node_.value()}),
      damages_(options.random, DrawKey{Purpose::kDiskCrash, node_.value(), 1}),
      spikes_(options.random, DrawKey{Purpose::kDiskLatency, node_.value(), 1}),
      wrong_places_(options.random, DrawKey{Purpose::kDiskCrash, node_.value(), 2}) {}

void SimDisk::set_config(const DiskSpec& config) {
  config_ = config;
  for (Lane& each : lanes_) each.has_old_latency = true;
}

bool SimDisk::has_old_latency() const {
  return std::ranges::any_of(
      lanes_, [](const Lane& each) { return each.has_old_latency && !each.batches.empty(); });
}

// --- Room ---

std::uint64_t SimDisk::used() const {
  std::uint64_t bytes = 0;
  for (const auto& [name, file] : names_) bytes += files_.at(file).bytes.size();
  return bytes;
}

std::optional<std::uint64_t> SimDisk::size() const {
  const std::uint64_t bytes = config_.size.value().bytes;
  return bytes == 0 ? std::nullopt : std::optional(bytes);
}

storage::Volume SimDisk::measure() {
  if (!size()) return {};
  const std::uint64_t limit = std::min(*size(), capacity_.value_or(*size()));
  return {*size(), limit - std::min(limit, used()), storage::data_bytes(files())};
}

void SimDisk::set_room(std::optional<Room> room) {
  capacity_.reset();
  for_writes_.reset();
  if (!room) return;
  capacity_ = used() + room->bytes;
  if (room->is_in_place) for_writes_ = room->bytes;
}

// --- As the node sees it ---

std::vector<storage::FileInfo> SimDisk::files() const {
  std::vector<storage::FileInfo> files;
  for (const auto& [name, file] : names_) {
    if (name.find('/') == std::string::npos) files.push_back({name, files_.at(file).bytes.size()});
  }
  return files;
}

std::vector<std::string> SimDisk::unsynced_files() const {
  std::vector<std::string> unsynced;
  for (const NameChange& change : name_changes_) {
    if (!change.added.empty()) unsynced.push_back(change.added);
    if (!change.removed.empty()) unsynced.push_back(change.removed);
  }
  for (const auto& [number, file] : files_) {
    if (file.unsynced.empty()) continue;
    for (const auto& [name, named] : names_) {
      if (named == number) unsynced.push_back(name);
    }
  }
  return unsynced;
}

Result<SharedBytes> SimDisk::read(const std::string& name) {
  return read_range(name, {0, SIZE_MAX});
}

Result<SharedBytes> SimDisk::read_range(const std::string& name, storage::FileRange range) {
  // Only lasting errors apply to the reads at start-up: a single error would hit an arbitrary file.
  if (refusals_[static_cast<std::size_t>(DiskOperation::kRead)].all) {
    return *refusal_of(DiskOperation::kRead, name);
  }
  // A start that reads its own lost write, without a crash in between, makes the loss a fault.
  const auto found = names_.find(name);
  if (late_ && !late_->went_to && found != names_.end() && late_->file == found->second) {
    misdeeds_.damages.push_back(
        WriteLost{.node = node_, .offset = late_->offset, .bytes = late_->bytes.size()});
    late_.reset();
  }
  return look_at(name, range);
}

Result<SharedBytes> SimDisk::look_at(const std::string& name, storage::FileRange range) const {
  const auto found = names_.find(name);
  if (found == names_.end()) return no_such_file("read", name);
  const SparseBytes& bytes = files_.at(found->second).bytes;
  range = range.within(bytes.size());
  return SharedBytes::make(range.size,
                           [&](std::span<std::byte> to) { bytes.read(range.offset, to); });
}

void SimDisk::submit(storage::DiskBatch batch) {
  if (is_closed_) return;
  const storage::DiskLane where = batch.lane;
  Lane& to = lane(where);
  to.batches.push_back(std::move(batch));
  if (to.batches.size() == 1) begin(where);
}

void SimDisk::begin(storage::DiskLane where) {
  Duration duration;
  std::uint64_t bytes = 0;
  for (const storage::DiskOp& op : lane(where).batches.front().ops) {
    bytes += transferred_by(op);
    duration = duration + (is_sync(op) ? draw_delay(config_.sync, latency_) : kQuickOperation);
    if (!happens(config_.spikes, spikes_)) continue;
    duration = duration + draw_delay(config_.spike, spikes_);
    ++misdeeds_.spikes;
  }
  lane(where).has_old_latency = false;
  schedule_.transfer(where, bytes, duration);
}

storage::DiskDone SimDisk::finish(storage::DiskLane where) {
  Lane& from = lane(where);
  VESPER_CHECK(!from.batches.empty());
  storage::DiskDone done{std::move(from.batches.front()), {}};
  from.batches.pop_front();
  for (storage::DiskOp& op : done.batch.ops) {
    if (done.status.ok()) done.status = carry_out(op, where);
  }
  if (!from.batches.empty()) begin(where);
  return done;
}

// --- Operations ---

Status SimDisk::carry_out(storage::DiskOp& op, storage::DiskLane where) {
  ++operations_;
  if (is_unlinked_ || is_covered_) {
    misdeeds_.errors.push_back(DiskOperation::kWrite);
    if (is_covered_) return Error{ErrorCode::kCovered, "a volume was mounted over the files"};
    return Error{ErrorCode::kVanished, "the files were deleted"};
  }
  if (const auto* create_file = std::get_if<storage::CreateFile>(&op)) return create(*create_file);
  if (const auto* write_file = std::get_if<storage::WriteFile>(&op))
    return write(*write_file, where);
  if (auto* read_file = std::get_if<storage::ReadFile>(&op)) return read_part(*read_file);
  if (const auto* rename_file = std::get_if<storage::RenameFile>(&op)) return rename(*rename_file);
  if (const auto* remove_file = std::get_if<storage::RemoveFile>(&op)) return remove(*remove_file);
  if (const auto* sync_file = std::get_if<storage::SyncFile>(&op)) return sync(*sync_file);
  if (auto* asked = std::get_if<storage::MeasureVolume>(&op)) {
    asked->volume = measure();
    return {};
  }
  return sync_directory();
}

Status SimDisk::sync_directory() {
  // A single sync error applies to files only.
  if (refusals_[static_cast<std::size_t>(DiskOperation::kSync)].all) {
    return *refusal_of(DiskOperation::kSync, "the directory");
  }
  make_names_durable();
  return {};
}

Status SimDisk::create(const storage::CreateFile& op) {
  if (const auto refused = refusal_of(DiskOperation::kCreate, op.name)) return *refused;
  names_.erase(op.name);
  std::uint64_t size = op.size;
  for (const std::optional<std::uint64_t>& limit : {capacity_, SimDisk::size()}) {
    if (limit) size = std::min(size, *limit - std::min(*limit, used()));
  }
  const std::uint32_t number = next_file_++;
  File& file = files_[number];
  file.bytes = SparseBytes(size);
  file.is_unsynced.resize((size + storage::kSectorBytes - 1) / storage::kSectorBytes);
  names_[op.name] = number;
  name_changes_.push_back({.removed = {}, .added = op.name, .file = number});
  return size == op.size ? Status() : Status(no_space("create", op.name));
}

Status SimDisk::write(const storage::WriteFile& op, storage::DiskLane where) {
  if (const auto refused = refusal_of(DiskOperation::kWrite, op.name)) return *refused;
  const auto found = names_.find(op.name);
  if (found == names_.end()) return no_such_file("write", op.name);
  File& file = files_.at(found->second);
  VESPER_CHECK(op.offset <= file.bytes.size() && op.bytes.size() <= file.bytes.size() - op.offset);
  const std::uint64_t room = for_writes_.value_or(op.bytes.size());
  const std::uint64_t size = std::min<std::uint64_t>(room, op.bytes.size());
  if (for_writes_) *for_writes_ -= size;
  const bool is_whole = size == op.bytes.size();
  if (is_whole && where == storage::DiskLane::kLog && strikes(op, found->second)) return {};
  if (size > 0) put(file, op.offset, ByteView(op.bytes).first(size));
  return size == op.bytes.size() ? Status() : Status(no_space("write", op.name));
}

void SimDisk::put(File& file, std::uint64_t offset, ByteView bytes) {
  while (!bytes.empty()) {
    const std::size_t count = SparseBytes::within_sector(offset, bytes.size());
    const std::uint64_t sector = offset / storage::kSectorBytes;
    SparseBytes::Sector before = file.bytes.replace(offset, bytes.first(count));
    if (!file.is_unsynced[sector]) {
      file.is_unsynced[sector] = true;
      file.unsynced.emplace_back(static_cast<std::uint32_t>(sector), std::move(before));
    }
    bytes = bytes.subspan(count);
    offset += count;
  }
}

Status SimDisk::read_part(storage::ReadFile& op) {
  if (const auto refused = refusal_of(DiskOperation::kRead, op.name)) return *refused;
  const auto found = names_.find(op.name);
  if (found == names_.end()) return no_such_file("read", op.name);
  const File& file = files_.at(found->second);
  VESPER_CHECK(op.offset <= file.bytes.size() && op.bytes.size() <= file.bytes.size() - op.offset);
  file.bytes.read(op.offset, op.bytes);
  // The newest wrong write is not a fault yet (lose_next_write), so a read gets it from a cache.
  if (late_ && late_->file == found->second) {
    const std::uint64_t end =
        std::min(op.offset + op.bytes.size(), late_->offset + late_->bytes.size());
    for (std::uint64_t at = std::max(op.offset, late_->offset); at < end; ++at) {
      op.bytes[at - op.offset] = late_->bytes[at - late_->offset];
    }
  }
  return {};
}

Status SimDisk::rename(const storage::RenameFile& op) {
  if (const auto refused = refusal_of(DiskOperation::kRename, op.from)) return *refused;
  const auto found = names_.find(op.from);
  if (found == names_.end()) return no_such_file("rename", op.from);
  const std::uint32_t number = found->second;
  names_.erase(found);
  names_[op.to] = number;
  name_changes_.push_back({.removed = op.from, .added = op.to, .file = number});
  return {};
}

Status SimDisk::remove(const storage::RemoveFile& op) {
  if (names_.erase(op.name) == 0) return {};  // removing a missing file succeeds
  name_changes_.push_back({.removed = op.name, .added = {}, .file = 0});
  return {};
}

Status SimDisk::sync(const storage::SyncFile& op) {
  if (const auto refused = refusal_of(DiskOperation::kSync, op.name)) return *refused;
  const auto found = names_.find(op.name);
  if (found == names_.end()) return no_such_file("sync", op.name);
  File& file = files_.at(found->second);
  for (const auto& [sector, before] : file.unsynced) file.is_unsynced[sector] = false;
  file.unsynced.clear();
  note_synced(found->second);
  return {};
}

// --- For the world ---

void SimDisk::preset(std::vector<storage::DiskOp> ops) {
  const Range<Size> size = std::exchange(config_.size, {});  // too small a disk begins full
  for (storage::DiskOp& op : ops) {
    VESPER_CHECK(carry_out(op, storage::DiskLane::kBackground).ok());
  }
  config_.size = size;
  VESPER_CHECK(name_changes_.empty());
}

void SimDisk::stop() {
  for (Lane& each : lanes_) {
    if (each.batches.empty()) continue;
    storage::DiskBatch& begun = each.batches.front();
    for (storage::DiskOp& op : begun.ops) {
      if (!carry_out(op, begun.lane).ok()) break;
    }
    each.batches.clear();
  }
  close();
}

Status SimDisk::run_beneath_cover(std::vector<storage::DiskOp> ops) {
  const bool was_covered = std::exchange(is_covered_, false);
  Status status;
  for (std::size_t i = 0; i < ops.size() && status.ok(); ++i)
    status = carry_out(ops[i], storage::DiskLane::kBackground);
  is_covered_ = was_covered;
  return status;
}

void SimDisk::put_marker(const std::string& name) {
  if (has_file(name)) return;
  files_[next_file_] = {};
  names_[name] = durable_names_[name] = next_file_++;
}

std::vector<storage::DiskOp> SimDisk::copy_of_files() const {
  std::vector<storage::DiskOp> ops;
  for (const auto& [name, size] : files()) {
    const SharedBytes bytes = look_at(name).value();
    ops.emplace_back(storage::CreateFile{name, size});
    ops.emplace_back(storage::WriteFile{name, 0, {bytes.view().begin(), bytes.view().end()}});
    ops.emplace_back(storage::SyncFile{name});
  }
  ops.emplace_back(storage::SyncDirectory{});
  return ops;
}

SimDisk::Files SimDisk::exchange_files(Files other) {
  Files shown{std::move(files_), std::move(names_)};
  wipe();
  files_ = std::move(other.by_number);
  names_ = durable_names_ = std::move(other.names);
  return shown;
}

void SimDisk::wipe() {
  is_unlinked_ = false;
  files_.clear();
  names_.clear();
  durable_names_.clear();
  name_changes_.clear();
  late_.reset();
  removed_.clear();
}

std::vector<std::uint64_t> SimDisk::crash(CrashLoss loss) {
  std::vector<std::uint64_t> durable;
  for (Lane& each : lanes_) {
    if (each.batches.empty()) continue;
    // Later batches of the lane have not begun.
    storage::DiskBatch& batch = each.batches.front();
    const std::optional<std::size_t> stop = std::exchange(each.stop_at, std::nullopt);
    const std::uint64_t done = stop ? *stop : crashes_.below(batch.ops.size() + 1);
    Status status;
    for (std::uint64_t i = 0; i < done && status.ok(); ++i)
      status = carry_out(batch.ops[i], batch.lane);
    if (status.ok() && done == batch.ops.size() && batch.lane == storage::DiskLane::kLog) {
      durable.push_back(batch.ticket);
    }
    each.batches.clear();
  }
  catch_up_late_write();
  lose_sectors(loss);
  lose_names(loss);
  catch_up_misdirected_write();
  waits_ = {};
  for (Refusals& each : refusals_) each.next = false;
  misdirects_next_ = false;
  loses_next_ = false;
  is_closed_ = false;
  return durable;
}

void SimDisk::lose_sectors(CrashLoss loss) {
  for (auto& [number, file] : files_) {
    const std::uint64_t kept_prefix =
        loss == CrashLoss::kTear ? crashes_.below(file.unsynced.size() + 1) : 0;
    const bool loses_one = loss == CrashLoss::kLoseSector && !file.unsynced.empty();
    const std::uint64_t lost = loses_one ? crashes_.below(file.unsynced.size()) : 0;
    for (std::uint64_t i = 0; i < file.unsynced.size(); ++i) {
      auto& [sector, before] = file.unsynced[i];
      file.is_unsynced[sector] = false;
      bool is_kept = loss == CrashLoss::kKeep || i < kept_prefix;
      if (loss == CrashLoss::kLoseRandom) is_kept = crashes_.chance_ppm(kHalf);
      if (loses_one) is_kept = i != lost;
      if (is_kept) continue;
      file.bytes.put_back(sector, std::move(before));
    }
    file.unsynced.clear();
  }
}

void SimDisk::lose_names(CrashLoss loss) {
  const std::uint64_t kept_prefix =
      loss == CrashLoss::kTear ? crashes_.below(name_changes_.size() + 1) : 0;
  names_ = durable_names_;
  for (std::uint64_t i = 0; i < name_changes_.size(); ++i) {
    const NameChange& change = name_changes_[i];
    bool is_kept = loss == CrashLoss::kKeep || loss == CrashLoss::kLoseSector || i < kept_prefix;
    if (loss == CrashLoss::kLoseRandom) is_kept = crashes_.chance_ppm(kHalf);
    if (!is_kept) continue;
    if (!change.removed.empty()) names_.erase(change.removed);
    if (!change.added.empty()) names_[change.added] = change.file;
  }
  make_names_durable();
}

// Also drops the files that have no name. No crash can bring them back.
void SimDisk::make_names_durable() {
  keep_removed();
  durable_names_ = names_;
  name_changes_.clear();
  std::vector<std::uint32_t> reachable;
  for (const auto& [name, number] : names_) reachable.push_back(number);
  std::sort(reachable.begin(), reachable.end());
  std::erase_if(files_, [&](const auto& entry) {
    return !std::binary_search(reachable.begin(), reachable.end(), entry.first);
  });
}

void SimDisk::flip_bit(const std::string& name, std::uint64_t offset, unsigned bit) {
  File& file = files_.at(names_.at(name));
  VESPER_CHECK(offset < file.bytes.size() && bit < 8);
  std::array<std::byte, 1> byte;
  file.bytes.read(offset, byte);
  byte[0] ^= static_cast<std::byte>(1U << bit);
  file.bytes.write(offset, byte);
}

void SimDisk::lose_sector(const std::string& name, std::uint64_t offset) {
  File& file = files_.at(names_.at(name));
  VESPER_CHECK(offset < file.bytes.size());
  const std::uint64_t begin = offset / storage::kSectorBytes * storage::kSectorBytes;
  const std::uint64_t end = std::min(begin + storage::kSectorBytes, file.bytes.size());
  file.bytes.write(begin, std::vector<std::byte>(end - begin, storage::kUnreadable));
}

}  // namespace vesper::sim
