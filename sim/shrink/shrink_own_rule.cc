// Shrinks a scenario that fails one of its own rules, such as an expectation, and not an invariant.
// This shrinker only deletes steps, tables and keys. The seed, the cluster's size and the duration
// stay. A "cure" is an edit that is known to make the scenario pass (same_failure.h).
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "sim/shrink/edits.h"
#include "sim/shrink/shrink.h"
#include "sim/shrink/shrink_parts.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kManySteps = 64;
// The author of such a short scenario has had a reason for each step.
constexpr std::size_t kFewSteps = 16;

// Removes a step. If the step waited for a condition, a next step with `after` inherits the
// condition, because later steps rely on that wait.
void remove_step(std::vector<Step>& steps, std::size_t gone) {
  const auto place = steps.begin() + static_cast<std::ptrdiff_t>(gone);
  if (gone + 1 < steps.size()) {
    Step& next = place[1];
    if (place->trigger == Trigger::kWhen && next.trigger == Trigger::kAfter) {
      next.trigger = Trigger::kWhen;
      next.when = place->when;
      next.time = {};
    }
    next = without({*place, next}, {0, 1}).front();
  }
  steps.erase(place);
}

std::string describe_step(const Step& step) {
  const std::string word = fmt::format("a step {}", word_of(step.action).name);
  return step.name.empty() ? word : fmt::format("{} ({})", word, step.name);
}

class OwnRuleShrinker {
 public:
  OwnRuleShrinker(Scenario scenario, SameFailure& same)
      : same_(same), shrunk_{.scenario = std::move(scenario)} {}

  Shrunk run() {
    // Remove the other rules first. Otherwise a run could still fail on another rule after an edit
    // has cured the original failure, and the cure would go unnoticed.
    remove_other_rules();
    // Each step has a control, which costs a run. So most steps of a long scenario go before that.
    if (steps().size() > kManySteps) {
      same_.learn_controls(shrunk_.scenario, SameFailure::Controls::kBroad);
      has_cure_ = same_.has_cure();
      remove_groups(chains_of);
      remove_groups(single_steps_of);
    }
    same_.learn_controls(shrunk_.scenario);
    has_cure_ = same_.has_cure();
    // Without a cure, the failure may be that a fault has lacked its effect. A scenario without
    // that fault fails in the same way, but also with correct code.
    if (!same_.has_cure_besides_time() && is_short_ && follows_named_node())
      return std::move(shrunk_);
    remove_groups(chains_of);
    while (remove_single_steps()) {
    }
    remove_settings();
    take_effects_out();
    tidy();
    return std::move(shrunk_);
  }

 private:
  const std::vector<Step>& steps() const { return shrunk_.scenario.steps; }
  // Whether a condition is about one certain node, and not about a role such as `leader`.
  bool follows_named_node() const {
    return std::ranges::any_of(condition_values(shrunk_.scenario, &Condition::all_values),
                               [](const auto& each) {
                                 using enum ConditionValue::Kind;
                                 return (each.kind == kField || each.kind == kNode) &&
                                        (each.node.kind == Selector::Kind::kName ||
                                         each.node.kind == Selector::Kind::kNode);
                               });
  }
  // Every loop asks this, because even making a candidate of a long scenario takes time.
  bool has_time() const { return !same_.is_time_over(); }

  bool adopt(const Result<Scenario>& candidate, std::string what) {
    if (!has_time() || !candidate.ok() || candidate.value() == shrunk_.scenario ||
        !is_a_file(candidate.value()))
      return false;
    ++shrunk_.tried;
    if (!same_.find({candidate.value()})) return false;
    shrunk_.scenario = candidate.value();
    shrunk_.removed.push_back(std::move(what));
    return true;
  }
  bool adopt(const std::function<void(Scenario&)>& change, std::string what) {
    Scenario candidate = shrunk_.scenario;
    change(candidate);
    return adopt(Result<Scenario>(std::move(candidate)), std::move(what));
  }

  void remove_other_rules() {
    for (std::size_t i = shrunk_.scenario.expectations.size(); i-- > 0 && has_time();) {
      const auto place = static_cast<std::ptrdiff_t>(i);
      adopt([&](Scenario& s) { s.expectations.erase(s.expectations.begin() + place); },
            "an expectation");
    }
    adopt([](Scenario& s) { s.at_end.that.reset(); }, "the condition of [final]");
    adopt([](Scenario& s) { s.at_end.values.clear(); }, "the values of [final]");
  }

  // Whether these steps may be removed. The step that ends a remaining fault must stay, even if it
  // comes after the violation; otherwise the file could not pass after a fix. A may_help() step
  // must stay in two cases: no cure is known that would show whether the step is needed, or the
  // step has a name, which the author's own fix may refer to.
  bool may_lose(const StepPlaces& gone) const {
    for (std::size_t i = 0; i < steps().size(); ++i) {
      const Step& step = steps()[i];
      const bool has_own_name = !step.name.empty() && step.round == 0 && makes_calls(step.action);
      if (gone.contains(i) ? may_help(step) && (!has_cure_ || has_own_name)
                           : gone.contains(ending_of(steps(), i).value_or(i)))
        return false;
    }
    return true;
  }

  // Whether the table may be removed. Without a known cure, only tables that no expectation can
  // need may go: the settings of machines and links, and random clients whose work nothing waits
  // for.
  bool may_lose(const TableText& table) const {
    if (!is_setting(table.header)) return false;
    if (table.header == "[[clients]]" && !has_cure_)
      return shrunk_.scenario.expectations.empty() && !shrunk_.scenario.at_end.that &&
             std::ranges::none_of(steps(), [](const Step& step) {
               return step.trigger == Trigger::kWhen && !makes_calls(step.action);
             });
    return has_cure_ || (table.header != "[cluster]" && table.header != "[service]" &&
                         table.header != "[[preset]]");
  }

  bool remove(const StepPlaces& gone, std::string what) {
    if (!may_lose(gone)) return false;
    return adopt(
        [&](Scenario& s) {
          for (const std::size_t each : gone | std::views::reverse) remove_step(s.steps, each);
        },
        std::move(what));
  }

  // A chain is an `at` step with the steps that follow it. Random faults produce many chains, of
  // which few matter, so try to remove large groups of chains, or of single steps, first.
  void remove_groups(std::vector<StepSpan> (*spans_of)(const std::vector<Step>&)) {
    for (std::size_t size = spans_of(steps()).size() / 2; size > 0; size /= 2) {
      for (std::size_t end = spans_of(steps()).size(); end > 0 && has_time();
           end -= std::min(end, size)) {
        const std::vector<StepSpan> chains = spans_of(steps());
        StepPlaces gone;
        for (std::size_t i = chains[end - std::min(end, size)].begin; i < chains[end - 1].end; ++i)
          gone.insert(i);
        // If the group's last step must stay, such as a `calm` that ends earlier faults, still try
        // to remove the rest of the group.
        if (!gone.empty() && !may_lose(StepPlaces{*gone.rbegin()})) gone.erase(*gone.rbegin());
        if (gone.size() > 1) remove(gone, "a group of steps");
      }
    }
  }

  bool remove_single_steps() {
    bool any = false;
    for (std::size_t i = steps().size(); i-- > 0 && has_time();) {
      const std::string what = describe_step(steps()[i]);
      const std::optional<std::size_t> ending = ending_of(steps(), i);
      any |= (ending && remove({i, *ending}, what + " and " + describe_step(steps()[*ending]))) ||
             remove({i}, what);
    }
    return any;
  }

  // Turns a fault into a `note` if the scenario needs only the step's name or timing.
  void take_effects_out() {
    for (std::size_t i = 0; i < steps().size() && has_time(); ++i) {
      if (!is_fault(steps()[i].action) || !may_lose(StepPlaces{i})) continue;
      adopt([&](Scenario& s) { s.steps[i] = without_effect(s.steps[i]); },
            "the effect of " + describe_step(steps()[i]));
    }
  }

  void remove_settings() {
    const Tables before = tables_of(shrunk_.scenario);
    for (std::size_t i = before.size(); i-- > 0 && has_time();) {
      if (!is_setting(before[i].header)) continue;
      const Tables tables = tables_of(shrunk_.scenario);
      if (i >= tables.size() || !may_lose(tables[i])) continue;
      const TableText& table = tables[i];
      if (table.header != "[cluster]" && remove_table(i, table)) continue;
      // Keep the keys in an array of tables, such as [[clients]]. There, a key's default would make
      // the scenario no simpler than the author's value does.
      if (table.header.starts_with("[[")) continue;
      for (const TableText::Pair& pair : table.pairs) {
        if (pair.key == "nodes" || pair.key == "spares" || !has_time()) continue;
        // The failed rule may state a promise of the feature that such a key turns on.
        if (table.header == "[cluster]" && pair.value == "true" && pair.key != "preformed")
          continue;
        const auto edit = [&](Tables& all) {
          for (TableText& each : all) {
            if (each.header != table.header) continue;
            set_key(each, pair.key, "");
            // The two election timeouts are the ends of one range, so remove them together.
            if (!pair.key.starts_with("election_timeout")) continue;
            set_key(each, "election_timeout_min", "");
            set_key(each, "election_timeout_max", "");
          }
        };
        adopt(edited(shrunk_.scenario, edit), fmt::format("{} in {}", pair.key, table.header));
      }
    }
  }

  bool remove_table(std::size_t place, const TableText& table) {
    const auto edit = [&](Tables& all) {
      all.erase(all.begin() + static_cast<std::ptrdiff_t>(place));
    };
    return adopt(edited(shrunk_.scenario, edit), "a table " + table.header);
  }

  void tidy() {
    adopt([](Scenario& s) { s.steps = rounded(s.steps, Duration::milliseconds(1)); },
          "the fractions of times");
    adopt([](Scenario& s) { s.steps = without_rounds(s.steps); }, "the numbers of rounds");
  }

  SameFailure& same_;
  Shrunk shrunk_;
  const bool is_short_ = shrunk_.scenario.steps.size() <= kFewSteps;
  bool has_cure_ = false;
};

}  // namespace

Shrunk shrink_own_rule(Scenario scenario, SameFailure& same) {
  return OwnRuleShrinker(std::move(scenario), same).run();
}

}  // namespace vesper::sim
