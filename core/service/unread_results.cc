#include "core/service/unread_results.h"

#include <algorithm>

#include "core/base/limits.h"
#include "core/node/api/steady.h"

namespace vesper::service {

namespace {

// Replaces node::kStallTime while reads wait for memory. This timeout is shorter, because a read
// may have to wait for several stalled clients in turn.
constexpr FixedWait kStallTimeBeforeReads{WaitKind::kStall, Duration::seconds(1)};

// Some of the returned records may be empty.
std::span<const kv::Record> records_in(const kv::Part& part) {
  if (const auto* ranged = std::get_if<kv::Ranged>(&part)) return ranged->records;
  if (const auto* deleted = std::get_if<kv::Deleted>(&part)) return deleted->previous;
  if (const auto* written = std::get_if<kv::Written>(&part)) return {&written->previous, 1};
  return {};
}

bool is_of_write(const kv::Outcome& outcome) {
  return std::ranges::any_of(outcome.parts, [](const kv::Part& each) {
    return std::holds_alternative<kv::Deleted>(each) || std::holds_alternative<kv::Written>(each);
  });
}

}  // namespace

// --- One result ---

UnreadResults::Result::Result(UnreadResults& all, const Freed& freed,
                              std::shared_ptr<const kv::Outcome> outcome)
    : all_(all),
      place_(all.results_.insert(all.results_.end(), this)),
      freed_(freed),
      outcome_(std::move(outcome)),
      is_of_write_(outcome_ && is_of_write(*outcome_)) {}

void UnreadResults::Result::on_progress(std::uint64_t own, std::uint64_t shared) {
  VESPER_CHECK(place_);  // the result was not dropped
  if (!all_.is_full()) all_.had_room_at_ = all_.clock_.now();
  all_.own_ += own - std::exchange(own_, own);
  shared_ = shared;
  read_at_ = all_.clock_.now();
}

void UnreadResults::Result::audit(const kv::Table& table, kv::Work& work) {
  if (!audit_) audit_ = Audit{table.freed_memory()};
  for (Audit& at = *audit_; at.part < outcome_->parts.size(); ++at.part, at.record = 0) {
    const std::span<const kv::Record> records = records_in(outcome_->parts[at.part]);
    // Skips the records that were already sent: they are empty, and come first.
    const auto unsent = std::ranges::partition_point(records, std::logical_not());
    at.record = std::max(at.record, static_cast<std::size_t>(unsent - records.begin()));
    for (; at.record < records.size(); ++at.record, work.spend()) {
      if (!work.is_left()) return;
      const kv::Record& record = records[at.record];
      const kv::Record* const stored = table.get(record.key(), record.revision());
      if (stored == nullptr || stored->hash() != record.hash()) at.pinned += record.memory();
      work.spend_bytes(record.key().size());
    }
  }
  audited_ = *std::exchange(audit_, std::nullopt);
}

void UnreadResults::Result::leave() {
  if (place_) all_.results_.erase(*std::exchange(place_, std::nullopt));
  outcome_.reset();
  VESPER_CHECK(own_ <= all_.own_);
  all_.own_ -= std::exchange(own_, 0);
  VESPER_CHECK(!all_.empty() || all_.own_ == 0);
}

// --- Memory accounting ---

// Returns an upper bound on the pinned memory. One result pins at most what its last audit found,
// plus what the store has freed since that audit. Several results together pin at most what the
// store has freed since the oldest of them was created.
std::uint64_t UnreadResults::pinned(const Freed& now) const {
  std::uint64_t bytes = 0;
  for (auto place = results_.rbegin(); place != results_.rend(); ++place) {
    const Result& each = **place;
    if (each.has_outlived_store(now)) {
      bytes += each.shared_;
    } else {
      bytes += std::min(each.shared_, each.audited_.pinned + (now.bytes - each.audited_.freed));
      bytes = std::min(bytes, now.bytes - each.freed_.bytes);
    }
  }
  return bytes;
}

// Whether the results could pin more than their share. A read of the newest revision is not
// counted, because the store keeps its records anyway.
bool UnreadResults::has_long_ones(const kv::Table& table) const {
  std::uint64_t shared = 0;
  for (const Result* const each : results_) {
    if (each->outcome_ && (each->is_of_write_ || each->outcome_->revision < table.revision()))
      shared += each->shared_;
  }
  return shared > share_;
}

void UnreadResults::audit(const Freed& now, const kv::Table& table) {
  for (Result* const each : results_) {
    kv::Work work(2 * limits::kSliceKeys / results_.size() + 1);
    if (each->outcome_ && !each->has_outlived_store(now)) each->audit(table, work);
  }
}

// --- The limits ---

node::MemoryPressure UnreadResults::limit(const Freed& now, const kv::Table& table,
                                          const node::MemoryUse& use) {
  const auto is_in_the_way = [&] {
    return memory(now) > share_ || (use.shortage != node::Shortage::kNone && has_long_ones(table));
  };
  if (pinned(now) > share_ / 2) audit(now, table);
  if (is_in_the_way()) {
    drop_stalled(use.reads > 0 && is_full());
    drop_surplus(now, use);
  }
  if (use.reads == 0) had_room_at_ = clock_.now();
  while (is_full() && clock_.now() - had_room_at_ >= waits_.of(node::kBlockingTime))
    drop(*results_.front());
  while (use.shortage == node::Shortage::kLasting && is_in_the_way()) drop(*results_.front());

  const std::uint64_t room = share_ - std::min(share_, own_);
  // `pinned` is rounded, because each change of the reported pressure costs the node a turn.
  const std::uint64_t precision = share_ / 16 + 1;
  return {.has_unread_replies = is_full(),
          .pinned = (std::max(pinned(now), room) - room) / precision * precision,
          .has_long_replies = has_long_ones(table)};
}

void UnreadResults::drop_stalled(bool do_reads_wait) {
  for (Result* const each : std::list(results_)) {
    const bool is_urgent = do_reads_wait && !each->is_of_write_;
    if (clock_.now() - each->read_at_ >=
        waits_.of(is_urgent ? kStallTimeBeforeReads : node::kStallTime))
      drop(*each);
  }
}

// Drops results if memory would otherwise run out, even if their clients keep reading. This is
// necessary because short reads and a snapshot from the leader allocate memory without waiting for
// room.
void UnreadResults::drop_surplus(const Freed& now, const node::MemoryUse& use) {
  const auto most_beside = [&](std::uint64_t used) {
    const std::uint64_t room = plan_.store(use.keys);
    return 2 * share_ + plan_.compacted() + room - std::min(room, used);
  };
  const auto is_replaced = [&] {
    return use.snapshots > plan_.buffers() || results_.front()->has_outlived_store(now);
  };
  while (memory(now) > most_beside(use.store() + use.snapshots) && is_replaced())
    drop(*results_.front());
  while (own_ > most_beside(use.store() + use.replies)) {
    drop(**std::ranges::min_element(results_, {}, [](const Result* each) {
      return std::pair(each->is_of_write_, each->read_at_);
    }));
  }
}

void UnreadResults::drop(Result& result) {
  result.leave();
  result.drop();
}

}  // namespace vesper::service
