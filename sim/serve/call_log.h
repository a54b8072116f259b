// Records the calls of one run of a served program, and finds its sites for the planner (plan.h). A
// site stands for one place in the program: the calls of one test with equal method, prefix of the
// key, and form. This part runs in the process of the cluster, which sends its findings as plain
// structs to the process that plans.
#pragma once

#include <map>

#include "sim/serve/moves.h"

namespace vesper::sim {

// Finds a call of one run in another.
struct CallPlace {
  std::uint64_t site = 0;
  std::uint64_t nth = 0;  // at that site, from 0
  Duration at;
  std::uint64_t order = 0;          // among all calls of the run, from 0
  std::uint64_t nth_of_method = 0;  // finds the call if its keys differ from run to run
};

// A call, and the faults that fit it and are allowed.
struct Sighting {
  struct Offer {
    std::size_t move = 0;  // its place in all_moves()
    CallFault fault;
  };
  CallPlace place;
  std::vector<Offer> offers;
  std::size_t failure_move = 0;
  // For a call of the program's recovery: the strike of its run that it follows.
  std::optional<std::size_t> after_strike;
};

class CallLog {
 public:
  CallPlace add(const Target& call);
  // The call that was added last is a part of the recovery from this strike.
  void mark_recovery(std::size_t strike);

  const std::vector<CallPlace>& places() const { return places_; }
  // For a run without faults: a few calls of each site, those that promise most first.
  std::vector<Sighting> sightings(Instant end, const AllowedFaults& allowed);
  // For a run with faults: the calls that were marked.
  std::vector<Sighting> recovery_sightings(Instant end, const AllowedFaults& allowed);

 private:
  using Site = std::vector<std::size_t>;  // its calls, in the order in which they are tried

  std::uint64_t site_of(const Target& call);
  void look_ahead(Instant end);
  std::vector<Site> sites() const;
  Sighting sighting_of(std::size_t call, const AllowedFaults& allowed) const;

  std::map<std::uint64_t, std::uint64_t> counts_;           // by site
  std::map<std::string, std::vector<kv::LeaseId>> leases_;  // the first few of each test
  std::uint64_t added_ = 0;
  std::vector<SeenCall> calls_;  // the first 50,000
  std::vector<CallPlace> places_;
  std::map<std::size_t, std::size_t> recovery_;  // the strike, by call
};

}  // namespace vesper::sim
