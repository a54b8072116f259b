#include "sim/check/liveness/progress.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/node/node.h"

namespace vesper::sim {

void ProgressChecker::look(Instant at, const Situation& situation) {
  violations_.set_now(at);
  seen_ = situation;
  quiet_until_ = Instant::never();
  if (oldest_request_ != Instant::never()) {
    be_quiet_until(oldest_request_ + bounds_.request);
    if (at - oldest_request_ > bounds_.request) watch_requests(at);
  }
  if (!situation.has_majority || situation.has_leader) return leaderless_since_.reset();
  watch_leader(at, situation);
}

void ProgressChecker::watch_leader(Instant at, const Situation& situation) {
  if (!leaderless_since_) leaderless_since_ = at;
  const Instant since = std::max(*leaderless_since_, situation.last_fault_at);
  be_quiet_until(since + bounds_.elect);
  if (at - since <= bounds_.elect) return;
  violations_.report("progress", fmt::format("a quorum has been up for {} ms and "
                                             "has elected no leader",
                                             (at - since).nanoseconds() / 1'000'000));
}

void ProgressChecker::watch_requests(Instant at) {
  for (std::size_t node = 0; node < waiting_.size(); ++node) {
    const Waiting& waiting = waiting_[node];
    if (waiting.in_turn.empty()) continue;
    const Duration age = at - waiting.since();
    if (age <= bounds_.request) continue;
    violations_.report(
        "request-hangs",
        fmt::format("n{} has not answered a request for {} ms", node,
                    age.nanoseconds() / 1'000'000),
        {.nodes = {NodeId(static_cast<std::uint32_t>(node))},
         .witnesses = {{waiting.in_turn.front().first, "gets no answer from its node"}}});
  }
}

void ProgressChecker::find_oldest_request() {
  oldest_request_ = Instant::never();
  for (const Waiting& waiting : waiting_) {
    if (waiting.in_turn.empty()) continue;
    oldest_request_ = std::min(oldest_request_, waiting.since());
  }
}

// For the time in a backlog, the invariant `wakeup` has the exact rule.
void ProgressChecker::on_turn_end(Instant at, const node::Node& node, const SimDisk& /*disk*/) {
  Waiting& waiting = waiting_[node.config().id.value()];
  if (waiting.open.empty() || node.counts().backlog == 0) return;
  waiting.backlog_at = at;
  find_oldest_request();
}

// The requests of a node are forgotten when it starts, stops or is paused, and when its clock stops
// or runs again: it need not answer them.

void ProgressChecker::forget(NodeId node) {
  waiting_[node.value()].in_turn.clear();
  waiting_[node.value()].open.clear();
  find_oldest_request();
}

void ProgressChecker::on_clock_stopped(Instant /*at*/, NodeId node, bool stands_still) {
  waiting_[node.value()].has_no_time = stands_still;
  forget(node);
}

// A timeout that passes during one turn is noticed in the next.
void ProgressChecker::on_busy(Instant /*at*/, NodeId /*node*/, Duration lasts) {
  if (lasts <= longest_turn_) return;
  bounds_.request = bounds_.request + lasts - longest_turn_;
  longest_turn_ = lasts;
}

void ProgressChecker::on_request_taken(Instant at, NodeId node, RequestId request) {
  Waiting& waiting = waiting_[node.value()];
  if (waiting.has_no_time) return;
  waiting.in_turn.emplace_back(request, at);
  waiting.open.insert(request);
  oldest_request_ = std::min(oldest_request_, at);
  be_quiet_until(oldest_request_ + bounds_.request);
}

void ProgressChecker::on_request_answered(Instant /*at*/, NodeId node, RequestId request,
                                          const node::Answer& /*answer*/) {
  Waiting& waiting = waiting_[node.value()];
  waiting.open.erase(request);
  if (waiting.in_turn.empty() || waiting.open.contains(waiting.in_turn.front().first)) return;
  while (!waiting.in_turn.empty() && !waiting.open.contains(waiting.in_turn.front().first)) {
    waiting.in_turn.pop_front();
  }
  find_oldest_request();
}

}  // namespace vesper::sim
