#include "core/node/flow/write_window.h"

#include <utility>

#include "core/base/check.h"

namespace vesper::node {

namespace {

constexpr std::size_t kOverloadRounds = 3;

// Extrapolates: if `amount` of work needed the duration `took`, returns how much is done in `time`.
std::uint64_t amount_in(Duration time, std::uint64_t amount, Duration took) {
  const auto ticks = [](Duration span) {
    span = std::clamp(span, Duration::microseconds(10), Duration::seconds(3600));
    return static_cast<std::uint64_t>(span.nanoseconds()) / 10'000;
  };
  return amount * ticks(time) / ticks(took);
}

}  // namespace

// Scans need an upper limit because their cost can be overestimated, for example when a failed
// compare skips them. Such writes finish quickly, and would make the window grow too far.
WriteWindow::WriteWindow(const StoreOptions& options)
    : least_{options.forwarded_bytes_max / 32 + 1, options.slice_keys * 32},
      most_{options.forwarded_bytes_max, options.slice_keys * 4096} {}

// The size follows the measured throughput. Adding `least_` is an additive increase, which makes
// the windows of all members converge to equal shares.
WriteCost WriteWindow::size() const {
  return {least_.bytes + amount_in(kBytesTime, passed_.bytes, latency_),
          least_.scans + amount_in(kScansTime, passed_.scans, latency_)};
}

bool WriteWindow::has_room(WriteCost next, WriteCost oldest) const {
  if (has_spare_room(next)) return true;
  const auto is_within = [&](WriteCost limit) {
    return used_.bytes - oldest.bytes < limit.bytes && used_.scans - oldest.scans < limit.scans;
  };
  if (is_at_maximum()) return false;
  return is_within(least_) || is_within(size());
}

WriteWindow::Slot WriteWindow::take(WriteCost cost, Instant now) {
  used_ = {used_.bytes + cost.bytes, used_.scans + cost.scans};
  if (cost.is_light()) light_ += cost.weight();
  return {now, used_};
}

void WriteWindow::give_back(WriteCost cost) {
  VESPER_CHECK(cost.bytes <= used_.bytes && cost.scans <= used_.scans);
  used_ = {used_.bytes - cost.bytes, used_.scans - cost.scans};
  if (cost.is_light()) light_ -= cost.weight();
}

void WriteWindow::on_applied(const Slot& slot, WriteCost cost, Instant now) {
  passed_ = slot.used;
  latency_ = now - slot.since;
  round_.applied += cost.weight();
  if (slot.since < round_.since) return;
  if (!round_.target) return end_overload(now);
  Round done = std::exchange(round_, {.since = now});
  done.length = now - done.since;
  const std::optional<Round> usual = usual_round();
  const bool is_faster =
      usual && done.applied > amount_in(done.length, usual->applied, usual->length);
  if (done.length < *done.target && !is_faster) return;
  if (usual) crowded_.erase(crowded_.begin());
  crowded_.push_back(done);
}

void WriteWindow::on_crowded() {
  const Duration time = used_.scans >= least_.scans ? kScansTime : kBytesTime;
  round_.target = is_at_maximum() ? Duration() : std::min(time, round_.target.value_or(time));
}

Duration WriteWindow::drain_time() const {
  return latency_ + kBytesTime * static_cast<std::int64_t>(used_.bytes) /
                        static_cast<std::int64_t>(size().bytes);
}

void WriteWindow::end_overload(Instant now) {
  crowded_.clear();
  round_ = {.since = now};
}

// Returns the mean of the last crowded rounds, or nullopt if there are too few. The longest round
// is left out, because one slow fsync does not predict the next.
std::optional<WriteWindow::Round> WriteWindow::usual_round() const {
  if (crowded_.size() < kOverloadRounds) return std::nullopt;
  const Round& longest = *std::ranges::max_element(crowded_, {}, &Round::length);
  Round mean;
  for (const Round& each : crowded_) {
    if (&each == &longest) continue;
    mean.length = mean.length + each.length / (kOverloadRounds - 1);
    mean.applied += each.applied / (kOverloadRounds - 1);
  }
  return mean;
}

std::optional<Duration> WriteWindow::overload_latency() const {
  const std::optional<Round> round = usual_round();
  return round ? std::optional(round->length) : std::nullopt;
}

bool WriteWindow::takes_longer(std::uint64_t waiting, Duration time) const {
  const std::optional<Round> round = usual_round();
  if (!round) return false;
  // If no write is queued and less than the minimum window is in flight, the latency is not caused
  // by queueing, so refusing writes would not help.
  if (waiting == 0 && used_.bytes < least_.bytes && used_.scans < least_.scans) return false;
  return used_.weight() + waiting > amount_in(time, round->applied, round->length);
}

void WriteWindow::verify(const std::vector<WriteCost>& admitted) const {
  WriteCost sum;
  std::uint64_t light = 0;
  for (const WriteCost each : admitted) {
    sum = {sum.bytes + each.bytes, sum.scans + each.scans};
    if (each.is_light()) light += each.weight();
  }
  VESPER_CHECK(used_.bytes == sum.bytes && used_.scans == sum.scans);
  VESPER_CHECK(light_ == light);
  VESPER_CHECK(crowded_.size() <= kOverloadRounds);
}

}  // namespace vesper::node
