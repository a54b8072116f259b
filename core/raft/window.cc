#include "core/raft/window.h"

#include <algorithm>

#include "core/base/limits.h"

namespace vesper::raft {

namespace {

constexpr std::uint64_t kLeastWindowBytes = std::uint64_t{64} * 1024;
// Batching, fsyncs and busy processors cause this much delay even on a healthy link.
constexpr Duration kUsualDelay = Duration::milliseconds(50);

std::uint64_t microseconds_above(Duration time) {
  return static_cast<std::uint64_t>(time.nanoseconds()) / 1000 + 1;
}

}  // namespace

Window::Window(std::size_t requests_max)
    : requests_max_(requests_max), limit_(limits::kInflightBytes / 2) {}

void Window::on_sent(Instant now, std::uint64_t end, std::size_t bytes) {
  VESPER_CHECK(requests_.empty() || requests_.back().end < end);
  requests_.push_back({.end = end, .bytes = bytes, .ahead = bytes_, .sent_at = now});
  bytes_ += bytes;
}

void Window::on_acknowledged(Instant now, std::uint64_t end) {
  for (; !requests_.empty() && requests_.front().end <= end; requests_.pop_front()) {
    const Request& request = requests_.front();
    bytes_ -= request.bytes;
    adapt(request, now - request.sent_at);
  }
}

void Window::adapt(const Request& request, Duration took) {
  // A request measures the round trip if few bytes were in flight ahead of it. The time of a large
  // request includes its own transmission, so a large request counts only when the window is at its
  // minimum. If the link's latency rises, the delay looks like queueing at first, and the window
  // shrinks until a request measures the round trip again.
  const bool measures = request.ahead < kLeastWindowBytes &&
                        (request.bytes < kLeastWindowBytes || limit_ == kLeastWindowBytes);
  if (measures || took < round_trip_ || round_trip_ == Duration()) round_trip_ = took;
  const Duration target = round_trip_ * 3 + kUsualDelay;
  const auto scaled = [&](std::uint64_t bytes) {
    return static_cast<std::size_t>(
        std::clamp<std::uint64_t>(bytes * microseconds_above(target) / microseconds_above(took),
                                  kLeastWindowBytes, limits::kInflightBytes));
  };
  // Only a late acknowledgement lowers the limit. A timely acknowledgement of few bytes may only
  // mean that the leader had little to send.
  limit_ = took > target ? scaled(request.ahead)
                         : std::max(limit_, scaled(request.ahead + request.bytes));
}

void Window::clear() {
  requests_.clear();
  bytes_ = 0;
}

}  // namespace vesper::raft
