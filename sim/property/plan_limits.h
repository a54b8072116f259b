// Limits the faults of a property test to those that the user expects the program to survive.
// FaultFilter restricts the randomly drawn faults to what PlanOptions allow. PlanLimits records
// which faults the random plans contain, so that the systematic search also stays within what the
// user's own generators produce.
#pragma once

#include <climits>
#include <map>
#include <string_view>

#include "sim/property/vesper/property.h"
#include "sim/service/faults/fault_model.h"

namespace vesper::property {

// The name of this kind of fault in scenario files.
std::string_view name_of(ClientFault::Kind kind);
std::string_view name_of(Fault::Kind kind);

class FaultFilter {
 public:
  // Throws std::invalid_argument if the options name an unknown kind of fault.
  explicit FaultFilter(const gen::PlanOptions& options);

  // Draws faults until the options allow one, and caps its length at PlanOptions::longest_fault.
  // Returns nullopt if many draws gave no allowed fault. The result shrinks only to allowed faults.
  // If the options restrict nothing, exactly one fault is drawn.
  std::optional<rc::Shrinkable<Fault>> draw(const rc::Gen<Fault>& faults, rc::Random& source,
                                            int size) const;
  std::optional<rc::Shrinkable<ClientFault>> draw(const rc::Gen<ClientFault>& faults,
                                                  rc::Random& source, int size) const;

 private:
  template <class AnyFault>
  std::optional<rc::Shrinkable<AnyFault>> draw_allowed(const rc::Gen<AnyFault>& faults,
                                                       rc::Random& source, int size) const;

  sim::FaultModel model_;
  // The kinds that are off by default, but that model_ enables.
  std::vector<ClientFault::Kind> rare_;
};

struct PlanLimits {
  // The range of lengths and call numbers that one kind of fault has had.
  struct Bounds {
    Time shortest = Time::max();  // `shortest` and `longest` ignore Fault::kLong
    Time longest = 0ms;
    bool has_long = false;     // some fault had the length Fault::kLong
    int first_call = INT_MAX;  // only for the faults of clients
    int last_call = 0;

    void add(Time length);
    // The allowed length that is nearest to `wanted`. `long_fault` is what Fault::kLong stands for.
    Time limit(Time wanted, Time long_fault) const;
  };

  void add(const Plan<int>& plan);
  // Returns the intersection of these limits and `other`. The user's code may edit a plan between
  // gen::plan() and run(), and will edit the plans of the systematic search too. So the search must
  // stay within two sets of limits: one for the plans as drawn, and one for the plans as run.
  PlanLimits within(const PlanLimits& other) const;
  bool allows(ClientFault::Kind kind, int call) const;

  int clients = 0;
  std::size_t operations = 0;
  std::size_t client_faults = 0;  // the highest number of client faults in one plan
  int last_struck_call = 0;
  std::map<ClientFault::Kind, Bounds> of_clients;
  std::map<Fault::Kind, Bounds> of_nodes;
};

// While a LimitsScope exists, gen::plan() adds each random plan that it generates to `drawn`.
class LimitsScope {
 public:
  explicit LimitsScope(PlanLimits& drawn);
  ~LimitsScope();
  LimitsScope(const LimitsScope&) = delete;
  LimitsScope& operator=(const LimitsScope&) = delete;

  static void add(const Plan<int>& plan, const gen::PlanOptions& options);

 private:
  PlanLimits* outer_;
};

}  // namespace vesper::property
