#include "apps/vesper-sim/hunt/plan.h"

#include <fmt/format.h>

#include <utility>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/real/limits.h"
#include "apps/vesper-sim/real/real_runner.h"
#include "apps/vesper-sim/scenario_files.h"
#include "core/base/hash.h"
#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "sim/picture/operation_log.h"
#include "sim/scenario/random/hunt.h"
#include "sim/scenario/serializer.h"

namespace vesper::app {

namespace {

std::optional<std::uint64_t> parse_number(const std::string& text) {
  return text.size() > 18 ? std::nullopt : parse_integer<std::uint64_t>(text);
}

}  // namespace

std::optional<Seeds> parse_seeds(const std::string& text) {
  const std::size_t dots = text.find("..");
  const std::string first = text.substr(0, dots);
  const auto low = parse_number(first);
  const auto high = dots == std::string::npos ? low : parse_number(text.substr(dots + 2));
  if (!low || !high || *high < *low || *high - *low >= kSeedsMost) return std::nullopt;
  return Seeds{.first = *low, .last = *high};
}

void note_single_seed(const std::string& text) {
  if (parse_number(text).value_or(0) <= 1) return;
  fmt::print(stderr, "note: --seeds {0} runs only seed {0}. For {0} seeds, use --seeds 1..{0}\n",
             text);
}

std::optional<Shard> parse_shard(const std::string& text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string::npos) return std::nullopt;
  const auto index = parse_number(text.substr(0, slash));
  const auto count = parse_number(text.substr(slash + 1));
  if (!index || !count || *index >= *count || *count > kShardsMost) return std::nullopt;
  return Shard{.index = *index, .count = *count};
}

Result<HuntPlan> HuntPlan::make(const std::vector<std::string>& scenarios, Seeds seeds, bool strict,
                                const Variation& variation) {
  if (scenarios.empty() && !variation.settings.empty())
    return invalid("--set needs a scenario, because a random hunt draws all settings itself");
  HuntPlan plan({}, seeds, strict);
  const Result<std::vector<Variation>> variations = variation.for_each_value();
  if (!variations.ok()) return variations.error();
  plan.variations_ = variations.value();
  for (const std::string& name : scenarios) {
    const Result<sim::Scenario> loaded = load_scenario(name);
    if (!loaded.ok()) return loaded.error();
    for (const Variation& each : plan.variations_) {
      Result<sim::Scenario> varied = each.applied_to(loaded.value());
      if (!varied.ok()) return varied.error();
      const std::string text = sim::serialize_scenario(varied.value());
      plan.names_.push_back({.name = name, .hash = hash64(as_bytes(text))});
      plan.scenarios_.push_back(std::move(varied.value()));
    }
  }
  return plan;
}

Status HuntPlan::make_real() {
  if (is_random()) return check_for_real_run({}, {});
  for (std::size_t group = 0; group < groups(); ++group) {
    VESPER_TRY(check_for_real_run(scenarios_[group], names_[group].name));
  }
  const auto runner = RealRunner::make(true);
  if (!runner.ok()) return runner.error();
  real_ = runner.value();
  return {};
}

HuntPlan HuntPlan::with_seeds(Seeds seeds) const {
  HuntPlan plan = *this;
  plan.seeds_ = seeds;
  return plan;
}

HuntPlan HuntPlan::part(Shard shard) const {
  HuntPlan part = *this;
  const std::uint64_t ahead =
      (shard.index + shard.count - seeds_.first % shard.count) % shard.count;
  part.seeds_.first = seeds_.first + ahead;
  part.seeds_.step = shard.count;
  return part;
}

std::string HuntPlan::name_of(std::size_t run) const {
  return names_.empty() ? "hunt" : names_[group_of(run)].name;
}

std::string HuntPlan::stem_of(std::size_t run) const {
  return scenario_stem(name_of(run));
}

sim::Scenario HuntPlan::scenario_of(std::size_t run) const {
  if (names_.empty()) return variation_of(run).applied_to(sim::hunt_scenario(seed_of(run))).value();
  if (real_) return real::drawn_within_limits(scenarios_[group_of(run)], seed_of(run));
  return sim::drawn(scenarios_[group_of(run)], seed_of(run));
}

std::string HuntPlan::replay_of(std::size_t run) const {
  const std::uint64_t seed = seed_of(run);
  const std::string options = variation_of(run).options();
  if (names_.empty()) return fmt::format("vesper-sim run --seed {}{}", seed, options);
  return fmt::format("vesper-sim run {} --seed {}{}{}{}", shell_word(name_of(run)), seed,
                     real_ ? " --real" : "", is_strict_ ? " --strict" : "", options);
}

std::size_t HuntPlan::number_of(const HuntPlan& part, std::size_t run) const {
  return part.group_of(run) * seeds_.count() + (part.seed_of(run) - seeds_.first);
}

RunItem runner_of(const HuntPlan& plan, std::size_t first) {
  return [&plan, first](std::size_t item, LastEvent& last) {
    const std::size_t run = first + item;
    const sim::RunOptions options{.seed = plan.seed_of(run),
                                  .observers = {&last},
                                  .strict = plan.is_strict(),
                                  .measures = !plan.is_random()};
    if (plan.real() != nullptr) return plan.real()->run(plan.scenario_of(run), options);
    return sim::run_with_witnesses(plan.scenario_of(run), options, {&last});
  };
}

}  // namespace vesper::app
