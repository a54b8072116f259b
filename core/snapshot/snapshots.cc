#include "core/snapshot/snapshots.h"

#include "core/raft/peer_view.h"
#include "core/raft/raft.h"
#include "core/snapshot/loader.h"

namespace vesper::node {

namespace {

bool is_crossed(std::uint64_t before, std::uint64_t now, std::uint64_t step) {
  return before / step != now / step;
}

std::uint64_t keys_and_history(const kv::StateMachine& machine) {
  return machine.store().memory() + machine.store().keys().history_memory();
}

// At most `most`. A follower that is only a little behind must not need a snapshot.
Index held_by_live_members(const raft::Raft& raft, Index most) {
  const auto* leader = std::get_if<raft::Leader>(&raft.role());
  if (leader == nullptr) return most;
  const auto peers = raft::PeerView::at_newest_message(raft.config(), *leader);
  for (const raft::Progress& each : leader->progress) {
    if (each.member() != raft.id() && each.match() > raft.log().base().index &&
        peers.is_heard(each, raft::Silence::kElection))
      most = std::min(most, each.match());
  }
  return most;
}

}  // namespace

// --- Start ---

Status Snapshots::recover(ClusterId cluster, kv::StateMachine& machine,
                          raft::Configuration& configuration, std::uint64_t memory_max) {
  cluster_ = cluster;
  auto files = disk_->list();
  if (!files.ok()) return files.error();
  for (const storage::FileInfo& file : files.value()) {
    if (storage::snapshot_of(file.name)) found_.push_back(file.name);
    if (file.name == storage::kSnapshotTemporary || file.name == storage::kIncomingTemporary) {
      leftovers_.push_back(file.name);
    }
  }
  if (found_.empty()) return {};
  std::sort(found_.begin(), found_.end());  // by index: the names have the same length
  // Only the newest is needed: older ones are removed after it is durable.
  const std::string& name = found_.back();
  leftovers_.insert(leftovers_.end(), found_.begin(), found_.end() - 1);
  const auto is_it = [&](const storage::FileInfo& file) { return file.name == name; };
  const storage::FileInfo& file = *std::find_if(files.value().begin(), files.value().end(), is_it);
  SnapshotLoader loader(file.size, cluster, sessions_, memory_max);
  if (Status loaded = loader.load(storage::source_of(*disk_, file), name); !loaded.ok()) {
    if (loader.has_configuration()) {
      members_of_damaged_ = Members{loader.header().last.index, loader.take_configuration()};
    }
    return loaded;
  }
  const raft::SnapshotId id = loader.id();
  if (storage::snapshot_name(id.last.index) != name) {
    return Error{ErrorCode::kCorruption, name + " at offset 0: the snapshot of another position"};
  }
  files_.push_back({id, loader.header().log_bytes, {}});
  recovered_memory_ = loader.memory();
  if (!loader.is_whole()) return Error{ErrorCode::kLimit, name + " does not fit into memory"};
  machine = loader.take_machine();
  peak_memory_ = keys_and_history(machine);
  configuration = loader.take_configuration();
  log_bytes_ = loader.header().log_bytes;
  applied_ = id.last;
  return {};
}

// --- Making one ---

bool Snapshots::is_due(std::uint64_t entries, std::uint64_t bytes) const {
  if (making_ || !fits_) return false;
  if (!is_crossed(entries - 1, entries, options_.entries) &&
      !is_crossed(log_bytes_, bytes, options_.bytes)) {
    return false;
  }
  return files_.empty() || bytes - files_.back().log_bytes >= files_.back().id.bytes;
}

// A restart or a new member replays the log, and would need the memory of the store's peak. The
// snapshot costs less than what was removed.
bool Snapshots::has_shrunk(const kv::StateMachine& machine) {
  const std::uint64_t memory = keys_and_history(machine);
  peak_memory_ = std::max(peak_memory_, memory);
  if (peak_memory_ - memory <= std::max(memory, options_.bytes / 8)) return false;
  peak_memory_ = memory;
  return true;
}

void Snapshots::on_applied(const raft::Entry& entry, const raft::Raft& raft,
                           kv::StateMachine& machine) {
  const std::uint64_t entries = entry.index().value();
  const std::uint64_t bytes = log_bytes_ + entry.record().size();
  const bool due = is_due(entries, bytes) || is_postponed_;
  if (due && wanted_ <= newest().last.index) next_cause_ = SnapshotCause::kLogGrew;
  log_bytes_ = bytes;
  applied_ = entry.position();
  if (has_shrunk(machine)) {
    want(entry.index(), SnapshotCause::kStoreShrank);
    shorten_trail(held_by_live_members(raft, entry.index()));
  }
  is_postponed_ = due && !machine.can_capture();
  if (due && !is_postponed_)
    begin(entry.position(), raft.configurations().at(entry.index()), machine);
}

void Snapshots::begin(LogPosition last, const raft::Configuration& configuration,
                      kv::StateMachine& machine) {
  is_postponed_ = false;
  was_refused_ |= !fits_;
  if (!fits_) return;
  const storage::SnapshotHeader end{.cluster = cluster_, .last = last, .log_bytes = log_bytes_};
  making_.emplace(
      Making{.writer = SnapshotWriter(end, configuration, machine), .cause = next_cause_});
  std::erase(leftovers_, storage::kSnapshotTemporary);  // creating the file replaces it
  // Reserves the whole file at once, so that a full disk is noticed before the work.
  making_ticket_ = submit({storage::CreateFile{.name = storage::kSnapshotTemporary,
                                               .size = making_->header().file_bytes(),
                                               .is_written = false}});
}

// Writes the next piece, when the last one is written.
void Snapshots::go_on(const raft::Raft& raft, kv::StateMachine& machine) {
  if (!making_ || making_ticket_) return;
  Making& making = *making_;
  std::vector<storage::DiskOp> ops;
  if (!making.writer.has_all()) {
    std::vector<std::byte> blocks = making.writer.take_blocks(machine, options_.io_bytes());
    const std::uint64_t offset = making.written;
    making.written += blocks.size();
    making.unsynced += blocks.size();
    ops.emplace_back(storage::WriteFile{storage::kSnapshotTemporary, offset, std::move(blocks)});
  }
  if (making.writer.has_all()) {
    VESPER_CHECK(making.written == making.header().file_bytes());
    // A snapshot must not include entries that are not durable here.
    if (raft.durable() < making.header().last.index) {
      if (ops.empty()) return;
    } else {
      making.is_closing = true;
      ops.emplace_back(storage::SyncFile{storage::kSnapshotTemporary});
      ops.emplace_back(storage::RenameFile{storage::kSnapshotTemporary,
                                           storage::snapshot_name(making.header().last.index)});
      ops.emplace_back(storage::SyncDirectory{});
    }
  } else if (making.unsynced >= options_.sync_bytes) {
    making.unsynced = 0;
    ops.emplace_back(storage::SyncFile{storage::kSnapshotTemporary});
  }
  making_ticket_ = submit(std::move(ops));
}

void Snapshots::finish() {
  const Making& making = *making_;
  const File file{{making.header().last, making.written, making.writer.checksum()},
                  making.header().log_bytes,
                  {},
                  making.cause};
  making_.reset();
  add(file);
}

bool Snapshots::yield_to_log(Index durable) {
  if (making_ && !making_ticket_ && making_->header().last.index > durable) give_up_making();
  return applied_.index > durable;
}

// The incomplete file only takes room, so it is removed.
void Snapshots::give_up_making() {
  if (making_) ends_capture_ = true;
  making_.reset();
  making_ticket_.reset();
  leftovers_.emplace_back(storage::kSnapshotTemporary);
  was_refused_ = true;
}

// A leader's snapshot that arrived meanwhile may be newer.
void Snapshots::add(File file) {
  const auto at =
      std::lower_bound(files_.begin(), files_.end(), file.id.last.index,
                       [](const File& each, Index index) { return each.id.last.index < index; });
  if (at != files_.end() && at->id.last.index == file.id.last.index) {
    *at = file;
  } else {
    files_.insert(at, file);
  }
  trail_.reset();
}

void Snapshots::on_installed(const raft::SnapshotId& id, std::uint64_t log_bytes) {
  // A snapshot that is being made is older, and the state that it captures is gone.
  if (making_ && !making_->is_closing) {
    making_.reset();
    leftovers_.emplace_back(storage::kSnapshotTemporary);
  }
  add({id, log_bytes, {}, SnapshotCause::kReceived});
  log_bytes_ = log_bytes;
  applied_ = id.last;
  was_refused_ = false;
  ends_capture_ = false;
  is_postponed_ = false;
}

// --- Followers ---

void Snapshots::discard(const raft::SnapshotId& id) {
  // This node made the same snapshot, or is making it: the file has the same name.
  if (making_ && making_->header().last.index == id.last.index) return;
  const auto is_it = [&](const File& file) { return file.id.last.index == id.last.index; };
  if (std::any_of(files_.begin(), files_.end(), is_it)) return;
  submit({storage::RemoveFile{storage::snapshot_name(id.last.index)}});
}

void Snapshots::read(const raft::ChunkWanted& wanted) {
  // The snapshot may have been removed since the follower fell silent.
  const auto is_it = [&](const File& file) { return file.id == wanted.snapshot; };
  if (std::none_of(files_.begin(), files_.end(), is_it)) return;
  // Raft repeats its request while the disk hangs.
  const auto is_under_way = [&](const auto& read) { return read.second.chunk == wanted; };
  if (std::any_of(reads_.begin(), reads_.end(), is_under_way)) return;
  begin_read({.snapshot = wanted.snapshot, .chunk = wanted}, wanted.offset, options_.chunk_bytes);
}

void Snapshots::begin_read(Read read, std::uint64_t offset, std::uint64_t most) {
  const auto size = static_cast<std::size_t>(std::min(most, read.snapshot.bytes - offset));
  const std::uint64_t ticket =
      submit({storage::ReadFile{.name = storage::snapshot_name(read.snapshot.last.index),
                                .offset = offset,
                                .bytes = std::vector<std::byte>(size)}});
  reads_.emplace(ticket, std::move(read));
}

Status Snapshots::on_disk_done(storage::DiskDone done, Instant now, raft::Raft& raft) {
  if (!done.status.ok()) {
    if (done.status.error().code != ErrorCode::kNoSpace) return done.status.error();
    // The batch may belong to a snapshot that a leader's snapshot has replaced.
    if (making_ticket_ == done.batch.ticket) give_up_making();
    return {};
  }
  if (making_ticket_ == done.batch.ticket) {
    making_ticket_.reset();
    was_refused_ = false;
    if (making_ && making_->is_closing) finish();
    return {};
  }
  const auto found = reads_.find(done.batch.ticket);
  if (found == reads_.end()) return {};
  const auto& [id, chunk, part, requests] = found->second;
  const auto& [name, offset, bytes] = std::get<storage::ReadFile>(done.batch.ops.front());
  const Status verified = storage::verify_blocks(
      {.cluster = cluster_, .last = id.last, .file_bytes = id.bytes}, offset, bytes);
  if (!verified.ok()) return Error{verified.error().code, name + " " + verified.error().message};
  const SharedBytes piece = SharedBytes::copy_of(bytes);
  if (chunk) raft.chunk_read(now, *chunk, piece);
  for (const RequestId request : requests) parts_read_.push_back({request, piece});
  reads_.erase(found);
  return {};
}

bool Snapshots::read_part(RequestId request, Index last, std::uint64_t offset, Instant kept_until) {
  const auto is_it = [&](const File& file) { return file.id.last.index == last; };
  const auto file = std::find_if(files_.begin(), files_.end(), is_it);
  if (file == files_.end() || offset % storage::kSnapshotBlockBytes != 0) return false;
  if (offset >= file->id.bytes) return false;
  file->kept_until = kept_until;
  // One read serves all requests for the same part: clients ask again while the disk hangs.
  for (auto& [ticket, read] : reads_) {
    if (read.snapshot != file->id || read.part != offset) continue;
    read.requests.push_back(request);
    return true;
  }
  begin_read({.snapshot = file->id, .part = offset, .requests = {request}}, offset,
             options_.io_bytes());
  return true;
}

// --- Turns ---

void Snapshots::turn(Instant now, raft::Raft& raft, kv::StateMachine& machine,
                     const storage::WalIndex& log) {
  if (!leftovers_.empty() && !making_) {
    std::vector<storage::DiskOp> ops;
    for (std::string& name : std::exchange(leftovers_, {})) {
      ops.emplace_back(storage::RemoveFile{std::move(name)});
    }
    submit(std::move(ops));
  }
  if (std::exchange(ends_capture_, false) && !making_) machine.end_capture();
  const bool tries_again = std::exchange(tries_again_, false);
  const bool begins = was_refused_ ? tries_again : wanted_ > newest().last.index;
  if ((begins || is_postponed_) && !making_ && !making_ticket_) {
    is_postponed_ = !machine.can_capture();
    if (!is_postponed_) begin(applied_, raft.configurations().at(applied_.index), machine);
  }
  go_on(raft, machine);
  if (files_.empty()) return;
  // Raft may not know the newest snapshot yet; its entries are durable, as compact requires.
  if (!trail_) {
    trail_ = trail_of(newest().last.index, log);
    peak_memory_ = std::max(peak_memory_, keys_and_history(machine));  // it may be a leader's
  }
  if (const Index needed = raft::needed_after(raft, Index(0)); needed < newest().last.index) {
    const auto is_sent = [&](const File& file) { return raft::sends_snapshot(raft, file.id); };
    std::uint64_t kept = newest().bytes + limits::kSendingLogFactor * options_.bytes;
    // A member that lags so far after its snapshot is better off with another one.
    if (std::ranges::none_of(files_, is_sent)) kept = std::min(kept, 8 * newest().bytes);
    kept += log.find(needed.next()).entry_bytes;  // the member may need only the end of that extent
    sending_floor_ = log.reach_back(newest().last.index, kept);
  }
  const Index step = raft.log().evicted().plus(options_.slice);
  raft.compact(newest(), std::min(cut(raft), step));
  remove_unused(now, raft);
}

// Of the entries in this snapshot, those after the returned index stay in the log.
Index Snapshots::trail_of(Index last, const storage::WalIndex& log) const {
  const Index by_count(last.value() - std::min(last.value(), options_.trailing_entries));
  return std::max(by_count, log.reach_back(last, options_.trailing_bytes));
}

std::uint64_t Snapshots::memory() const {
  const auto piece = [](std::uint64_t file) {
    return std::min<std::uint64_t>(file, limits::kSnapshotChunkBytes);
  };
  std::uint64_t sum = making_ ? piece(making_->header().file_bytes()) : 0;
  for (const auto& [ticket, read] : reads_) sum += piece(read.snapshot.bytes);
  return sum;
}

bool Snapshots::has_more(const raft::Raft& raft) const {
  return !files_.empty() && cut(raft) > raft.log().base().index;
}

Index Snapshots::cut(const raft::Raft& raft) const {
  if (!trail_) return Index(0);
  const Index last = newest().last.index;
  // A follower that has installed a snapshot needs the entries after it, or it never catches up.
  const Index floor = std::max(sending_floor_, std::min(served_from_, last));
  return std::min({last, std::max(*trail_, trail_min_), raft::needed_after(raft, floor)});
}

std::uint64_t Snapshots::file_bytes() const {
  std::uint64_t sum = making_bytes();
  for (const File& file : files_) sum += file.id.bytes;
  return sum;
}

void Snapshots::remove_unused(Instant now, const raft::Raft& raft) {
  std::vector<storage::DiskOp> ops;
  for (std::size_t i = 0; i + 1 < files_.size();) {
    const raft::SnapshotId& id = files_[i].id;
    const bool is_read = std::any_of(reads_.begin(), reads_.end(), [&](const auto& read) {
      return read.second.chunk && read.second.snapshot == id;
    });
    // Raft gives up a snapshot that its log no longer follows.
    const bool is_abandoned = id.last.index < std::min(served_from_, raft.log().base().index);
    if (is_read ||
        (!is_abandoned && (now < files_[i].kept_until || raft::sends_snapshot(raft, id)))) {
      ++i;
      continue;
    }
    ops.emplace_back(storage::RemoveFile{storage::snapshot_name(id.last.index)});
    files_.erase(files_.begin() + static_cast<std::ptrdiff_t>(i));
  }
  if (!ops.empty()) submit(std::move(ops));
}

std::uint64_t Snapshots::submit(std::vector<storage::DiskOp> ops) {
  const std::uint64_t ticket = ++last_ticket_;
  disk_->submit({storage::DiskLane::kBackground, ticket, std::move(ops)});
  return ticket;
}

}  // namespace vesper::node
