// Divides an application into *parts*: the operations and background programs that share keys in
// cases without faults. A bug needs rivals on its own keys, so the systematic search
// (pair_search.h) plans for each part as if the part ran alone. An operation is known only by its
// number in the generator's sequence of values (PlanShape).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/property/history.h"
#include "sim/property/plan_shape.h"

namespace vesper::property {

// The keys that some calls have used. Keys that differ only in a number, such as "jobs/1" and
// "jobs/2", count as the same key.
class Footprint {
 public:
  void add(const History::Call& call);
  void add(const Footprint& other);
  bool is_empty() const { return patterns_.empty(); }
  bool overlaps(const Footprint& other) const;
  // A few of the keys, for a report.
  std::string text() const;

 private:
  struct Pattern {
    std::string text;
    bool is_prefix = false;
    auto operator<=>(const Pattern&) const = default;
  };
  std::set<Pattern> patterns_;
};

// Whether the call was made by the same operation or background program as the visit.
bool has_same_origin(const History::Call& call, const History::Visit& visit);
// The number of the value of the visit's operation; nullopt for a background program.
std::optional<int> value_of(const History::Visit& visit, const PlanShape& shape);

class Parts {
 public:
  struct Part {
    Footprint keys;
    std::vector<int> values;
    std::set<int> background_programs;
    bool is_lone = false;  // one background program, whose keys no other code uses
  };

  // Adds the operations and background programs of a case without faults. Parts may merge.
  void survey(const PlanShape& shape, const History& history);
  // Hands out the values below `count` whose operations have used no key, such as one that only
  // revokes a lease. Such an operation may matter to any part, so each part gets a few of them.
  // Call it once, after the survey.
  void share_keyless(int count);

  const std::vector<Part>& all() const { return parts_; }
  // Whether the visit was made by the code of another part than this one.
  bool is_foreign(const History::Visit& visit, const PlanShape& shape, std::size_t part) const;

 private:
  void add(Part seen);

  std::vector<Part> parts_;
};

}  // namespace vesper::property
