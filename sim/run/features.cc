#include "sim/run/features.h"

#include <algorithm>
#include <string_view>

#include "sim/check/coverage/features.h"
#include "sim/scenario/knobs.h"

namespace vesper::sim {

namespace {

namespace feature {

constexpr std::uint64_t kLargeValueBytes = 1000;

struct Run {
  const Scenario& scenario;
  const Marks& marks;
  const ClusterSpec& cluster = scenario.cluster;
  const ServiceSpec service = scenario.service.value_or(ServiceSpec());
};

bool has_clients(const Run& run, bool (*is_wanted)(const ClientsSpec&)) {
  return std::ranges::any_of(run.scenario.clients, is_wanted);
}

bool has_knob(const Run& run, bool is_wait) {
  const ClusterSpec usual;
  for (std::size_t i = 0; i < usual.knobs.size(); ++i) {
    if (all_knobs()[i].is_wait == is_wait && run.cluster.knobs[i] != usual.knobs[i]) return true;
  }
  return false;
}

bool has_lasting_fault(const Scenario& scenario) {
  return std::ranges::any_of(scenario.steps, [](const Step& step) {
    const auto* calm = std::get_if<actions::Calm>(&step.action);
    return calm != nullptr && !calm->except.empty();
  });
}

struct Row {
  std::string_view name;
  bool (*is_in)(const Run&);
};

constexpr Row kRows[] = {
    // Workloads.
    {"sessions",
     [](const Run& run) {
       return has_clients(run, [](const ClientsSpec& each) { return each.sessions; });
     }},
    {"large values",
     [](const Run& run) {
       return has_clients(run, [](const ClientsSpec& each) {
         return each.value_bytes.value() > kLargeValueBytes;
       });
     }},
    {"store operations",
     [](const Run& run) {
       return has_clients(run, [](const ClientsSpec& each) { return each.calls; });
     }},
    {"watches",
     [](const Run& run) {
       return run.service.watchers.value() > 0 ||
              has_clients(run, [](const ClientsSpec& each) { return each.watchers; });
     }},
    {"leases",
     [](const Run& run) {
       return run.service.lease_holders.value() > 0 ||
              has_clients(run,
                          [](const ClientsSpec& each) { return each.keepers || each.expiring; });
     }},
    {"locks", [](const Run& run) { return run.marks["lock or election won"] > 0; }},
    {"users",
     [](const Run& run) {
       return run.service.users ||
              has_clients(run, [](const ClientsSpec& each) { return each.users; });
     }},
    {"near misses", [](const Run& run) { return run.service.boundary_testers.value() > 0; }},
    {"slow readers", [](const Run& run) { return run.service.slow_readers.value() > 0; }},
    {"backups", [](const Run& run) { return run.marks["snapshot saved by a client"] > 0; }},
    {"administrative calls", [](const Run& run) { return run.service.operators.value() > 0; }},
    // Kinds of start.
    {"bootstrap", [](const Run& run) { return !run.cluster.preformed; }},
    {"etcd's flags", [](const Run& run) { return run.cluster.named; }},
    {"migration", [](const Run& run) { return run.marks["cluster version raised"] > 0; }},
    // Limits and options.
    {"limited links",
     [](const Run& run) { return run.scenario.network.bandwidth.value().is_limited(); }},
    {"limited CPUs", [](const Run& run) { return run.scenario.cpu != CpuSpec(); }},
    {"limited disks", [](const Run& run) { return run.scenario.disk.size.value() != Size(); }},
    {"memory limit", [](const Run& run) { return run.cluster.store.memory_limit.value() != 0; }},
    {"quota",
     [](const Run& run) {
       return run.cluster.store.quota.value() != 0 ||
              run.cluster.store.bytes_max != StoreSpec().bytes_max;
     }},
    {"small buffers", [](const Run& run) { return has_knob(run, /*is_wait=*/false); }},
    {"other waits", [](const Run& run) { return has_knob(run, /*is_wait=*/true); }},
    {"lossy network", [](const Run& run) { return run.scenario.network.drop.value() != Parts(); }},
    {"frequent snapshots",
     [](const Run& run) { return run.cluster.snapshot_entries != ClusterSpec().snapshot_entries; }},
    {"lease reads", [](const Run& run) { return run.cluster.lease_reads; }},
    // What operators do.
    {"change of members",
     [](const Run& run) {
       return run.marks["change of members done"] > 0 ||
              run.marks["members changed by a client"] > 0;
     }},
    {"lasting learner", [](const Run& run) { return run.marks["learner stayed to the end"] > 0; }},
    {"transfer", [](const Run& run) { return run.marks["transfer done"] > 0; }},
    {"graceful stop", [](const Run& run) { return run.marks["graceful stop"] > 0; }},
    {"clone", [](const Run& run) { return run.marks["machine cloned"] > 0; }},
    {"move", [](const Run& run) { return run.marks["machine moved"] > 0; }},
    // Lost data and sick machines.
    {"replacement", [](const Run& run) { return run.marks["replacement completed"] > 0; }},
    {"late mount", [](const Run& run) { return run.marks["volume mounted late"] > 0; }},
    {"lost disk", [](const Run& run) { return run.marks["disk wiped"] > 0; }},
    {"damage", [](const Run& run) { return run.marks["disk damaged"] > 0; }},
    {"restore", [](const Run& run) { return run.marks["directory restored"] > 0; }},
    {"forced cluster", [](const Run& run) { return run.marks["new cluster forced"] > 0; }},
    {"clock fault",
     [](const Run& run) {
       return run.marks["clock leapt ahead"] > 0 || run.marks["clock stood still"] > 0 ||
              run.marks["clock's drift changed"] > 0;
     }},
    {"lasting fault", [](const Run& run) { return has_lasting_fault(run.scenario); }},
};
static_assert(std::ranges::equal(kRows, kFeatureNames, {}, &Row::name));

}  // namespace feature

}  // namespace

void mark_features(const Scenario& scenario, Marks& marks) {
  const feature::Run run{scenario, marks};
  for (std::size_t i = 0; i < kFeatures; ++i) {
    if (feature::kRows[i].is_in(run)) marks.add_feature(i);
  }
}

}  // namespace vesper::sim
