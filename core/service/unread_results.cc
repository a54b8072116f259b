#include "core/service/unread_results.h"

namespace vesper::service {

// A client that has read nothing for so long is stalled.
constexpr Duration kStallTime = Duration::seconds(1);
// Well below the usual timeout of the reads that wait.
constexpr Duration kDelayTime = Duration::seconds(3);

UnreadResults::Result::Result(UnreadResults& all, const Freed& freed)
    : all_(all), place_(all.results_.insert(all.results_.end(), this)), freed_(freed) {}

void UnreadResults::Result::on_progress(std::uint64_t own, std::uint64_t shared) {
  VESPER_CHECK(place_);  // it was not dropped
  if (!all_.is_full()) all_.had_room_at_ = all_.clock_.now();
  all_.own_ += own - std::exchange(own_, own);
  shared_ = shared;
  read_at_ = all_.clock_.now();
}

void UnreadResults::Result::leave() {
  if (place_) all_.results_.erase(*std::exchange(place_, std::nullopt));
  VESPER_CHECK(own_ <= all_.own_);
  all_.own_ -= std::exchange(own_, 0);
  VESPER_CHECK(!all_.empty() || all_.own_ == 0);
}

// An upper bound. Results keep alive no more than their records, and together no more than the
// store has freed since the oldest of them was made.
std::uint64_t UnreadResults::pinned(const Freed& now) const {
  std::uint64_t bytes = 0;
  for (auto each = results_.rbegin(); each != results_.rend(); ++each) {
    const Freed& then = (*each)->freed_;
    bytes += (*each)->shared_;
    if (then.restored == now.restored && !now.is_all)
      bytes = std::min(bytes, now.bytes - then.bytes);
  }
  return bytes;
}

void UnreadResults::shed(const Freed& now, std::uint64_t spare, bool do_reads_wait) {
  const auto drop = [](Result* result) {
    result->leave();
    result->drop();
  };
  if (memory(now) <= bytes_max_) return;
  const Instant time = clock_.now();
  for (Result* const each : std::list(results_)) {
    if (time - each->read_at_ >= kStallTime) drop(each);
  }
  while (memory(now) > 2 * bytes_max_ + spare) drop(results_.front());
  if (!do_reads_wait) had_room_at_ = time;
  while (is_full() && time - had_room_at_ >= kDelayTime) drop(results_.front());
}

}  // namespace vesper::service
