#include "core/raft/snapshot_sender.h"

#include "core/base/limits.h"

namespace vesper::raft {

namespace {

constexpr std::size_t kPieces = limits::kInflightChunks;
constexpr std::uint64_t kBackoffFactor = 4;

}  // namespace

SnapshotSender::SnapshotSender(Instant now, const SnapshotId& snapshot)
    : snapshot_(snapshot), window_(kPieces), moved_at_(now) {}

std::optional<std::uint64_t> SnapshotSender::begin_read() {
  const bool has_room = arrived_ < singly_ ? window_.is_empty() : window_.has_room();
  if (is_reading_ || !has_room || sent_ >= snapshot_.bytes) return std::nullopt;
  is_reading_ = true;
  return sent_;
}

bool SnapshotSender::on_read(Instant now, std::uint64_t offset, std::size_t bytes) {
  if (!is_reading_ || offset != sent_) return false;
  is_reading_ = false;
  sent_ += bytes;
  window_.on_sent(now, sent_, bytes);
  return true;
}

void SnapshotSender::on_reply(Instant now, std::uint64_t next) {
  if (next > stored_) {
    window_.on_acknowledged(now, next);
    if (++arrived_ > singly_ + 2 * kPieces) singly_ = 1;  // no recent loss: reset the backoff
    return move_to(now, next);
  }
  // A lower offset than before means that the member has restarted. The same offset means that a
  // piece was lost. The member repeats that offset for each later piece, so only the first
  // repetition counts as a loss.
  if (next < stored_ || arrived_ >= singly_) on_loss(now, next);
}

bool SnapshotSender::begin_asking(Instant now, Duration patience) {
  has_asked_ = now - moved_at_ >= patience;
  return has_asked_;
}

// The member's answer shows a loss only if begin_asking has returned true since the last progress.
// Otherwise the member answers an older request, which says nothing about the pieces that were sent
// after that request.
void SnapshotSender::on_idle(Instant now) {
  if (has_asked_) on_loss(now, stored_ < snapshot_.bytes ? stored_ : 0);
}

void SnapshotSender::on_loss(Instant now, std::uint64_t next) {
  if (arrived_ >= singly_) singly_ *= kBackoffFactor;
  arrived_ = 0;
  window_.clear();
  sent_ = next;
  is_reading_ = false;
  move_to(now, next);
}

void SnapshotSender::move_to(Instant now, std::uint64_t next) {
  stored_ = next;
  moved_at_ = now;
  has_asked_ = false;
  if (next <= sent_) return;
  sent_ = next;
  is_reading_ = false;
}

}  // namespace vesper::raft
