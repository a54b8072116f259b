#include "sim/shrink/shrink_parts.h"

namespace vesper::sim {

namespace {

// False only if the two steps clearly work on different nodes.
bool may_share_nodes(const Action& fault, const Action& ending) {
  const OnNodes* const struck = nodes_of(fault);
  const OnNodes* const healed = nodes_of(ending);
  if (struck == nullptr || healed == nullptr) return true;
  return std::ranges::any_of(healed->nodes, [&](const Selector& node) {
    if (node.kind == Selector::Kind::kName && node.name == struck->as) return true;
    return std::ranges::any_of(struck->nodes, [&](const Selector& other) {
      const bool are_comparable = node.kind == other.kind && node.is_one();
      return are_comparable ? node == other : node.kind != Selector::Kind::kName;
    });
  });
}

}  // namespace

std::optional<std::size_t> ending_of(const std::vector<Step>& steps, std::size_t fault) {
  if (steps[fault].lasts || !is_fault(steps[fault].action)) return std::nullopt;
  for (std::size_t i = fault + 1; i < steps.size(); ++i) {
    if (can_undo(steps[i].action, steps[fault].action) &&
        may_share_nodes(steps[fault].action, steps[i].action))
      return i;
  }
  return std::nullopt;
}

bool may_help(const Step& step) {
  const auto* named = std::get_if<actions::ByClient>(&step.action);
  if (named != nullptr) return !named->is<verbs::Get>();
  return node::is_any_of<actions::Put, actions::Clients, actions::Members, actions::Transfer>(
      step.action);
}

std::vector<StepSpan> chains_of(const std::vector<Step>& steps) {
  std::vector<StepSpan> chains;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (i == 0 || steps[i].trigger == Trigger::kAt) chains.push_back({.begin = i, .end = i});
    chains.back().end = i + 1;
  }
  return chains;
}

std::vector<StepSpan> single_steps_of(const std::vector<Step>& steps) {
  std::vector<StepSpan> spans;
  for (std::size_t i = 0; i < steps.size(); ++i) spans.push_back({.begin = i, .end = i + 1});
  return spans;
}

std::set<std::string> named_clients_of(const std::vector<Step>& steps) {
  std::set<std::string> names;
  for (const Step& step : steps) {
    if (const auto* by = std::get_if<actions::ByClient>(&step.action)) names.insert(by->client);
  }
  return names;
}

std::vector<Step> without(const std::vector<Step>& steps, StepSpan span) {
  std::vector<Step> left(steps.begin(), steps.begin() + static_cast<std::ptrdiff_t>(span.begin));
  std::vector<Step> after(steps.begin() + static_cast<std::ptrdiff_t>(span.end), steps.end());
  if (!after.empty() && after.front().trigger == Trigger::kAfter) {
    Step& next = after.front();
    for (std::size_t i = span.end; i-- > span.begin;) {
      const Step& gone = steps[i];
      if (gone.trigger != Trigger::kAt && gone.trigger != Trigger::kAfter) break;
      next.time = next.time.value() + gone.time.value();
      if (gone.trigger != Trigger::kAt) continue;
      next.trigger = Trigger::kAt;
      break;
    }
  }
  left.insert(left.end(), after.begin(), after.end());
  return left;
}

std::vector<std::vector<Step>> with_fewer_ends(const std::vector<Step>& steps) {
  std::vector<std::vector<Step>> all;
  std::vector<Step> changed = steps;
  const auto shorten = [&](const OnLinks& links, std::vector<Selector>& end) {
    const std::vector<Selector> whole = end;
    for (const Selector& node : whole) {
      std::erase(end, node);
      if (!end.empty() && !links.check_ends()) all.push_back(changed);
      end = whole;
    }
  };
  for (Step& step : changed) {
    std::visit(
        [&]<class Each>(Each& action) {
          if constexpr (std::derived_from<Each, OnLinks>) {
            shorten(action, action.from);
            shorten(action, action.to);
          }
        },
        step.action);
  }
  return all;
}

std::vector<Step> rounded(std::vector<Step> steps, Duration unit) {
  const auto nearest = [&](Duration time) {
    return unit * ((time + unit / 2).nanoseconds() / unit.nanoseconds());
  };
  for (Step& step : steps) {
    if (step.lasts && step.lasts->value() >= unit) step.lasts = nearest(step.lasts->value());
    if (step.trigger == Trigger::kAt || step.trigger == Trigger::kAfter)
      step.time = nearest(step.time.value());
  }
  return steps;
}

std::vector<Step> without_rounds(std::vector<Step> steps) {
  for (Step& step : steps) step.round = 0;
  return steps;
}

}  // namespace vesper::sim
