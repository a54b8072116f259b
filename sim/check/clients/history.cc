#include "sim/check/clients/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/json_object.h"
#include "core/base/text.h"
#include "sim/check/clients/json_members.h"
#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

constexpr const char* kOutcomes[] = {"ok", "fail", "unknown"};

Instant instant_in(JsonMembers& in, const char* name) {
  const std::uint64_t nanoseconds = in.number(name);
  if (nanoseconds > INT64_MAX) in.fail(name, "a time of at most 9223372036854775807 ns");
  return Instant::from_nanoseconds(static_cast<std::int64_t>(nanoseconds));
}

Result<HistoryOperation> parse_line(std::string_view text) {
  JsonMembers in(text, /*needs_utf8=*/true);
  if (!in.error().empty()) return invalid(in.error());
  if (const auto other = in.other_than({"client", "op", "key", "value", "start", "end", "outcome"}))
    return invalid(fmt::format("\"{}\" is unknown or repeated", escape_unprintable(*other)));
  HistoryOperation operation;
  operation.client = in.number("client");
  const std::string op = in.text("op");
  if (op != "put" && op != "get") in.fail("op", "\"put\" or \"get\"");
  operation.kind = op == "put" ? OperationKind::kPut : OperationKind::kGet;
  operation.key = in.text("key");
  if (!in.is_null("value")) operation.value = in.text("value");
  operation.start = instant_in(in, "start");
  operation.end = instant_in(in, "end");
  const auto* outcome = std::find(kOutcomes, std::end(kOutcomes), in.text("outcome"));
  operation.outcome = static_cast<HistoryOutcome>(outcome - kOutcomes);
  if (outcome == std::end(kOutcomes)) in.fail("outcome", "\"ok\", \"fail\" or \"unknown\"");
  if (op == "put" && !operation.value) in.fail("value", "a string: the put's JSON text");
  if (operation.end < operation.start) in.fail("end", "no earlier than \"start\"");
  if (!in.error().empty()) return invalid(in.error());
  return operation;
}

}  // namespace

Result<History> parse_history(std::string_view text) {
  History history;
  std::size_t number = 0;
  while (!text.empty()) {
    ++number;
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    auto operation = parse_line(line);
    if (!operation.ok()) {
      return invalid(fmt::format("line {}: {}", number, operation.error().message));
    }
    history.push_back(std::move(operation.value()));
  }
  return history;
}

std::string history_text(const History& history) {
  std::string text;
  for (const HistoryOperation& each : history) {
    JsonObject json;
    json.add("client", each.client).add("op", each.kind == OperationKind::kPut ? "put" : "get");
    json.add("key", each.key).add("value", each.value);
    json.add("start", each.start.nanoseconds()).add("end", each.end.nanoseconds());
    text += json.add("outcome", kOutcomes[std::to_underlying(each.outcome)]).finish() + '\n';
  }
  return text;
}

std::string describe(const HistoryOperation& operation) {
  const bool is_put = operation.kind == OperationKind::kPut;
  const auto seconds = [](Instant at) {
    constexpr std::int64_t kSecond = 1'000'000'000;
    return fmt::format("{}.{:09}", at.nanoseconds() / kSecond, at.nanoseconds() % kSecond);
  };
  return fmt::format("client {} {} {} {} from {} to {} s", operation.client, is_put ? "put" : "got",
                     operation.key, operation.value.value_or("nothing"), seconds(operation.start),
                     operation.end == Instant::never() ? "?" : seconds(operation.end));
}

HistoryOutcome outcome_of(const node::Answer& answer) {
  if (is_done(answer)) return HistoryOutcome::kOk;
  return may_take_effect(answer) ? HistoryOutcome::kUnknown : HistoryOutcome::kFail;
}

bool takes_effect(const HistoryOperation& operation) {
  if (operation.outcome == HistoryOutcome::kOk) return true;
  return operation.outcome == HistoryOutcome::kUnknown && operation.kind == OperationKind::kPut;
}

Instant end_of(const HistoryOperation& operation) {
  return operation.outcome == HistoryOutcome::kOk ? operation.end : Instant::never();
}

}  // namespace vesper::sim
