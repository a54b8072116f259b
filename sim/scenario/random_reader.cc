#include "sim/scenario/random_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"
#include "sim/faults/quorum_guard.h"
#include "sim/scenario/contributor_words.h"
#include "sim/scenario/random/nemesis.h"
#include "sim/scenario/random/repetition.h"

namespace vesper::sim {

namespace {

// Pairs of a word from other tools and vesper's name for that action, for suggestions in errors.
constexpr std::pair<std::string_view, std::string_view> kActionSynonyms[] = {
    {"kill", "crash"},      {"fail", "crash"},         {"isolate", "partition"},
    {"split", "partition"}, {"netsplit", "partition"}, {"block", "cut"},
    {"freeze", "pause"},    {"suspend", "pause"},      {"start", "restart"},
    {"recover", "restart"}, {"reboot", "crash"},       {"shutdown", "stop"},
    {"terminate", "stop"},  {"reconnect", "heal"},     {"skew", "clock"},
    {"corrupt", "damage"},  {"latency", "link"},       {"write", "put"},
    {"read", "get"},        {"sleep", "note"},         {"wait", "note"}};

std::string suggest_action(const std::string& word, const std::vector<std::string>& known) {
  for (const auto& [other, own] : kActionSynonyms) {
    if (word == other && std::ranges::count(known, own) != 0)
      return suggestion(own, {std::string(own)});
  }
  return suggestion(word, known);
}

std::string unknown_action(const std::string& word, bool has_client) {
  std::vector<std::string> known;
  for (const Action& each : all_actions()) {
    if (std::holds_alternative<actions::ByClient>(each) == has_client)
      known.emplace_back(word_of(each).name);
  }
  if (has_client ? find_action(word) : find_client_action(word)) {
    return fmt::format("{} {} the key \"client\"", word, has_client ? "does not take" : "needs");
  }
  return fmt::format("{:?} is not an action{} (vesper-sim words lists the actions){}", word,
                     has_client ? " of a client" : "", suggest_action(word, known));
}

std::string cannot_keep_quorum(std::string_view word) {
  return fmt::format("{} touches the whole cluster, so keep_quorum would always skip it", word);
}

}  // namespace

std::vector<std::string> action_words(TableReader& step) {
  std::vector<std::string> words;
  const toml::node* node = step.take("do");
  if (node == nullptr) {
    step.problem("expected the key \"do\"");
  } else if (!node->is_array()) {
    step.field("do", words.emplace_back());
  } else {
    step.field("do", words);
    if (words.empty()) step.problem_at("do", "expected at least one action");
  }
  return words;
}

std::optional<Action> find_step_action(TableReader& step, const std::string& word) {
  std::optional<Action> action;
  if (step.has("client") || step.has("expect") || step.has("lease"))
    action = find_client_action(word);
  if (!action && !step.has("client")) action = find_action(word);
  if (!action) step.problem_at("do", unknown_action(word, step.has("client")));
  return action;
}

void RepetitionReader::read(TableReader& reader, Step& step) {
  Repetition repeats;
  repeats.keys(reader);
  reader.field("round", step.round);
  const bool is_timed = step.trigger == Trigger::kAt;
  if (is_timed) rounds_ = 0;
  if (repeats.until && (!repeats.every || !is_timed)) {
    return reader.problem_at("until",
                             "needs the key \"every\", and no trigger other than \"at\". With "
                             "another trigger, limit the rounds with \"times\"");
  }
  if (repeats.times && !repeats.every && is_timed)
    return reader.problem_at("times", "needs the key \"every\", because \"at\" is one moment");
  if (repeats.every && repeats.every->low <= Duration()) return;  // the bounds check reports this
  if (repeats.until && *repeats.until <= step.time.high)
    return reader.problem_at("until", "expected a time after the first round");
  if (repeats.every && repeats.times && !repeats.until &&
      step.time.high + repeats.every->high * static_cast<std::int64_t>(*repeats.times) >
          bounds::kDay)
    return reader.problem_at("times", "expected rounds that fit into one day");
  if (repeats.every || repeats.times) {
    step.repeats = repeats;
    rounds_ = expected_rounds(step, scenario_.duration);
  }
  if (rounds_ != 0 && step.round != 0)
    reader.problem_at("round", "is for steps that are written out, so a repeated step has none");
  count_steps(reader, rounds_);
}

std::optional<RuleProblem> RepetitionReader::check(const Step& step, std::size_t choices) const {
  const std::string_view word = word_of(step.action).name;
  if (rounds_ != 0 && std::holds_alternative<actions::Put>(step.action)) {
    return RuleProblem{"do",
                       "this put repeats, but each put without a client needs a value of its own: "
                       "add the key \"client\""};
  }
  if (step.keep_quorum && touches_everything(step.action))
    return RuleProblem{"keep_quorum", cannot_keep_quorum(word)};
  if (choices == 1) return std::nullopt;
  // These actions cannot be left to the seed, because the parser's rules (disaster_rules.h) must
  // know whether the scenario has them.
  if (is_disaster(step.action) || node::is_any_of<actions::Alter, actions::Snapshot>(step.action))
    return RuleProblem{"do", fmt::format("{} cannot be one of several choices", word)};
  const auto* stop = std::get_if<actions::Stop>(&step.action);
  if (stop != nullptr && step.lasts && stop->down_for.high == Duration())
    return RuleProblem{"for", "does not end a stop: add the key \"down_for\""};
  return std::nullopt;
}

void RepetitionReader::read(TableReader& reader, NemesisSpec& spec) {
  spec.keys(reader);
  reader.finish();
  const std::vector<std::string> known = nemesis_kinds();
  if (spec.kinds && spec.kinds->empty()) reader.problem_at("kinds", "expected at least one kind");
  for (const std::string& kind : spec.kinds.value_or(std::vector<std::string>())) {
    if (std::ranges::count(known, kind) == 0) {
      reader.problem_at("kinds", fmt::format("expected some of {}, not {:?}{}",
                                             list_for_users(kActionWords, known), kind,
                                             suggest_action(kind, known)));
    }
    if (spec.keep_quorum && find_action(kind) && touches_everything(*find_action(kind)))
      reader.problem_at("kinds", cannot_keep_quorum(kind));
    if (kind == "members" && scenario_.cluster.spares.low == 0)
      reader.problem_at("kinds", "members needs spares in [cluster], which can then join");
    if (kind == "clock" && scenario_.cluster.lease_reads)
      reader.problem_at("kinds",
                        "lease_reads trusts the clocks, so use a step for a clock's fault");
  }
  const Duration span = spec.until.value_or(scenario_.duration) - spec.from;
  if (span <= Duration()) {
    return reader.problem_at(
        spec.until ? "until" : "from",
        "expected \"from\" to be earlier than \"until\", or than the duration");
  }
  if (spec.every.low <= Duration()) return;  // the bounds check reports this
  const Duration mean = (spec.every.low + spec.every.high) / 2;
  count_steps(reader, static_cast<std::uint64_t>(span.nanoseconds() / mean.nanoseconds()) *
                          bounds::kEpisodeSteps);
}

void RepetitionReader::count_steps(TableReader& reader, std::uint64_t count) {
  unrolled_steps_ += count;
  if (unrolled_steps_ <= bounds::kUnrolledSteps) return;
  reader.problem_at("every", fmt::format("the repeated steps add up to {}, and the limit is {}: "
                                         "repeat less often, or shorten the run and try more seeds",
                                         unrolled_steps_, bounds::kUnrolledSteps));
}

}  // namespace vesper::sim
