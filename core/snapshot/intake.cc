#include "core/snapshot/intake.h"

#include "core/raft/raft.h"

namespace vesper::node {

Status SnapshotIntake::take(const raft::ChunkReceived& chunk, ClusterId cluster, Load how) {
  if (chunk.offset == 0) {
    drop();
    unfinished_ = chunk.snapshot.last.index;
    const std::uint64_t room =
        how == Load::kAtOnce && complete_.empty() ? store_room(memory_limit_) : 0;
    incoming_.emplace(
        Incoming{.id = chunk.snapshot,
                 .loader = SnapshotLoader(chunk.snapshot.bytes, cluster, sessions_, room)});
  }
  if (!incoming_ || incoming_->id != chunk.snapshot || incoming_->loader.fed() != chunk.offset) {
    return Error{ErrorCode::kMismatch, "the piece before it is missing"};
  }
  if (Status loaded = load(chunk); !loaded.ok()) {
    drop();
    if (loaded.error().code == ErrorCode::kLimit) remove_temporary();
    return loaded;
  }
  write(chunk);
  return {};
}

void SnapshotIntake::drop() {
  if (incoming_) retire(incoming_->loader.take_machine());
  incoming_.reset();
}

Status SnapshotIntake::load(const raft::ChunkReceived& chunk) {
  SnapshotLoader& loader = incoming_->loader;
  VESPER_TRY(loader.feed(chunk.bytes.view()));
  if (loader.header().last != chunk.snapshot.last) {
    return Error{ErrorCode::kMismatch, "at offset 0: the header belongs to another snapshot"};
  }
  if (!loader.is_complete()) return {};
  if (loader.id() != chunk.snapshot) {
    return Error{ErrorCode::kCorruption, "the pieces do not belong to one snapshot"};
  }
  VESPER_TRY(loader.finish());
  if (loader.memory() <= store_room(memory_limit_)) return {};
  return does_not_fit("the leader's snapshot", {loader.memory(), loader.memory()}, memory_limit_);
}

void SnapshotIntake::write(const raft::ChunkReceived& chunk) {
  Incoming& incoming = *incoming_;
  std::vector<storage::DiskOp> ops;
  if (chunk.offset == 0) {
    has_leftover_ = false;  // creating the file replaces it
    ops.emplace_back(storage::CreateFile{
        .name = storage::kIncomingTemporary, .size = chunk.snapshot.bytes, .is_written = false});
  }
  const ByteView bytes = chunk.bytes.view();
  ops.emplace_back(storage::WriteFile{storage::kIncomingTemporary, chunk.offset,
                                      std::vector<std::byte>(bytes.begin(), bytes.end())});
  incoming.unsynced += bytes.size();
  const bool is_last = incoming.loader.is_complete();
  if (is_last || incoming.unsynced >= options_.sync_bytes) {
    incoming.unsynced = 0;
    ops.emplace_back(storage::SyncFile{storage::kIncomingTemporary});
  }
  if (is_last) {
    ops.emplace_back(storage::RenameFile{storage::kIncomingTemporary,
                                         storage::snapshot_name(chunk.snapshot.last.index)});
    ops.emplace_back(storage::SyncDirectory{});
  }
  incoming.ticket = ++last_ticket_;
  disk_->submit({storage::DiskLane::kBackground, incoming.ticket, std::move(ops)});
  // Even if another snapshot arrives next, this one's file exists and must be handled.
  if (is_last) {
    complete_.push_back({std::move(incoming), false});
    incoming_.reset();
  }
}

Status SnapshotIntake::on_disk_done(const storage::DiskDone& done, Instant now, raft::Raft& raft) {
  if (!done.status.ok()) {
    if (done.status.error().code != ErrorCode::kNoSpace) return done.status.error();
    on_refused(done.batch.ticket, raft);
    return {};
  }
  if (read_ticket_ == done.batch.ticket) {
    return on_read(std::get<storage::ReadFile>(done.batch.ops.front()));
  }
  was_refused_ = false;
  // There may be no match: the batch may belong to a snapshot that another one has replaced.
  for (Complete& each : complete_) {
    if (each.incoming.ticket == done.batch.ticket) each.is_durable = true;
  }
  if (incoming_ && incoming_->ticket == done.batch.ticket) {
    raft.chunk_stored(now, incoming_->id, incoming_->loader.fed());
  }
  return {};
}

// The disk was full: treats the whole snapshot as lost. Its file only takes room, so it is removed,
// unless another snapshot already uses it.
void SnapshotIntake::on_refused(std::uint64_t ticket, raft::Raft& raft) {
  was_refused_ = unfinished_.has_value();
  if (incoming_ && incoming_->ticket == ticket) {
    raft.chunk_refused(incoming_->id);
    drop();
  }
  has_leftover_ = !incoming_;
  const auto is_it = [&](const Complete& each) { return each.incoming.ticket == ticket; };
  const auto whole = std::find_if(complete_.begin(), complete_.end(), is_it);
  if (whole == complete_.end()) return;
  raft.chunk_refused(whole->incoming.id);
  retire(whole->incoming.loader.take_machine());
  complete_.erase(whole);
}

void SnapshotIntake::give_up(Index reached) {
  if (!unfinished_ || *unfinished_ > reached) return;
  unfinished_.reset();
  drop();
  has_leftover_ = true;
  was_refused_ = false;
}

void SnapshotIntake::abandon(raft::Raft& raft) {
  if (!incoming_) return;
  raft.chunk_refused(incoming_->id);
  give_up(incoming_->id.last.index);
}

SnapshotIntake::Whole SnapshotIntake::take_whole() {
  VESPER_CHECK(has_whole());
  Incoming& incoming = complete_.front().incoming;
  if (!incoming_ && !was_refused_ && unfinished_ == incoming.id.last.index) unfinished_.reset();
  Whole whole{incoming.id, incoming.loader.header().log_bytes, incoming.loader.take_configuration(),
              incoming.loader.take_machine()};
  complete_.pop_front();
  is_reloading_ = false;
  return whole;
}

std::optional<raft::SnapshotId> SnapshotIntake::unloaded() const {
  if (!has_durable() || has_whole() || is_reloading_) return std::nullopt;
  return complete_.front().incoming.id;
}

void SnapshotIntake::skip_unloaded() {
  VESPER_CHECK(unloaded().has_value());
  retire(complete_.front().incoming.loader.take_machine());
  complete_.pop_front();
}

void SnapshotIntake::reload(kv::StateMachine old) {
  VESPER_CHECK(unloaded().has_value());
  Incoming& first = complete_.front().incoming;
  retire(std::move(old));
  retire(first.loader.take_machine());
  first.loader = SnapshotLoader(first.id.bytes, first.loader.header().cluster, sessions_);
  is_reloading_ = true;
}

void SnapshotIntake::read_next() {
  const Incoming& first = complete_.front().incoming;
  if (first.loader.is_complete()) return;
  const auto range =
      storage::FileRange{first.loader.fed(), options_.io_bytes()}.within(first.id.bytes);
  storage::DiskBatch batch{storage::DiskLane::kBackground, ++last_ticket_, {}};
  batch.ops.emplace_back(storage::ReadFile{storage::snapshot_name(first.id.last.index),
                                           range.offset, std::vector<std::byte>(range.size)});
  read_ticket_ = batch.ticket;
  disk_->submit(std::move(batch));
}

Status SnapshotIntake::on_read(const storage::ReadFile& read) {
  read_ticket_.reset();
  Incoming& first = complete_.front().incoming;
  Status status = first.loader.feed(read.bytes);
  if (status.ok() && first.loader.is_complete()) {
    status = first.loader.id() == first.id
                 ? first.loader.finish()
                 : Error{ErrorCode::kCorruption, "at offset 0: this is not what was received"};
  }
  if (status.ok()) return {};
  return Error{status.error().code, read.name + " " + status.error().message};
}

std::uint64_t SnapshotIntake::memory() const {
  const auto of = [](const kv::StateMachine& machine) {
    return machine.store().memory() + machine.store().keys().history_memory();
  };
  std::uint64_t sum = incoming_ ? of(incoming_->loader.machine()) : 0;
  for (const Complete& each : complete_) sum += of(each.incoming.loader.machine());
  for (const kv::StateMachine& each : retired_) sum += of(each);
  return sum;
}

void SnapshotIntake::remove_temporary() {
  disk_->submit({storage::DiskLane::kBackground,
                 ++last_ticket_,
                 {storage::RemoveFile{storage::kIncomingTemporary}}});
}

void SnapshotIntake::turn() {
  if (std::exchange(has_leftover_, false)) remove_temporary();
  if (!retired_.empty() && !retired_.back().discard(kv::Work(options_.slice))) {
    retired_.pop_back();
  }
  if (is_reloading_ && retired_.empty() && !read_ticket_) read_next();
}

}  // namespace vesper::node
