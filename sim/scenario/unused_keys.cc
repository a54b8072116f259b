#include "sim/scenario/unused_keys.h"

#include <fmt/format.h>

namespace vesper::sim {

namespace {

constexpr const char* kStopsEarly =
    "after the default duration, although other lines make the run longer: set \"duration\"";

// Whether the file has not changed `duration`, but names a later time.
bool outlasts_default_duration(const Scenario& scenario) {
  const auto is_late = [&](const Step& step) {
    const Repetition repeats = step.repeats.value_or(Repetition());
    const auto more_rounds = static_cast<std::int64_t>(repeats.times.value_or(1)) - 1;
    const Duration last = step.time.low + repeats.every.value_or(Duration()).low * more_rounds;
    return !step.optional && repeats.until.value_or(last) > scenario.duration;
  };
  return scenario.duration == Scenario().duration &&
         (std::ranges::any_of(scenario.steps, is_late) ||
          (scenario.nemesis && scenario.nemesis->until > scenario.duration));
}

class UnusedKeyFinder {
 public:
  explicit UnusedKeyFinder(const Scenario& scenario) : scenario_(scenario) {}

  std::vector<UnusedKey> run(ScenarioUse use) {
    table_ = "cluster";
    if (!scenario_.cluster.lease_reads) add({"lease_drift_ppm"}, "without lease_reads = true");
    if (scenario_.cluster.preformed) add({"form"}, "with preformed = true");
    in_links();
    in_queues();
    in_disks();
    for (std::size_t i = 0; i < scenario_.clients.size(); ++i) {
      table_ = fmt::format("clients[{}]", i);
      in_clients(scenario_.clients[i]);
    }
    table_ = "service";
    if (scenario_.service && !scenario_.service->has_clients())
      add({"think_time", "fault_every"}, "without random clients, such as writers");
    if (use == ScenarioUse::kRun && !has_users(scenario_)) add({"token_seconds"}, "without users");
    const bool stops_early = use == ScenarioUse::kRun && outlasts_default_duration(scenario_);
    for (std::size_t i = 0; i < scenario_.steps.size(); ++i) {
      table_ = fmt::format("step[{}]", i);
      in_step(scenario_.steps[i]);
      const std::optional<Repetition>& repeats = scenario_.steps[i].repeats;
      if (stops_early && repeats && !repeats->until && !repeats->times) add({"every"}, kStopsEarly);
    }
    table_.clear();
    if (stops_early && scenario_.nemesis && !scenario_.nemesis->until)
      add({"nemesis"}, kStopsEarly);
    if (use == ScenarioUse::kServe && scenario_.nemesis && !scenario_.nemesis->until &&
        !scenario_.nemesis->end_name.empty())
      add({"nemesis"}, "after \"duration\", because \"end_name\" needs an end: set \"until\"");
    if (use == ScenarioUse::kRun)
      add({"fault_model"}, "without serve: it limits only the faults that serve plans");
    return std::move(found_);
  }

 private:
  void add(std::initializer_list<const char*> keys, const char* why) {
    for (const char* key : keys) found_.push_back({table_, key, why});
  }

  void in_links() {
    if (replays_frames(scenario_)) return;
    table_ = "network";
    add({"replay_age"}, "without replay");
    for (std::size_t i = 0; i < scenario_.links.size(); ++i) {
      table_ = fmt::format("link[{}]", i);
      add({"replay_age"}, "without replay");
    }
  }

  void in_queues() {
    if (has_step<actions::Link>(scenario_) || has_step<actions::Network>(scenario_)) return;
    bool has_any = scenario_.network.bandwidth.high.is_limited();
    for (std::size_t i = 0; i < scenario_.links.size(); ++i) {
      const bool has_own = scenario_.links[i].link.bandwidth.high.is_limited();
      table_ = fmt::format("link[{}]", i);
      if (!has_own) add({"queue"}, "without bandwidth");
      has_any = has_any || has_own;
    }
    table_ = "network";
    if (!has_any) add({"queue"}, "without bandwidth");
  }

  void in_disks() {
    if (has_step<actions::Disk>(scenario_)) return;
    bool has_spikes = scenario_.disk.spikes.high > Parts();
    for (const auto& [node, disk] : scenario_.disks) {
      table_ = fmt::format("disk.n{}", node);
      if (disk.spikes.high == Parts()) add({"spike"}, "without spikes");
      has_spikes = has_spikes || disk.spikes.high > Parts();
    }
    table_ = "disk";
    if (!has_spikes) add({"spike"}, "without spikes");
  }

  void in_clients(const ClientsSpec& group) {
    const bool has_calls = std::ranges::any_of(scenario_.clients, [](const ClientsSpec& each) {
      return each.calls && !each.keepers && !each.watchers && !each.expiring;
    });
    if (group.watchers) {
      add({"calls", "keepers", "expiring"}, "beside watchers: give each kind its own [[clients]]");
      add({"put", "value_bytes"}, "for watchers");
      if (!has_calls)
        add({"watchers"}, "without another group with calls = true: their keys never change");
    } else if (group.expiring) {
      add({"calls", "keepers"}, "beside expiring: give each kind its own [[clients]]");
      add({"put", "value_bytes"}, "for expiring");
    } else if (group.keepers) {
      add({"calls"}, "beside keepers: give each kind its own [[clients]]");
      add({"keys", "put", "value_bytes"}, "for keepers");
      if (!has_calls)
        add({"keepers"}, "without another group with calls = true: no lease can exist");
    }
    if (!has_calls) add({"users"}, "without a group with calls = true");
    if (group.uses_store()) {
      add({"sessions", "twice", "stray", "follower_reads"},
          "with calls, keepers, expiring or watchers");
    } else if (group.put.high == Parts()) {
      add({"value_bytes", "twice"}, "with put = 0");
    } else if (group.put.low == Parts{1'000'000}) {
      add({"follower_reads"}, "with put = 1");
    }
  }

  void in_step(const Step& step) {
    if (std::holds_alternative<actions::Clients>(step.action) && scenario_.clients.empty())
      add({"rate"}, "without [[clients]]");
    if (step.optional && step.time.low > scenario_.duration)
      add({"do"}, "because the run ends before this step");
    // Warn only about the last step, and only without expectations. A later step or an expectation
    // could keep the run going until the fault has ended.
    const bool is_last = &step == &scenario_.steps.back() && scenario_.expectations.empty();
    if (is_last && step.lasts && step.time.low <= scenario_.duration &&
        step.time.low + step.lasts->low > scenario_.duration)
      add({"for"}, "because the run ends first");
  }

  const Scenario& scenario_;
  std::string table_;
  std::vector<UnusedKey> found_;
};

}  // namespace

std::vector<UnusedKey> unused_keys(const Scenario& scenario, ScenarioUse use) {
  return UnusedKeyFinder(scenario).run(use);
}

}  // namespace vesper::sim
