#include "sim/check/clients/linearizability.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace vesper::sim {

namespace {

using Verdict = Linearizability::Verdict;

// The operations of one key, and which of them are placed already.
class Search {
 public:
  Search(std::vector<const HistoryOperation*> operations, const SearchLimits& limits)
      : operations_(std::move(operations)), configurations_max_(limits.configurations_max) {
    struct Edge {
      Instant at;
      bool is_return;
      std::size_t operation;
      auto operator<=>(const Edge&) const = default;
    };
    std::vector<Edge> edges;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      values_.push_back(value_number(operations_[i]->value));
      edges.push_back({operations_[i]->start, false, i});
      edges.push_back({end_of(*operations_[i]), true, i});
      if (operations_[i]->outcome == HistoryOutcome::kOk) ++must_place_;
    }
    // At the same instant, calls come before returns: such operations may overlap.
    std::ranges::sort(edges);
    nodes_.resize(edges.size() + 1);
    std::vector<std::size_t> call_of(operations_.size());
    for (std::size_t i = 0; i < edges.size(); ++i) {
      Node& node = nodes_[i + 1];
      node.operation = edges[i].operation;
      node.is_call = !edges[i].is_return;
      node.before = i;
      nodes_[i].after = i + 1;
      if (node.is_call) {
        call_of[node.operation] = i + 1;
      } else {
        nodes_[call_of[node.operation]].match = i + 1;
      }
    }
    placed_.resize((operations_.size() + 63) / 64);
    // One bit for each operation, and roughly the overhead of an element of std::set.
    const std::size_t bytes_each = placed_.size() * sizeof(std::uint64_t) + 128;
    configurations_max_ = std::min(configurations_max_, limits.bytes_max / bytes_each);
  }

  Linearizability run() {
    std::size_t at = nodes_[0].after;
    while (must_place_ > 0) {
      VESPER_CHECK(at != kNone);
      const Node& node = nodes_[at];
      if (node.is_call && can_place(node.operation)) {
        const std::size_t operation = node.operation;
        const bool is_put = operations_[operation]->kind == OperationKind::kPut;
        const std::size_t next_value = is_put ? values_[operation] : value_;
        flip(operation);
        if (tried_.emplace(placed_, next_value).second) {
          if (tried_.size() > configurations_max_) {
            return {Verdict::kUndecided, fmt::format("key {}: undecided after {} configurations",
                                                     operations_[0]->key, configurations_max_)};
          }
          steps_.push_back({at, std::exchange(value_, next_value)});
          if (operations_[operation]->outcome == HistoryOutcome::kOk) --must_place_;
          lift(at);
          at = nodes_[0].after;
          continue;
        }
        flip(operation);
      }
      if (node.is_call) {
        at = node.after;
        continue;
      }
      // This operation has ended and is not placed: an earlier choice was wrong.
      furthest_ = std::max(furthest_, at);
      if (steps_.empty()) return not_linearizable(describe(unexplained()));
      const Step step = steps_.back();
      steps_.pop_back();
      const std::size_t operation = nodes_[step.call].operation;
      value_ = step.value_before;
      flip(operation);
      if (operations_[operation]->outcome == HistoryOutcome::kOk) ++must_place_;
      put_back(step.call);
      at = nodes_[step.call].after;
    }
    return {};
  }

  // After a violation: the first operation whose end no order gets past.
  const HistoryOperation& unexplained() const { return *operations_[nodes_[furthest_].operation]; }

 private:
  static constexpr std::size_t kNone = SIZE_MAX;
  using Placed = std::vector<std::uint64_t>;  // a bit for each operation

  // A linked list of all calls and returns, ordered by time. Placed operations are taken out.
  struct Node {
    std::size_t operation = 0;
    bool is_call = false;
    std::size_t match = kNone;  // for a call: its return
    std::size_t before = kNone;
    std::size_t after = kNone;
  };
  struct Step {
    std::size_t call = 0;
    std::size_t value_before = 0;
  };

  void lift(std::size_t at) {
    for (const std::size_t each : {at, nodes_[at].match}) {
      const Node& node = nodes_[each];
      nodes_[node.before].after = node.after;
      if (node.after != kNone) nodes_[node.after].before = node.before;
    }
  }

  void put_back(std::size_t at) {
    for (const std::size_t each : {nodes_[at].match, at}) {
      const Node& node = nodes_[each];
      nodes_[node.before].after = each;
      if (node.after != kNone) nodes_[node.after].before = each;
    }
  }

  bool can_place(std::size_t operation) const {
    return operations_[operation]->kind == OperationKind::kPut || values_[operation] == value_;
  }

  void flip(std::size_t operation) { placed_[operation / 64] ^= 1ULL << (operation % 64); }

  std::size_t value_number(const std::optional<std::string>& value) {
    if (!value) return 0;
    return value_numbers_.try_emplace(*value, value_numbers_.size() + 1).first->second;
  }

  std::vector<const HistoryOperation*> operations_;
  std::vector<std::size_t> values_;  // by operation; 0: absent
  std::map<std::string_view, std::size_t> value_numbers_;
  std::vector<Node> nodes_;  // 0 is the head of the list
  std::size_t must_place_ = 0;
  std::size_t furthest_ = 0;  // the latest return at which the search had to go back
  std::size_t configurations_max_;

  Placed placed_;
  std::size_t value_ = 0;
  std::vector<Step> steps_;
  std::set<std::pair<Placed, std::size_t>> tried_;
};

}  // namespace

Linearizability check_by_search(const History& history, const SearchLimits& limits) {
  std::map<std::string_view, std::vector<const HistoryOperation*>> keys;
  for (const HistoryOperation& operation : history) {
    if (takes_effect(operation)) keys[operation.key].push_back(&operation);
  }
  Linearizability result;
  Instant violated_at = Instant::never();
  for (auto& [name, operations] : keys) {
    Search search(std::move(operations), limits);
    Linearizability judged = search.run();
    if (judged.verdict == Verdict::kViolated && end_of(search.unexplained()) < violated_at) {
      violated_at = end_of(search.unexplained());
      result = not_linearizable(
          fmt::format("no order of the operations explains key {}: {}", name, judged.detail));
    }
    if (judged.verdict == Verdict::kUndecided && result.verdict != Verdict::kViolated)
      result = std::move(judged);
  }
  return result;
}

}  // namespace vesper::sim
