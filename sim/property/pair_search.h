// The systematic part of a property test, with the planner that `vesper-sim serve` uses too
// (sim/search/planner.h). Small plans without faults show the sites of the user's program. Each
// later plan repeats one of those up to a site, strikes there, and lets rivals act during and after
// the fault. Cases are deterministic, so the strike usually meets that very call. Sites that appear
// only in such a case are recovery code, and get a further fault in the same way.
//
// This class only proposes cases and learns from their reports; apps/property runs them.
#pragma once

#include <memory>
#include <set>

#include "core/base/random.h"
#include "sim/property/case.h"
#include "sim/property/plan_limits.h"
#include "sim/property/plan_shape.h"
#include "sim/search/planner.h"

namespace vesper::property {

class PairSearch {
 public:
  struct Attempt {
    std::uint64_t seed = 0;  // for the user's generator
    PlanShape shape;
    std::optional<std::size_t> pair;                   // nothing: a plan without faults
    std::pair<std::string, ClientFault::Kind> strike;  // the pair's site and fault
  };

  // `limits` are those of the random plans.
  PairSearch(PlanLimits limits, std::uint64_t seed);

  // Nothing: every pair has had all its attempts.
  std::optional<Attempt> next();
  // For a case that has passed.
  void learn(const Attempt& attempt, const CaseReport& report);
  // Gives all pairs further attempts, with other rivals.
  void begin_again() { planner_.begin_again(); }
  sim::Planner::Coverage coverage() const { return planner_.coverage(); }

 private:
  // Where a site was seen, and the move that is to strike there.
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
