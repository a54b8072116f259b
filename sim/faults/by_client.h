// The action of a step with `client = "NAME"`: a verb (verbs.h), and the answer that it must get.
#pragma once

#include <array>
#include <map>

#include "sim/faults/verbs.h"

namespace vesper::sim {

// The parts of an answer that a step can expect. Without `error` or `may_fail`, it expects success.
struct AnswerSpec {
  std::optional<std::string> error;  // a part of the message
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

// What a step needs from earlier ones.
struct References {
  std::vector<std::string> leases;
  std::vector<std::string> won;
  std::vector<std::string> steps;
};

namespace actions {

struct ByClient {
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
  // The keys of `expect` beside error and may_fail: "count, revision".
  std::string_view expects() const;
  References references() const;
  // The keys that it may change, without those of locks and leases.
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
  void undo(Stage& stage) const;
  bool operator==(const ByClient& other) const;
};

}  // namespace actions
}  // namespace vesper::sim
