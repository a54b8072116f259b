// Carries out what a served program asks for at the control URL (sim/SERVE.md).
#pragma once

#include "sim/run/driver.h"
#include "sim/scenario/scenario.h"
#include "sim/serve/inputs.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

// The client in whose row a picture shows the tests.
inline constexpr const char* kTestsName = "tests";
inline constexpr const char* kTestFails = "the test fails";
// Steps that are asked for have lines beyond those of any file, so that they get remarks.
inline constexpr std::uint32_t kFirstControlLine = 1U << 30;

class Controller {
 public:
  Controller(Cluster& cluster, OpenScenario& run) : cluster_(cluster), run_(run) {}

  // `done` runs when it has taken effect. Errors: kInvalid (as in a scenario file), kLimit.
  Status carry_out(const inputs::Control& request, const Injector::Then& done);
  const std::vector<Step>& steps() const { return steps_; }
  bool has_timed_step() const { return run_.has_timed_step(); }
  void on_step(std::size_t step) { needs_calm_ |= !is_any_of<actions::Calm>(steps_[step].action); }

 private:
  Result<Scenario> parse(const char* table, const std::string& keys) const;
  void keep_names(const Step& step);
  Status add_step(const std::string& keys);
  Status calm(const Injector::Then& done);

  Cluster& cluster_;
  OpenScenario& run_;
  const std::vector<Step>& steps_ = run_.scenario().steps;
  const Scenario file_ = run_.scenario();  // without the steps that were asked for
  std::vector<Step> namers_;               // one for each name that those have given
  std::size_t asked_steps_ = 0;
  bool needs_calm_ = false;
};

}  // namespace vesper::sim
