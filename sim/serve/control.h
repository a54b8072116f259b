// Carries out what a served program asks for at the control URL (sim/SERVE.md).
#pragma once

#include "sim/scenario/driver.h"
#include "sim/serve/inputs.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

// The client in whose row a picture shows the tests.
inline constexpr const char* kTestsName = "tests";

class Controller {
 public:
  Controller(Cluster& cluster, OpenScenario& run) : cluster_(cluster), run_(run) {}

  // `done` runs when it has taken effect. Errors: kInvalid (as in a scenario file), kLimit.
  Status carry_out(const inputs::Control& request, const Injector::Then& done);
  const OpenScenario& run() const { return run_; }

 private:
  Result<Scenario> parse(const char* table, const std::string& keys) const;
  Status add_step(const std::string& keys);
  Status calm(const Injector::Then& done);

  Cluster& cluster_;
  OpenScenario& run_;
  std::size_t added_steps_ = 0;
  std::size_t calm_steps_ = 0;  // how many there were after the last calm
};

}  // namespace vesper::sim
