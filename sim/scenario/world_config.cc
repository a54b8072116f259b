#include <algorithm>

#include "sim/check/liveness/capacity.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

namespace {

// Converts the drawn value of a key to the type of its setting.
struct ApplyKey {
  template <class T, class Setting>
  void operator()(const ClusterKey&, Range<T> drawn, Setting& setting) const {
    setting = static_cast<Setting>(drawn.value());
  }
  template <class T>
  void operator()(const ClusterKey&, const T& value, T& setting) const {
    setting = value;
  }
  void operator()(const ClusterKey&, Numbers drawn, ClusterVersion& setting) const {
    setting = ClusterVersion(static_cast<std::uint32_t>(drawn.value()));
  }
};

WorldConfig settings_of(const ClusterSpec& cluster) {
  WorldConfig config = visit_cluster_keys(cluster, ApplyKey());
  if (cluster.call_timeout.value() == Duration())
    config.node.store.call_timeout = config.node.request_timeout;
  for (std::size_t i = 0; i < cluster.knobs.size(); ++i) {
    if (cluster.knobs[i].value() != 0) all_knobs()[i].apply(config.node, cluster.knobs[i].value());
  }
  return config;
}

Preset preset_of(const PresetSpec& preset) {
  Preset result;
  result.hard_state.term = Term(preset.term);
  if (preset.vote) result.hard_state.vote = NodeId(*preset.vote);
  for (const std::uint64_t term : preset.entries_terms) result.entry_terms.emplace_back(term);
  return result;
}

}  // namespace

const node::NodeConfig& usual_node() {
  static const node::NodeConfig kUsual;
  return kUsual;
}

bool replays_frames(const Scenario& scenario) {
  const auto is_set = [](const Range<Parts>& share) { return share.high.per_million > 0; };
  return is_set(scenario.network.replay) ||
         std::any_of(scenario.links.begin(), scenario.links.end(),
                     [&](const LinkOverride& link) { return is_set(link.link.replay); }) ||
         std::any_of(scenario.steps.begin(), scenario.steps.end(), [&](const Step& step) {
           if (std::holds_alternative<actions::Replay>(step.action)) return true;
           const actions::LinkChanges* changes = std::get_if<actions::Network>(&step.action);
           if (changes == nullptr) changes = std::get_if<actions::Link>(&step.action);
           return changes != nullptr && changes->replay && is_set(*changes->replay);
         });
}

bool has_service_clients(const Scenario& scenario) {
  return scenario.service || scenario.at_end.compare_with_dead ||
         has_step<actions::ByClient>(scenario) ||
         std::ranges::any_of(scenario.clients, &ClientsSpec::uses_store);
}

bool has_users(const Scenario& scenario) {
  return std::ranges::any_of(scenario.clients, &ClientsSpec::users) ||
         (scenario.service && scenario.service->users) ||
         std::any_of(scenario.steps.begin(), scenario.steps.end(), [](const Step& step) {
           const auto* action = std::get_if<actions::ByClient>(&step.action);
           return action != nullptr && action->is<verbs::Auth>();
         });
}

WorldConfig world_config_of(const Scenario& scenario) {
  WorldConfig config = settings_of(scenario.cluster);
  config.seed = scenario.seed;
  config.network = scenario.network;
  for (const LinkOverride& link : scenario.links) {
    for (const LinkEnds& ends : link.directions(scenario.cluster)) {
      config.links[ends] = link.link;
      if (!link.lose.empty()) config.lost_frames[ends] = link.lose;
    }
  }
  config.remembers_frames = replays_frames(scenario);
  config.disk = scenario.disk;
  for (const auto& [node, disk] : scenario.disks) {
    if (node < config.all_nodes()) config.disks[NodeId(node)] = disk;
  }
  for (std::uint32_t node = 0; node < config.all_nodes(); ++node) {
    config.clocks[NodeId(node)] = own_or(scenario.clocks, node, scenario.clock);
  }
  config.cpu = scenario.cpu;
  for (const auto& [node, cpu] : scenario.cpus) config.cpus[NodeId(node)] = cpu;
  config.clients = scenario.clients;
  config.has_users = has_users(scenario);
  for (const PresetSpec& preset : scenario.presets) {
    config.presets[NodeId(preset.node)] = preset_of(preset);
  }
  return config;
}

bool does_load_fit(const Scenario& scenario) {
  WorldConfig peak = world_config_of(scenario);
  for (const Step& step : scenario.steps) {
    const auto* load = std::get_if<actions::Clients>(&step.action);
    if (load == nullptr) continue;
    for (ClientsSpec& each : peak.clients)
      each.rate = std::max(each.rate.value(), load->rate.value());
  }
  return !Capacity(peak).is_overloaded();
}

}  // namespace vesper::sim
