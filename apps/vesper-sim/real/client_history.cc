#include "apps/vesper-sim/real/client_history.h"

#include <fmt/format.h>

#include "apps/vesper-sim/watch.h"
#include "net/json/json.h"
#include "sim/check/clients/linearizability.h"
#include "sim/world/answers.h"

namespace vesper::app::real {

namespace {

using sim::HistoryOutcome;
using sim::OperationKind;

}  // namespace

void ClientHistory::on_invoke(Instant at, const sim::Operation& operation) {
  history_.push_back({.client = operation.client.value(),
                      .kind = operation.kind,
                      .key = std::string(operation.key),
                      .start = at,
                      .end = at});
  VESPER_CHECK(operation.id.value() == history_.size());
  if (operation.kind == OperationKind::kPut)
    history_.back().value = canonical_json(operation.value);
}

void ClientHistory::on_answer(Instant at, sim::OperationId id, const node::Answer& answer) {
  sim::HistoryOperation& operation = history_[id.value() - 1];
  operation.end = at;
  operation.outcome = sim::outcome_of(answer);
  if (const SharedBytes* const value = sim::value_of(answer)) operation.value = value->text();
}

ClientHistory::Values ClientHistory::add_final_reads(const KeyPage& store, Instant from,
                                                     Instant to) {
  std::map<std::string, std::string> as_strings;
  for (const auto& [key, stored] : store.keys)
    net::append_json_string(stored.value, as_strings[key]);
  Values values(as_strings.begin(), as_strings.end());
  std::uint64_t client = 0;
  for (const sim::HistoryOperation& each : history_) {
    client = std::max(client, each.client + 1);
    std::optional<std::string>& value = values[each.key];
    // The store shows 1 and "1" alike. The last put that fits tells which one is meant.
    if (value && each.kind == OperationKind::kPut && sim::takes_effect(each) &&
        (each.value == store.keys.at(each.key).value || each.value == as_strings[each.key]))
      value = each.value;
  }
  for (const auto& [key, value] : values)
    history_.push_back({client++, OperationKind::kGet, key, value, from, to, HistoryOutcome::kOk});
  return values;
}

std::optional<sim::Violation> ClientHistory::judge_order() const {
  const sim::Linearizability judged = sim::check_history(history_);
  if (judged.ok()) return std::nullopt;
  const bool is_violated = judged.verdict == sim::Linearizability::Verdict::kViolated;
  return sim::Violation{.invariant = is_violated ? "linearizability" : std::string(kUndecided),
                        .detail = judged.detail};
}

std::optional<sim::Violation> ClientHistory::judge_versions(const KeyPage& store,
                                                            Instant from) const {
  struct Puts {
    std::int64_t acknowledged = 0;
    std::int64_t unknown = 0;
  };
  std::map<std::string, Puts> puts;
  for (const sim::HistoryOperation& each : history_) {
    if (each.kind != OperationKind::kPut) continue;
    Puts& of_key = puts[each.key];
    if (sim::takes_effect(each))
      ++(sim::end_of(each) <= from ? of_key.acknowledged : of_key.unknown);
  }
  for (const auto& [key, of_key] : puts) {
    const std::int64_t version = store.keys.contains(key) ? store.keys.at(key).version : 0;
    if (version >= of_key.acknowledged && version <= of_key.acknowledged + of_key.unknown) continue;
    return sim::Violation{
        .invariant = "acknowledged-write",
        .detail = fmt::format("{} puts of {:?} have taken effect, but {} were acknowledged, and {} "
                              "more had an unknown outcome",
                              version, key, of_key.acknowledged, of_key.unknown)};
  }
  return std::nullopt;
}

}  // namespace vesper::app::real
