// The action of a scenario step with `client = "NAME"`. It consists of a verb (verbs.h), which says
// what the client does, and the answer that the client must get.
#pragma once

#include <array>
#include <map>

#include "sim/faults/verbs/verbs.h"

namespace vesper::sim {

// What a step expects of its answer. Without `error` or `may_fail`, the call must succeed.
struct AnswerSpec {
  std::optional<std::string> error;  // a substring of the expected error message
  bool may_fail = false;
  std::optional<bool> succeeded;
  std::optional<bool> alive;
  std::optional<std::string> value;
  std::optional<std::map<std::string, std::string>> values;
  std::optional<std::uint64_t> count;
  std::optional<verbs::Revision> revision;
  std::optional<std::vector<std::string>> events;

  void keys(auto& visitor) {
    visitor.may(KeyWord{"error", "a part of the error message"}, error);
    visitor.may(KeyWord{"may_fail", "allows any error, or no answer"}, may_fail);
    visitor.may(KeyWord{"succeeded", "the comparisons were true"}, succeeded);
    visitor.may(KeyWord{"alive", "the lease exists"}, alive);
    visitor.may(KeyWord{"value", "the value read"}, value);
    visitor.may(KeyWord{"values", "the keys and values read"}, values);
    visitor.may(KeyWord{"count", "the number of keys"}, count);
    visitor.may(KeyWord{"revision", "the answer's revision"}, revision);
    visitor.may(KeyWord{"events", "all events, until `cancel` or the end of the run"}, events);
  }
  bool operator==(const AnswerSpec&) const = default;
};

// The names by which a step refers to earlier steps: leases, won locks or elections, and steps
// whose revision it uses.
struct References {
  std::vector<std::string> leases;
  std::vector<std::string> won;
  std::vector<std::string> steps;
};

namespace actions {

struct ByClient {
  static constexpr auto kTraits = ActionTraits::call();
  verbs::Verb verb;
  std::string client;
  std::optional<Selector> node;
  std::optional<Duration> timeout;
  bool needs_leader = false;
  bool wait = true;  // the next step waits for the answer
  AnswerSpec expect;

  template <class Kind>
  bool is() const {
    return []<class... Each>(const std::variant<Each...>& one) {
      return std::array{std::is_base_of_v<Kind, Each>...}[one.index()];
    }(verb);
  }
  const ActionWord& word() const;
  // The keys that `expect` may have for this verb besides `error` and `may_fail`, for example
  // "count, revision".
  std::string_view expects() const;
  References references() const;
  // The store's keys that this step may put or delete. Changes through locks and leases are left
  // out.
  std::vector<verbs::Keys> written() const;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"client", "the client's name"}, client);
    std::visit([&](auto& each) { each.keys(visitor); }, verb);
    if (is<verbs::Local>()) return;
    visitor.may(KeyWord{"node", "the member to ask"}, node);
    if (is<verbs::Call>())
      visitor.may(KeyWord{"timeout", "default: 5 s, but none for `lock` and `campaign`"}, timeout);
    visitor.may(KeyWord{"needs_leader", "fails if the member has no leader"}, needs_leader);
    visitor.may(KeyWord{"wait", "the next step waits for the answer"}, wait);
    visitor.may(KeyWord{"expect", "default: any success"}, expect);
  }
  std::optional<RuleProblem> check() const;
  bool run(Stage& stage) const;
  std::string obstacle(const Stage& stage, std::size_t step) const;
  void undo(Stage& stage) const;
  bool operator==(const ByClient& other) const;
};

}  // namespace actions
}  // namespace vesper::sim
