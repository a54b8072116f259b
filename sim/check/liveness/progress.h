// Checks that a cluster makes progress (a cluster that does nothing is always safe):
//   progress       a healthy quorum elects a leader in time (rate.h demands that it serves)
//   request-hangs  a running node answers each request within its own timeout and some slack, even
//                  if the network, its disk or other nodes fail, and even if the client no longer
//                  waits
// Liveness reports the situation after each event. The checker observes the requests itself.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "sim/check/violation.h"

namespace vesper::sim {

struct Situation {
  // A majority of the nodes is running, and all of them can reach each other.
  bool has_majority = false;
  bool has_leader = false;
  // When the last fault began or ended.
  Instant last_fault_at;

  bool operator==(const Situation&) const = default;
};

class ProgressChecker final : public Checker {
 public:
  struct Bounds {
    Duration elect;    // from the last fault, or from when the leader was lost
    Duration request;  // a node's request timeout by the slowest clock, with some slack
  };
  ProgressChecker(std::size_t nodes, const Bounds& bounds) : bounds_(bounds), waiting_(nodes) {}

  // Call this after each event. It returns at once if nothing changed and no bound has expired.
  void observe(Instant at, const Situation& situation) {
    if (at <= quiet_until_ && situation == seen_) return;
    look(at, situation);
  }

  // A clock or a processor has become slower.
  void allow(Duration request) {
    bounds_.request = std::max(bounds_.request, request + longest_turn_);
  }

  void on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) override { forget(node); }
  void on_crash(Instant /*at*/, NodeId node) override { forget(node); }
  void on_stopped(Instant /*at*/, NodeId node, const Error& /*reason*/) override { forget(node); }
  void on_pause(Instant /*at*/, NodeId node) override { forget(node); }
  void on_busy(Instant at, NodeId node, Duration lasts) override;
  void on_renamed(Instant at, NodeId former, NodeId node) override {
    on_clock_stopped(at, node, waiting_[former.value()].has_no_time);
  }
  void on_clock_stopped(Instant at, NodeId node, bool stands_still) override;
  void on_request_taken(Instant at, NodeId node, RequestId request) override;
  void on_request_answered(Instant at, NodeId node, RequestId request,
                           const node::Answer& answer) override;
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;

 private:
  // The open requests of one node. All have the same bound, so only the oldest is checked.
  struct Waiting {
    std::deque<std::pair<RequestId, Instant>> in_turn;  // the first is open; others may be answered
    std::set<RequestId> open;
    bool has_no_time = false;  // its clock is stopped, so its timeouts never expire
    Instant backlog_at;        // the timeout of a write may begin only when it leaves the backlog

    Instant since() const { return std::max(in_turn.front().second, backlog_at); }
  };
  void look(Instant at, const Situation& situation);
  void watch_leader(Instant at, const Situation& situation);
  void watch_requests(Instant at);
  // No check needs to run before `then`, unless the situation changes. Each timed check calls this.
  void be_quiet_until(Instant then) { quiet_until_ = std::min(quiet_until_, then); }
  void find_oldest_request();
  void forget(NodeId node);

  Bounds bounds_;
  Duration longest_turn_;                      // a part of bounds_.request
  std::vector<Waiting> waiting_;               // by node
  Instant oldest_request_ = Instant::never();  // of all nodes
  std::optional<Instant> leaderless_since_;
  Situation seen_;  // at the last call of look
  Instant quiet_until_ = Instant::from_nanoseconds(INT64_MIN);
};

}  // namespace vesper::sim
