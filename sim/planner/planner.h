// Plans the systematic search for bugs in a user's program, for both `vesper-sim serve` and
// property tests. A *site* is a location in the program's code, such as "the put after the check".
// A *place* is one occurrence of a site in a run. A *pair* is a site with one fault that fits it.
// The caller offers pairs to the planner, which picks the next ones to try and counts the untried
// ones. Sites that appear only after a fault are recovery code. The caller offers them like any
// other site, so the search covers a second fault during recovery too.
//
// A bug lives in one *part* of a program: in one test, or in the operations that share some keys.
// So each part has its own order of faults, as if the part ran alone.
//
// The planner runs nothing, and knows sites, faults and places only as numbers. The caller observes
// a run, offers the pairs that its fault model allows, and turns each pick into a run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::sim {

class Planner {
 public:
  // A group has the pairs with the same fault and, in recovery code, the same earlier fault. The
  // group with the lowest `rank + cost * (its runs so far)` runs next. So new faults tend to run
  // before a fault is repeated, and a slow fault, which has a high cost, is seldom repeated.
  struct Group {
    std::uint64_t id = 0;
    std::uint64_t rank = 0;
    std::uint64_t cost = 1;
    bool is_recovery = false;
  };
  struct Limits {
    std::size_t places = 8;  // the most places that are kept for one pair
    // The minimum number of attempts for a pair. A pair that has more places than this is tried
    // once at each place. For pairs in recovery code, the minimum is `recovery_attempts`.
    std::size_t attempts = 1;
    std::size_t recovery_attempts = 1;
    // Whether a pair gets no more attempts once it has been tried. That covers a plan soonest.
    bool tries_once = false;
    std::size_t first_place = 0;  // the first attempt at a pair takes its place with this index
  };
  // A number from 0 that the caller chooses.
  using Part = std::size_t;
  struct Pick {
    std::size_t pair = 0;
    std::size_t place = 0;  // a value that was passed to offer()
  };
  struct PartCoverage {
    std::string name;
    std::size_t pairs = 0;
    std::size_t tried = 0;
  };
  struct Coverage {
    std::size_t pairs = 0;
    std::size_t tried = 0;
    std::size_t recovery_pairs = 0;         // how many of `pairs` are in recovery code
    std::vector<std::string> next_untried;  // the labels of a few untried pairs
    // Every pair has had all its attempts. A pair may still be untried if its fault never struck.
    bool is_exhausted = false;
    // A group outside recovery code has not had its first attempt.
    bool has_unused_fault = false;
    std::vector<PartCoverage> parts;  // those that have pairs

    // The line "tried: ...".
    std::string total() const;
    // The whole report: total(), a line for each part if there are several, and the untried pairs.
    // `advice` says how to try more.
    std::string text(std::string_view advice) const;
  };

  explicit Planner(Limits limits) : limits_(limits) {}

  // Gives the part a name for reports.
  void name_part(Part part, std::string name);
  // Reports that the site occurred at `place`, and that the group's fault fits there. `label` is
  // called only for a new pair. Pairs of a group are tried in the order of their first offer.
  // Returns false if a limit is reached; the caller can then forget this place.
  bool offer(Part part, const Group& group, std::uint64_t site, std::size_t place,
             const std::function<std::string()>& label);
  // The number of this pair, as in Pick::pair; nullopt if the pair was never offered.
  std::optional<std::size_t> find(Part part, std::uint64_t group, std::uint64_t site) const;

  // Returns the part's picks for one run, all from one group; none if each of the part's pairs has
  // had all its attempts. `joins` decides for each candidate whether it joins the run, and must
  // accept the first candidate. Without `joins`, a run has one pick.
  std::vector<Pick> next(Part part, const std::function<bool(const Pick&)>& joins = {});
  // Marks the pair as tried: its fault has really struck its site.
  void confirm(std::size_t pair);
  // Takes over what an earlier search has done with the pair.
  void restore(std::size_t pair, std::size_t attempts, bool is_tried);
  // Resets the counts of attempts, so that next() picks every pair again. This is useful for a
  // program that may behave differently in each run.
  void begin_again();

  Coverage coverage() const;

 private:
  struct Pair {
    std::string label;
    std::vector<std::size_t> places;
    std::size_t attempts = 0;  // since begin_again
    std::size_t all_attempts = 0;
    bool is_tried = false;
  };
  struct GroupState {
    Group group;
    std::map<std::uint64_t, std::size_t> pair_of_site;
    std::vector<std::size_t> pairs;
    std::uint64_t runs = 0;

    std::uint64_t turn() const { return group.rank + group.cost * runs; }
  };

  struct PartState {
    std::string name;
    std::map<std::uint64_t, GroupState> groups;
  };

  PartState& state_of(Part part);
  bool is_due(const GroupState& state, const Pair& pair) const;
  bool has_due_pair(const GroupState& state) const;

  Limits limits_;
  std::vector<Pair> pairs_;
  std::vector<PartState> parts_;
};

}  // namespace vesper::sim
