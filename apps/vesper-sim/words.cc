#include <fmt/format.h>
#include <fmt/ranges.h>

#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/commands.h"
#include "core/base/text.h"
#include "sim/check/meanings.h"
#include "sim/faults/list.h"
#include "sim/scenario/contributor_words.h"
#include "sim/service/faults/call_fault_rows.h"

namespace vesper::app {

namespace {

// The names of an action's keys.
struct Keys {
  void needs(std::string_view key, const auto& /*member*/) { needed.emplace_back(key); }
  void may(std::string_view key, const auto& /*member*/) { others.emplace_back(key); }
  std::vector<std::string> needed;
  std::vector<std::string> others;
};

void print_action(sim::Action action) {
  const sim::ActionWord& word = sim::word_of(action);
  const auto* named = std::get_if<sim::actions::ByClient>(&action);
  const char* first = named ? "client = \"alice\"" : "at = \"2s\"";
  if (sim::decides_on_messages(action)) first = "on_message = { type = \"VoteReply\" }";
  fmt::print("{}: {}{}\n\n[[step]]\n{}\ndo = \"{}\"\n{}{}", word.name,
             named ? "a named client " : "", word.effect, first, word.name, word.example,
             word.example.empty() ? "" : "\n");
  Keys keys;
  std::visit([&](auto& each) { each.keys(keys); }, action);
  if (sim::can_end(action)) keys.others.emplace_back("for");
  if (!keys.needed.empty()) fmt::print("\nrequired keys: {}", fmt::join(keys.needed, ", "));
  if (!keys.others.empty()) fmt::print("\noptional keys: {}", fmt::join(keys.others, ", "));
  if (named && !named->expects().empty())
    fmt::print("\nkeys of expect: error, may_fail, {}", named->expects());
  if (!keys.needed.empty() || !keys.others.empty()) fmt::print("\n");
}

void print_call_fault(sim::CallFault::Kind kind) {
  const sim::call_faults::Row row = sim::row_of(kind);
  const char* const method = sim::fits(kind, "Put")     ? "Put"
                             : sim::fits(kind, "Watch") ? "Watch"
                                                        : "Range";
  const sim::CallFault fault{.kind = kind, .aim = {.method = method, .key = "jobs/"}};
  constexpr Duration kLeaseTime = Duration::seconds(10);
  fmt::print(
      "{0}: a fault of a call. For example: {1}\n\n"
      "[[fault]]\non_call = {{ method = \"{2}\", key = \"jobs/\" }}\ndo = \"{0}\"\n",
      row.word, sim::tell_of(fault, row.usual_length.with(kLeaseTime), true), method);
}

std::vector<std::string> all_words() {
  std::vector<std::string> words(sim::kCallFaultWords.begin(), sim::kCallFaultWords.end());
  for (const sim::Action& action : sim::all_actions())
    words.emplace_back(sim::word_of(action).name);
  for (const sim::Meaning& each : sim::all_meanings()) words.emplace_back(each.violation);
  return words;
}

void list_words(bool all) {
  for (const sim::Action& action : sim::all_actions()) {
    const sim::ActionWord& word = sim::word_of(action);
    if (!all && sim::is_for_contributors(sim::kActionWords, word.name)) continue;
    const bool is_named = std::holds_alternative<sim::actions::ByClient>(action);
    fmt::print("{:<19}{}{}\n", word.name, is_named ? "a named client " : "", word.effect);
  }
  for (const auto& [section, words] : sim::contributor_words()) {
    if (all && section != sim::kActionWords)
      fmt::print("\n{} for vesper's own tests: {}\n", section, fmt::join(words, ", "));
  }
  fmt::print("\nvesper-sim words ACTION shows an example and all keys.\n");
  fmt::print("vesper-sim words FAULT explains a fault of a call, such as lose_reply.\n");
  fmt::print("vesper-sim words VIOLATION says what the violation in a FAIL line means.\n");
  if (!all) fmt::print("vesper-sim words --all adds the words for vesper's own tests.\n");
}

}  // namespace

int words_command(const WordsCommand& command) {
  const std::string& name = command.name;
  if (name.empty()) {
    list_words(command.all);
    return kExitPassed;
  }
  bool is_known = false;
  for (const sim::Action& action : sim::all_actions()) {
    if (sim::word_of(action).name != name) continue;
    if (std::exchange(is_known, true)) fmt::print("\n");
    print_action(action);
  }
  for (std::size_t kind = 0; kind < sim::kCallFaultKinds; ++kind) {
    if (sim::kCallFaultWords[kind] != name) continue;
    if (std::exchange(is_known, true)) fmt::print("\n");
    print_call_fault(static_cast<sim::CallFault::Kind>(kind));
  }
  if (const sim::Meaning* const meaning = sim::meaning_of(name)) {
    fmt::print("{}violation {}: {}\n", is_known ? "\n" : "", name, meaning->text);
    is_known = true;
  }
  if (is_known) return kExitPassed;
  const std::string hint = suggestion(name, all_words());
  return refuse_input(fmt::format("{}: no action, fault or violation has this name{}", name,
                                  hint.empty() ? "; vesper-sim words lists the actions" : hint));
}

}  // namespace vesper::app
