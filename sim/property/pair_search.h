// Chooses the cases for the systematic part of a property test, with sim/planner/planner.h. A
// *site* is a place where the user's program makes a call, and a *pair* is a site with one kind of
// fault. The search first finds sites with small plans that have no faults. Each later plan repeats
// an earlier plan up to a site, injects a fault there, and adds competing operations (*rivals*)
// during and after the fault. Cases are deterministic, so the fault usually hits the intended call.
// Sites that appear only after a fault are recovery code, and get a further fault in the same way.
//
// Before all that, a survey divides the program into parts (parts.h). The parts then take turns,
// and a plan's operations and most of its rivals come from one part.
//
// This class only proposes cases and learns from their reports; apps/property runs them.
#pragma once

#include <memory>
#include <set>
#include <span>

#include "core/base/random.h"
#include "sim/planner/planner.h"
#include "sim/property/case.h"
#include "sim/property/parts.h"
#include "sim/property/plan_limits.h"
#include "sim/property/plan_shape.h"

namespace vesper::property {

class PairSearch {
 public:
  struct Attempt {
    std::uint64_t seed = 0;  // for the user's generator
    PlanShape shape;
    std::optional<std::size_t> part;  // empty during the survey
    std::optional<std::size_t> pair;  // empty for a plan without faults
    History::Visit victim;            // the call at which the pair's fault strikes
    ClientFault::Kind fault = ClientFault::kPauseBefore;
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
  // At least 1.
  std::size_t parts() const { return std::max<std::size_t>(cases_.size(), 1); }

 private:
  // One visit to a site, and the fault to inject there. `move` is an index into kPairMoves.
  struct Place {
    std::shared_ptr<const Attempt> seen_in;
    History::Visit visit;
    Time long_fault;
    std::size_t move = 0;
  };

  struct CaseCounts {
    std::uint64_t calm = 0;
    std::uint64_t struck = 0;
  };

  bool needs_survey() const;
  void end_survey();
  Attempt survey_attempt();
  Attempt calm_attempt(std::size_t part);
  std::optional<Attempt> next_in(std::size_t part);
  // The numbers of the part's values. Empty: any value will do.
  std::span<const int> values_of(std::size_t part) const;
  bool has_met_rival(const History::Visit& victim, const History& history) const;
  void offer(std::size_t part, const Place& seen, std::size_t earlier_faults);

  const PlanLimits limits_;
  RandomStream draws_;
  sim::Planner planner_;
  std::vector<Place> places_;
  std::set<std::pair<std::size_t, std::string>> calm_sites_;  // with their parts
  Parts parts_;
  const std::uint32_t values_seed_;
  int surveyed_cases_ = 0;
  int surveyed_values_ = 0;
  std::vector<CaseCounts> cases_;  // by part; empty until the survey is over
  std::size_t turn_ = 0;           // the part that plans the next case
};

}  // namespace vesper::property
