#include "sim/faults/verbs/clients.h"

#include <fmt/format.h>

#include "core/base/limits.h"
#include "sim/clients/crowd.h"

namespace vesper::sim {

std::optional<RuleProblem> check_key(const std::string& key) {
  if (!key.empty() && key.size() <= limits::kKeyBytes) return std::nullopt;
  return RuleProblem{"key", fmt::format("expected 1 to {} bytes", limits::kKeyBytes)};
}

namespace actions {

namespace {

constexpr std::size_t kSparseBytes = 5 * storage::kSectorBytes;

bool starts_with_digit(std::string_view text) {
  return !text.empty() && text[0] >= '0' && text[0] <= '9';
}

// Whether a crowd (sim/clients/crowd.cc) may write this: a key like "k3", a value like
// "\"c0.17...\"".
bool is_of_a_crowd(std::string_view key, std::string_view value) {
  return key.starts_with('k') && starts_with_digit(key.substr(1)) && value.starts_with("\"c") &&
         starts_with_digit(value.substr(2));
}

}  // namespace

std::optional<RuleProblem> Put::check() const {
  if (auto problem = check_key(key)) return problem;
  const std::size_t most = limits::kValueBytes - (sparse ? kSparseBytes : 0);
  if (value.size() > most) {
    return RuleProblem{"value", fmt::format("expected at most {} bytes", most)};
  }
  if (nodes.size() != 1 || !nodes[0].is_one()) {
    return RuleProblem{"node", "expected one node, because every put must be unique"};
  }
  if (key == kProbeKey) {
    return RuleProblem{
        "key", fmt::format("expected another key: every run writes \"{}\" at its end", kProbeKey)};
  }
  if (!is_of_a_crowd(key, value)) return std::nullopt;
  return RuleProblem{"value", "expected another value: [[clients]] may write this one"};
}

void Put::strike(Stage& stage, NodeId node) const {
  std::string tail(sparse ? kSparseBytes : 0, '\0');
  for (std::size_t at = 0; at < tail.size(); at += storage::kSectorBytes) tail[at] = ' ';
  stage.requests[stage.crowd.put(node, key, value + tail, kTimeout)] = stage.step;
}

void Get::strike(Stage& stage, NodeId node) const {
  stage.requests[stage.crowd.get(node, key, kTimeout, at_follower)] = stage.step;
}

bool Clients::run(Stage& stage) const {
  stage.crowd.set_rate(rate.value());
  return true;
}

}  // namespace actions
}  // namespace vesper::sim
