// Finds the steps of a scenario that changed nothing. As a rule, an action has had an effect if the
// world reports a fault while the action runs. There are two exceptions. An action has no effect if
// it asks for a state that already holds or is impossible. An armed disk fault has no effect until
// a disk operation triggers it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/faults/stage.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

class StepEffects final : public WorldObserver {
 public:
  // Requires: the scenario has no random choice left (see drawn()), and outlives this object.
  explicit StepEffects(const Scenario& scenario);

  // Call these before and after each action. Skip after() if the action cannot run yet.
  void before(const Stage& stage, const Action& action, const std::vector<NodeId>& nodes);
  void after(const Stage& stage);
  // The steps without an effect so far, and when they ran.
  const std::map<std::size_t, Instant>& idle() const { return idle_; }

  void on_fault(Instant at, const Fault& fault) override;
  void on_disk_error(Instant at, NodeId node, DiskOperation operation) override;

 private:
  // An armed disk fault that no disk operation has triggered yet.
  struct Trap {
    std::size_t step = 0;
    NodeId node;
    std::optional<DiskOperation> refused;  // none: the fault loses or misdirects a write
  };
  struct ClockState {
    std::int64_t drift_ppm = 0;
    bool stands_still = false;
    bool operator==(const ClockState&) const = default;
  };

  bool is_change(const Fault& fault);
  bool acts_without_fault(const Stage& stage, const std::vector<NodeId>& nodes);
  bool keeps_capacities(const actions::DiskFull& full, const World& world,
                        const std::vector<NodeId>& nodes);
  void spring(NodeId node, std::optional<DiskOperation> refused);

  const Scenario& scenario_;
  std::map<std::size_t, Instant> idle_;
  std::vector<Trap> traps_;
  std::vector<ClockState> clocks_;  // by node
  std::vector<Rate> rates_;         // by group of clients
  // The capacity (used bytes plus room) that the last `disk-full` step gave each disk.
  std::map<NodeId, SimDisk::Room> capacities_;
  // The remaining fields describe the latest step.
  std::size_t step_ = 0;
  bool is_futile_ = false;
  std::uint64_t faults_before_ = 0;
  bool has_changed_ = false;
  std::map<std::string, Instant> endings_;  // when each fault was due to end, before the step ran
};

}  // namespace vesper::sim
