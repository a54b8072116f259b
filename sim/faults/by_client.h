// The action of a step with `client = "NAME"`: a verb (verbs.h), and the answer that it must get.
#pragma once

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
    visitor.may("error", error);
    visitor.may("may_fail", may_fail);
    visitor.may("succeeded", succeeded);
    visitor.may("alive", alive);
    visitor.may("value", value);
    visitor.may("values", values);
    visitor.may("count", count);
    visitor.may("revision", revision);
    visitor.may("events", events);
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
    return std::visit([]<class Each>(const Each&) { return std::is_base_of_v<Kind, Each>; }, verb);
  }
  const ActionWord& word() const;
  // The keys of `expect` beside error and may_fail: "count, revision".
  std::string_view expects() const;
  References references() const;
  // The keys that it may change, without those of locks and leases.
  std::vector<verbs::Keys> written() const;

  void keys(auto& visitor) {
    visitor.needs("client", client);
    std::visit([&](auto& each) { each.keys(visitor); }, verb);
    if (is<verbs::Local>()) return;
    visitor.may("node", node);
    if (is<verbs::Call>()) visitor.may("timeout", timeout);
    visitor.may("needs_leader", needs_leader);
    visitor.may("wait", wait);
    visitor.may("expect", expect);
  }
  std::optional<RuleProblem> check() const;
  bool run(Stage& stage) const;
  void undo(Stage& stage) const;
  bool operator==(const ByClient& other) const;
};

}  // namespace actions
}  // namespace vesper::sim
