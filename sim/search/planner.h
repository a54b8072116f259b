// The systematic search for bugs in a user's program, for both `vesper-sim serve` and property
// tests. A *site* is a place in the program, such as "the put after the check". The planner pairs
// each site with each fault that fits it, says which pairs to try next, and counts those that are
// left. Sites that appear only after a fault are recovery code, and are offered in the same way, so
// a second fault needs no rule of its own.
//
// The planner runs nothing, and knows sites, faults and places only as numbers. The caller observes
// a run, offers the pairs that its fault model allows, and turns each pick into a run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::sim {

class Planner {
 public:
  // Pairs with the same fault form a group, unless they follow different earlier faults. The group
  // with the lowest `rank + cost * (its runs so far)` is next. So faults that differ go before a
  // repetition, and a slow fault, which has a high cost, repeats seldom.
  struct Group {
    std::uint64_t id = 0;
    std::uint64_t rank = 0;
    std::uint64_t cost = 1;
    bool is_recovery = false;
  };
  struct Limits {
    std::size_t places = 8;  // of one pair
    // A pair is tried once at each place, and again until it has had this many attempts.
    std::size_t attempts = 1;
    std::size_t recovery_attempts = 1;
  };
  struct Pick {
    std::size_t pair = 0;
    std::size_t place = 0;    // as it was offered
    std::size_t attempt = 0;  // of this pair, from 0
  };
  struct Coverage {
    std::size_t pairs = 0;
    std::size_t tried = 0;
    std::size_t recovery_pairs = 0;         // among `pairs`
    std::vector<std::string> next_untried;  // the labels of a few
    bool is_exhausted = false;  // no attempt is left, even if some have missed their call

    // The lines "tried: ..." and, if any pair is left, "not tried: ...". `advice` says how to try
    // more.
    std::string text(std::string_view advice) const;
  };

  explicit Planner(Limits limits) : limits_(limits) {}

  // The site has been seen at `place`, where the group's fault fits. `label` is called for a new
  // pair. Pairs of a group are tried in the order of their first offer. False: the pair has enough
  // places, so the caller need not remember this one.
  bool offer(const Group& group, std::uint64_t site, std::size_t place,
             const std::function<std::string()>& label);

  // The picks for one run, all of one group; none if every pair has had all its attempts. `joins`
  // is asked in turn for each pair that is due, beginning with the first pick, which it must
  // accept. Without it, a run has one pick.
  std::vector<Pick> next(const std::function<bool(const Pick&)>& joins = {});
  // The pair's fault has struck its site.
  void confirm(std::size_t pair);
  // Makes all attempts again, for a program that may behave differently each time.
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

  bool is_due(const GroupState& state, const Pair& pair) const;
  bool has_due_pair(const GroupState& state) const;

  Limits limits_;
  std::vector<Pair> pairs_;
  std::map<std::uint64_t, GroupState> groups_;
};

}  // namespace vesper::sim
