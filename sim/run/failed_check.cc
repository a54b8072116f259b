#include "sim/run/failed_check.h"

#include <optional>
#include <utility>

#include "sim/check/meanings.h"
#include "sim/world/acting_node.h"

namespace vesper::sim {

namespace {

const PlayedRun* innermost_run = nullptr;

}  // namespace

PlayedRun::PlayedRun(const World& world, const Explainer& explainer, const LeaseChecker& leases)
    : world_(world),
      explainer_(explainer),
      leases_(leases),
      outer_(std::exchange(innermost_run, this)) {}

PlayedRun::~PlayedRun() {
  innermost_run = outer_;
}

void PlayedRun::explain_failed_check(const std::function<void(const std::string&)>& keep) {
  if (innermost_run == nullptr) return;
  const PlayedRun& run = *innermost_run;
  const std::optional<NodeId> node = ActingNode::current();
  const std::string rule = rule_line("check");
  const std::string faults = run.explainer_.explain_faults(run.world_);
  keep(rule + (node ? "node: " + name_of(*node) + '\n' : "") + faults);
  const std::string acting = node ? Explainer::explain_acting(*node, run.world_) : "";
  keep(rule + acting + faults);
  keep(run.explainer_.explain("check", run.world_, run.leases_).insert(rule.size(), acting));
}

}  // namespace vesper::sim
