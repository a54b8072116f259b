// Checks the invariants of the classes that make and receive snapshots and backups. The invariants
// hold after each turn. Only the simulator and tests check them.
#include <algorithm>

#include "core/raft/raft.h"
#include "core/snapshot/backup.h"
#include "core/snapshot/intake.h"
#include "core/snapshot/snapshots.h"

namespace vesper::node {

void Snapshots::verify(const raft::Raft& raft, const kv::StateMachine* machine,
                       Index applied) const {
  VESPER_CHECK(applied_.index == applied && raft.log().contains(applied_));
  VESPER_CHECK(wanted_ <= applied);
  // A restart needs the newest snapshot, and all entries after it.
  const Index last = newest().last.index;
  VESPER_CHECK(raft.log().base().index <= last && last <= std::min(applied, raft.durable()));
  VESPER_CHECK(trail_.value_or(last) <= last);
  for (std::size_t i = 1; i < files_.size(); ++i) {
    VESPER_CHECK(files_[i - 1].id.last.index < files_[i].id.last.index);
    VESPER_CHECK(files_[i - 1].log_bytes < files_[i].log_bytes);
  }
  const std::uint64_t saved_bytes = files_.empty() ? 0 : files_.back().log_bytes;
  VESPER_CHECK(saved_bytes + (applied.value() - last.value()) * raft::Entry::kHeaderBytes <=
               log_bytes_);
  VESPER_CHECK(applied > last || saved_bytes == log_bytes_);

  const auto is_kept = [this](const raft::SnapshotId& id) {
    return std::ranges::any_of(files_, [&](const File& file) { return file.id.last == id.last; });
  };
  for (const auto& [ticket, read] : reads_)
    VESPER_CHECK(read.chunk ? is_kept(read.snapshot) : !read.requests.empty());
  if (const auto* leader = std::get_if<raft::Leader>(&raft.role())) {
    for (const raft::Progress& each : leader->progress) {
      VESPER_CHECK(!each.sending || is_kept(each.sending->snapshot()) ||
                   each.sending->snapshot().last.index < raft.log().base().index);
    }
  }

  if (making_) {
    const storage::SnapshotHeader& header = making_->header();
    VESPER_CHECK(header.last.index <= applied && header.log_bytes <= log_bytes_);
    VESPER_CHECK(making_->writer.has_all() == (making_->written == header.file_bytes()));
    VESPER_CHECK(!making_->is_closing || (making_ticket_ && making_->writer.has_all() &&
                                          header.last.index <= raft.durable()));
  }
  if (machine == nullptr) return;
  // The store is captured (held stable for a snapshot writer) only while a writer reads it, or
  // while the capture is about to end. A forgotten capture would keep the store from freeing
  // history.
  const kv::Store& store = machine->store();
  const bool is_captured = store.keys().is_capturing() || store.leases().is_capturing();
  VESPER_CHECK(making_ ? is_captured != making_->writer.has_all() : !is_captured || ends_capture_);
}

void SnapshotIntake::verify() const {
  VESPER_CHECK(!is_reloading_ || has_durable());
  VESPER_CHECK(!read_ticket_ || is_reloading_);
  // A refused snapshot must stay recorded as unfinished. Otherwise give_up() would never clear
  // was_refused_, or remove the snapshot's file.
  VESPER_CHECK(!was_refused_ || unfinished_);
  if (incoming_) {
    VESPER_CHECK(unfinished_ == incoming_->id.last.index);
    VESPER_CHECK(incoming_->loader.fed() < incoming_->id.bytes);
    VESPER_CHECK(incoming_->unsynced < options_.sync_bytes);
    // Removing the leftover file of a refused snapshot would remove the file of the incoming
    // snapshot, because both files have the same name.
    VESPER_CHECK(!has_leftover_);
  }
  for (std::size_t i = 0; i < complete_.size(); ++i) {
    const Incoming& whole = complete_[i].incoming;
    VESPER_CHECK((i == 0 && is_reloading_) ||
                 (whole.loader.is_complete() && whole.loader.id() == whole.id));
    VESPER_CHECK(i == 0 || !complete_[i].is_durable || complete_[i - 1].is_durable);
  }
}

void BackupImage::verify() const {
  keys_.verify();
  leases_.verify();
  VESPER_CHECK(taken_ + encoded_.size() <= header_.file_bytes());
  // The file's last block is encoded only after all records have been read.
  VESPER_CHECK(taken_ + encoded_.size() < header_.file_bytes() || is_read());
}

}  // namespace vesper::node
