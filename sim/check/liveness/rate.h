// Checks that a healthy quorum serves each kind of request fast enough. The rate of service is what
// one client would get: successes per second of waiting. The baseline is the rate before the first
// fault or outage.
//   progress      within the deadline, some put and some get succeed
//   service-rate  within the deadline, there is a window of time in which requests succeed
//                 at a quarter of the baseline or more. An overloaded cluster is exempt
#pragma once

#include <array>
#include <bitset>
#include <map>

#include "sim/check/liveness/capacity.h"
#include "sim/check/violation.h"
#include "sim/world/marks.h"

namespace vesper::sim {

class RateChecker final : public Checker {
 public:
  // What the world's present state lets the clients expect.
  struct Terms {
    std::bitset<limits::kNodes> serving;  // the nodes whose requests count
    std::bitset<limits::kNodes> leaders;
    Duration deadline;
    Duration slack;  // extra wait for each request, beyond what the baseline allows
  };

  // `config` must outlive this object.
  explicit RateChecker(const WorldConfig& config) : config_(config) {}

  void set_terms(const Terms& terms) { terms_ = terms; }
  // Begins the deadlines again, and ends the measurement of the baseline.
  void restart();
  // Whether `service-rate` has no verdict yet on the recovery that began at `calm_since`. That ends
  // after two deadlines at most.
  bool is_recovering(Instant now, Instant calm_since) const;
  // Whether `service-rate` applies: requests were answered lately, and the cluster is not
  // overloaded.
  bool is_in_force(Instant now) const { return !was_overloaded_ && now < counts_until_; }
  // The first violation of `service-rate`. A violation of `progress` is in violation() instead.
  const std::optional<Violation>& shortfall() const { return shortfalls_.first(); }

  const Marks& marks() const { return marks_; }

  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;
  void on_busy(Instant /*at*/, NodeId node, Duration lasts) override {
    if (terms_.leaders[node.value()]) load_.busy = load_.busy + lasts;
  }

 private:
  struct Tally {
    std::int64_t requests = 0;
    std::int64_t successes = 0;
    Duration waited;
    // The requests that timed out or were refused for overload. is_good() tolerates a larger share
    // of these than of other failures.
    std::int64_t shed = 0;
  };
  // Totals since the start of the run.
  struct Load {
    LogAmount offered;
    Duration busy;                // CPU time of leaders
    std::uint64_t shortages = 0;  // turns without enough memory
  };
  struct Window {
    Instant began;
    Load load;  // the totals at `began`
    Tally tally;
  };
  // The requests of one kind.
  struct Flow {
    const char* name;
    bool owes_progress = false;
    Tally baseline;
    std::optional<Window> window;
    Instant answered_at;
    std::optional<Instant> poor_since;
    std::optional<Instant> failing_since;
  };
  struct Asked {
    Flow* flow;
    Instant at;
    std::size_t bytes = 0;  // the size, if the request is a write
  };

  Duration longest_wait(const Flow& flow) const;
  bool is_any_disk_filled(std::size_t more) const;
  bool is_good(const Flow& flow) const;
  void close_window(Instant at, Flow& flow);

  const WorldConfig& config_;
  const Capacity capacity_{config_};
  const bool carries_puts_ = capacity_.carries_puts();
  Terms terms_;
  Instant first_success_ = Instant::never();  // the baseline counts requests after this time
  Instant counts_until_;
  bool has_baseline_ = false;
  bool was_overloaded_ = false;
  Load load_;
  Flow puts_{"put", true};
  Flow gets_{"get", true};
  Flow calls_{"call"};
  Flow keep_alives_{"keep-alive"};
  const std::array<Flow*, 4> flows_{&puts_, &gets_, &calls_, &keep_alives_};
  std::map<RequestId, Asked> open_;
  Violations shortfalls_;
  std::map<NodeId, const SimDisk*> disks_;  // only the disks of limited size
  Marks marks_;
};

}  // namespace vesper::sim
