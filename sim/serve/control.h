// Carries out the requests that a program under `vesper-sim serve` sends to the control URL, for
// example to inject a fault or to begin a test (apps/manual/simulate/serve-control.md).
#pragma once

#include "sim/run/driver.h"
#include "sim/scenario/scenario.h"
#include "sim/serve/inputs.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

// Steps from the control URL get line numbers from here on, beyond those of any file. Remarks such
// as "no effect" refer to a step by its line number.
inline constexpr std::uint32_t kFirstControlLine = 1U << 30;

class Controller {
 public:
  Controller(Cluster& cluster, OpenScenario& run) : cluster_(cluster), run_(run) {}

  // Calls `done` when the request has taken effect.
  // Errors: kInvalid (the same mistakes as in a scenario file), kLimit (too many steps).
  Status carry_out(const inputs::Control& request, const Injector::Then& done);
  const std::vector<Step>& steps() const { return steps_; }
  bool has_timed_step() const { return run_.has_timed_step(); }
  void on_step(std::size_t step) { needs_calm_ |= !is_any_of<actions::Calm>(steps_[step].action); }

 private:
  Result<Scenario> parse(const char* table, const std::string& keys) const;
  void keep_names(const Step& step);
  Status add_step(const std::string& keys);
  bool has_fault_of_test() const;
  Status calm(const Injector::Then& done);
  void end_faults(const Injector::Then& done);

  Cluster& cluster_;
  OpenScenario& run_;
  const std::vector<Step>& steps_ = run_.scenario().steps;
  const Scenario file_ = run_.scenario();  // without the steps from the control URL
  // A placeholder step for each name that a step from the control URL has defined.
  std::vector<Step> namers_;
  std::size_t asked_steps_ = 0;
  Instant calmed_at_;
  bool needs_calm_ = false;
};

}  // namespace vesper::sim
