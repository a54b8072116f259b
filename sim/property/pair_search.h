// Chooses the cases for the systematic part of a property test, with sim/planner/planner.h. A
// *site* is a place where the user's program makes a call, and a *pair* is a site with one kind of
// fault. The search first finds sites with small plans that have no faults. Each later plan repeats
// an earlier plan up to a site, injects a fault there, and adds competing operations (*rivals*)
// during and after the fault. Cases are deterministic, so the fault usually hits the intended call.
// Sites that appear only after a fault are recovery code, and get a further fault in the same way.
//
// This class only proposes cases and learns from their reports; apps/property runs them.
#pragma once

#include <memory>
#include <set>

#include "core/base/random.h"
#include "sim/planner/planner.h"
#include "sim/property/case.h"
#include "sim/property/plan_limits.h"
#include "sim/property/plan_shape.h"

namespace vesper::property {

class PairSearch {
 public:
  struct Attempt {
    std::uint64_t seed = 0;  // for the user's generator
    PlanShape shape;
    std::optional<std::size_t> pair;                   // empty for a plan without faults
    std::pair<std::string, ClientFault::Kind> strike;  // the pair's site and fault
  };

  // `limits` describe what the random plans have contained. The search stays within them.
  PairSearch(PlanLimits limits, std::uint64_t seed);

  // Returns nullopt when every pair has had all its attempts.
  std::optional<Attempt> next();
  // Collects the sites that the case has visited. Requires: the case has passed.
  void learn(const Attempt& attempt, const CaseReport& report);
  // Gives all pairs further attempts, with other rivals.
  void begin_again() { planner_.begin_again(); }
  sim::Planner::Coverage coverage() const { return planner_.coverage(); }

 private:
  // One visit to a site, and the fault to inject there. `move` is an index into kPairMoves.
  struct Place {
    std::shared_ptr<const Attempt> seen_in;
    History::Visit visit;
    Time long_fault;
    std::size_t move = 0;
  };

  Attempt calm_attempt();
  void offer(const Place& seen, std::size_t earlier_faults);

  const PlanLimits limits_;
  RandomStream draws_;
  sim::Planner planner_;
  std::vector<Place> places_;
  std::set<std::string> calm_sites_;
  std::uint64_t calm_cases_ = 0;
  std::uint64_t struck_cases_ = 0;
};

}  // namespace vesper::property
