#include "sim/faults/verbs/by_client.h"

#include <fmt/format.h>

#include "core/store/operation.h"
#include "sim/faults/verbs/scripted.h"

namespace vesper::sim {

namespace verbs {

std::optional<RuleProblem> Keys::check() const {
  if (prefix && !end.empty()) return RuleProblem{"end", "cannot be used together with prefix"};
  if (!end.empty() && end <= key) return RuleProblem{"end", "expected a key after \"key\""};
  return check_key(range_key());
}

std::string Keys::range_key() const {
  return prefix && key.empty() ? std::string(1, '\0') : key;
}

std::string Keys::range_end() const {
  return prefix ? kv::prefix_end(key) : end;
}

std::optional<RuleProblem> Compare::check() const {
  const int targets = value.has_value() + version.has_value() + created.has_value() +
                      modified.has_value() + lease.has_value() + holds.has_value();
  if (targets != 1) {
    return RuleProblem{
        {}, "expected exactly one of the keys value, version, created, modified, lease, holds"};
  }
  if (!holds) return key.empty() ? RuleProblem{{}, "expected the key \"key\""} : check_key(key);
  if (key.empty() && is == Relation::kEqual) return std::nullopt;
  return RuleProblem{"holds", "cannot be used together with other keys"};
}

std::optional<RuleProblem> Grant::check() const {
  if (!is_name(lease)) return RuleProblem{"lease", std::string(kNameExpected)};
  if (ttl > Duration() && ttl.nanoseconds() % 1'000'000'000 == 0) return std::nullopt;
  return RuleProblem{"ttl", "expected whole seconds, at least \"1s\""};
}

}  // namespace verbs

namespace {

struct ReferenceFinder {
  void needs(std::string_view /*key*/, auto& member) { add(member); }
  void may(std::string_view /*key*/, auto& member) { add(member); }

  void add(verbs::LeaseName& name) { found.leases.push_back(name.text); }
  void add(verbs::WonName& name) { found.won.push_back(name.text); }
  void add(verbs::Revision& revision) {
    if (!revision.step.empty()) found.steps.push_back(revision.step);
  }
  void add(AnswerSpec& answer) { answer.keys(*this); }
  void add(std::vector<verbs::Compare>& compares) {
    for (verbs::Compare& each : compares) each.keys(*this);
  }
  void add(verbs::Branch& branch) {
    for (auto& operation : branch) std::visit([this](auto& each) { each.keys(*this); }, operation);
  }
  template <class T>
  void add(std::optional<T>& value) {
    if (value) add(*value);
  }
  template <class T>
  void add(T& /*no reference*/) {}

  References found;
};

// Collects the keys that are set in an AnswerSpec, except `error` and `may_fail`.
struct AnswerParts {
  void may(std::string_view key, const auto& member) {
    if (member && key != "error" && key != "may_fail") given.push_back(key);
  }
  std::vector<std::string_view> given;
};

template <class Each>
std::optional<RuleProblem> check_verb(const Each& verb) {
  if constexpr (requires { verb.user; }) {
    if (verb.user.empty()) return RuleProblem{"user", "expected a name"};
  }
  return check_values(verb);
}

std::optional<RuleProblem> check_answer(const actions::ByClient& action) {
  AnswerSpec expect = action.expect;
  if (expect.error && expect.may_fail)
    return RuleProblem{"expect", "may_fail cannot be used together with error"};
  AnswerParts parts;
  expect.keys(parts);
  for (const std::string_view key : parts.given) {
    if (action.expects().find(key) == std::string_view::npos) {
      return RuleProblem{
          "expect",
          fmt::format("the answer to {} has no \"{}\": expected one of error, may_fail{}{}",
                      action.word().name, key, action.expects().empty() ? "" : ", ",
                      action.expects())};
    }
    if (expect.error && key != "events")
      return RuleProblem{"expect", fmt::format("an error has no \"{}\"", key)};
  }
  if (!expect.events || !action.is<verbs::Watch>()) return std::nullopt;
  for (const std::string& event : *expect.events) {
    if (!event.starts_with("PUT ") && !event.starts_with("DELETE "))
      return RuleProblem{"expect", "expected events such as \"PUT KEY VALUE\" or \"DELETE KEY\""};
  }
  return std::nullopt;
}

}  // namespace

namespace actions {

const ActionWord& ByClient::word() const {
  return std::visit([](const auto& each) -> const ActionWord& { return each.kWord; }, verb);
}

std::string_view ByClient::expects() const {
  return std::visit([](const auto& each) { return each.kExpects; }, verb);
}

References ByClient::references() const {
  ReferenceFinder finder;
  ByClient(*this).keys(finder);
  return finder.found;
}

std::vector<verbs::Keys> ByClient::written() const {
  std::vector<verbs::Keys> all;
  const auto add = [&](const auto& operation) {
    if (const auto* put = std::get_if<verbs::Put>(&operation)) all.push_back({put->key});
    if (const auto* erase = std::get_if<verbs::Delete>(&operation)) all.push_back(*erase);
  };
  add(verb);
  if (const auto* txn = std::get_if<verbs::Txn>(&verb)) {
    for (const auto& each : txn->success) add(each);
    for (const auto& each : txn->failure) add(each);
  }
  return all;
}

std::optional<RuleProblem> ByClient::check() const {
  if (!is_name(client)) return RuleProblem{"client", std::string(kNameExpected)};
  if (node && !node->is_one()) return RuleProblem{"node", "expected one node"};
  if (timeout == Duration()) return RuleProblem{"timeout", "expected more than \"0s\""};
  if (auto problem = std::visit([](const auto& each) { return check_verb(each); }, verb))
    return problem;
  return check_answer(*this);
}

bool ByClient::run(Stage& stage) const {
  const std::optional<NodeId> member = node ? stage.find(*node) : std::nullopt;
  if (node.has_value() != member.has_value() || stage.clients->obstacle(stage.step)) return false;
  stage.is_idle = !stage.clients->begin(stage.step, member);
  return true;
}

std::string ByClient::obstacle(const Stage& stage, std::size_t step) const {
  return stage.clients->obstacle(step).value_or("its client is busy");
}

void ByClient::undo(Stage& stage) const {
  stage.clients->resume(client);
}

bool ByClient::operator==(const ByClient&) const = default;

}  // namespace actions
}  // namespace vesper::sim
