// Declares one function for each topic in the explanation of a failed run. Each function returns
// what is unusual about its topic, as clauses that Explainer joins into one line. Often there is no
// clause. Only Explainer calls these functions.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/check/explain/chronicle.h"
#include "sim/check/explain/refusals.h"
#include "sim/check/liveness/ledger.h"
#include "sim/check/phrases.h"
#include "sim/world/world.h"

namespace vesper::sim::explain {

struct Scene {
  const World& world;
  const FaultLedger& ledger;
  const Chronicle& chronicle;
  const Refusals& refusals;
};

using Clauses = std::vector<std::string>;

// machines.cc
Clauses machines(const Scene& scene);
// network.cc
Clauses links(const Scene& scene);
// consensus.cc
Clauses nodes(const Scene& scene);
Clauses members(const Scene& scene);
Clauses stale_logs(const Scene& scene);
Clauses stuck(const Scene& scene);
Clauses election(const Scene& scene);
Clauses commit(const Scene& scene);

// Returns a text such as " since 4.250 s", or an empty text if `at` is not set.
inline std::string since(std::optional<Instant> at) {
  return at ? " since " + time_text(*at) : "";
}

// Groups subjects (nodes or links) that have the same text, so that the text is printed only once.
template <class Subject>
class Alike {
 public:
  using Group = std::pair<std::string, std::vector<Subject>>;

  void add(Subject subject, std::string text) {
    auto found = std::ranges::find(groups_, text, &Group::first);
    if (found == groups_.end()) found = groups_.insert(found, {std::move(text), {}});
    found->second.push_back(subject);
  }
  // The groups are in the order in which their texts were first added.
  const std::vector<Group>& groups() const { return groups_; }

 private:
  std::vector<Group> groups_;
};

// Returns one clause for each group, such as "{n0, n1}: text".
inline Clauses clauses_of(const Alike<NodeId>& said) {
  Clauses clauses;
  for (const auto& [text, subjects] : said.groups())
    clauses.push_back(nodes_text(subjects) + ": " + text);
  return clauses;
}

}  // namespace vesper::sim::explain
