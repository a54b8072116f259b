#include "sim/run/effects.h"

#include <algorithm>
#include <utility>

namespace vesper::sim {

namespace {

// Whether a `calm` step can cancel or end this step without the world reporting a fault.
bool yields_to_calm(const Step& step) {
  const auto* named = std::get_if<actions::ByClient>(&step.action);
  return step.optional || std::holds_alternative<actions::RollingRestart>(step.action) ||
         (named != nullptr && named->is<verbs::Pause>());
}

}  // namespace

StepEffects::StepEffects(const Scenario& scenario) : scenario_(scenario) {
  for (std::uint32_t node = 0; node < scenario.cluster.machines(); ++node)
    clocks_.push_back({own_or(scenario.clocks, node, scenario.clock).drift_ppm.value().ppm});
  for (const ClientsSpec& group : scenario.clients) rates_.push_back(group.rate.value());
}

void StepEffects::before(const Stage& stage, const Action& action,
                         const std::vector<NodeId>& nodes) {
  step_ = stage.step;
  const auto* full = std::get_if<actions::DiskFull>(&action);
  is_futile_ = full ? keeps_capacities(*full, stage.world, nodes) : is_futile(action, stage, nodes);
  has_changed_ = acts_without_fault(stage, nodes);
  faults_before_ = stage.world.counts().faults;
  endings_.clear();
  for (const auto& [fault, ending] : stage.endings) endings_[fault] = ending.at;
}

void StepEffects::after(const Stage& stage) {
  // A change of a client's link does not reach on_fault(). It shows only in the count of faults.
  using namespace actions;
  if (node::is_any_of<Cut, Mend, Clog, Unclog, Heal, Calm>(scenario_.steps[step_].action) &&
      stage.clients != nullptr && stage.world.counts().faults != faults_before_)
    return;
  if (has_changed_ && !is_futile_ && !stage.is_idle) return;
  // A step also has an effect if it moves or cancels the scheduled end of an earlier fault.
  for (const auto& [fault, at] : endings_) {
    if (!stage.endings.contains(fault) || stage.endings.at(fault).at != at) return;
  }
  idle_[step_] = stage.world.now();
}

bool StepEffects::acts_without_fault(const Stage& stage, const std::vector<NodeId>& nodes) {
  const Action& action = scenario_.steps[step_].action;
  if (const auto* clients = std::get_if<actions::Clients>(&action)) {
    const std::vector<Rate> wanted(rates_.size(), clients->rate.value());
    return std::exchange(rates_, wanted) != wanted;
  }
  if (const auto* note = std::get_if<actions::Note>(&action))
    return note->as.empty() || !nodes.empty();
  if (std::holds_alternative<actions::Calm>(action))
    return std::ranges::any_of(scenario_.steps, yields_to_calm);
  // A rolling restart that replaces an earlier one does not begin at once, so no fault shows yet.
  if (std::holds_alternative<actions::RollingRestart>(action))
    return std::ranges::any_of(nodes, [&](NodeId node) { return stage.world.is_up(node); });
  if (node::is_any_of<actions::Put, actions::Get, actions::Snapshot>(action)) return !nodes.empty();
  return std::holds_alternative<actions::ByClient>(action);
}

bool StepEffects::keeps_capacities(const actions::DiskFull& full, const World& world,
                                   const std::vector<NodeId>& nodes) {
  // With `in_place`, overwrites use up free space too. So a step that grants the same `room` again
  // still has an effect: it gives that space back.
  bool keeps = !full.in_place || full.room.value() == 0;
  for (const NodeId node : nodes) {
    const SimDisk::Room wanted{world.disk(node).used() + full.room.value(), full.in_place};
    if (std::exchange(capacities_[node], wanted) != wanted || !world.disk(node).has_limit())
      keeps = false;
  }
  return keeps;
}

bool StepEffects::is_change(const Fault& fault) {
  if (const auto* refusal = std::get_if<DiskRefuses>(&fault)) {
    traps_.push_back({step_, refusal->node, refusal->operation});
    return false;
  }
  if (const auto* aimed = std::get_if<WriteAimedAt>(&fault)) {
    traps_.push_back({step_, aimed->node, std::nullopt});
    return false;
  }
  const auto* set = std::get_if<ClockFault>(&fault);
  if (set == nullptr) return true;
  ClockState& clock = clocks_[set->node.value()];
  const ClockState wanted{set->change.drift_ppm.value_or(clock.drift_ppm),
                          set->change.stands_still.value_or(clock.stands_still)};
  return std::exchange(clock, wanted) != wanted || set->change.jump > Duration();
}

void StepEffects::on_fault(Instant /*at*/, const Fault& fault) {
  if (is_change(fault)) has_changed_ = true;
  if (const auto* lost = std::get_if<WriteLost>(&fault)) spring(lost->node, std::nullopt);
  if (const auto* astray = std::get_if<WriteMisdirected>(&fault))
    spring(astray->node, std::nullopt);
  const auto* disk = std::get_if<DiskFault>(&fault);
  if (disk != nullptr && disk->kind == DiskFault::Kind::kMended)
    std::erase_if(traps_,
                  [&](const Trap& each) { return each.node == disk->node && each.refused; });
}

void StepEffects::on_disk_error(Instant /*at*/, NodeId node, DiskOperation operation) {
  spring(node, operation);
}

void StepEffects::spring(NodeId node, std::optional<DiskOperation> refused) {
  const auto is_hit = [&](const Trap& each) {
    return each.node == node && each.refused == refused;
  };
  for (const Trap& trap : traps_) {
    if (is_hit(trap)) idle_.erase(trap.step);
  }
  std::erase_if(traps_, is_hit);
}

}  // namespace vesper::sim
