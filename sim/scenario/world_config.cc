#include <algorithm>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

namespace {

node::NodeConfig node_config_of(const ClusterSpec& cluster) {
  node::NodeConfig config;
  config.raft.election_timeout_min = cluster.election_timeout_min.value();
  config.raft.election_timeout_max = cluster.election_timeout_max.value();
  config.raft.heartbeat_interval = cluster.heartbeat_interval.value();
  config.raft.append_entries_max = cluster.append_entries_max.value();
  config.raft.append_bytes_max = cluster.append_bytes_max.value();
  config.raft.inflight_appends_max = cluster.inflight_appends_max.value();
  config.raft.uncommitted_bytes_max = cluster.uncommitted_bytes_max.value();
  config.raft.lease_reads = cluster.lease_reads;
  config.raft.lease_drift_ppm = static_cast<std::int64_t>(cluster.lease_drift_ppm.value());
  config.wal.segment_bytes = cluster.segment_bytes.value();
  config.wal.cache_bytes = cluster.log_cache_bytes.value();
  config.snapshots.entries = cluster.snapshot_entries.value();
  config.snapshots.bytes = cluster.snapshot_bytes.value();
  config.snapshots.trailing_entries = cluster.trailing_entries.value();
  config.snapshots.chunk_bytes = cluster.snapshot_chunk_bytes.value();
  config.scrub_pairs = cluster.scrub_pairs.value();
  config.check_interval = cluster.check_interval.value();
  config.request_timeout = cluster.request_timeout.value();
  config.store = {.memory_max = cluster.store.bytes_max.value(),
                  .history_memory_max = cluster.store.history_bytes_max.value(),
                  .history_time = cluster.store.history_time.value(),
                  .call_timeout = config.request_timeout,
                  .slice_keys = cluster.store.slice_keys.value(),
                  .slice_pause = cluster.store.slice_pause.value(),
                  .memory_limit = cluster.store.memory_limit.value(),
                  .history_revisions = cluster.store.history_revisions.value(),
                  .progress_interval = cluster.store.progress_interval.value(),
                  .lease_checkpoint_interval = cluster.store.lease_checkpoint_interval.value(),
                  .quota = cluster.store.quota.value(),
                  .revision_count_interval = cluster.store.revision_count_interval.value()};
  config.sessions = {.sessions = cluster.sessions_max.value(),
                     .numbers = cluster.session_numbers_max.value()};
  for (std::size_t i = 0; i < cluster.knobs.size(); ++i) {
    if (cluster.knobs[i].value() != 0) all_knobs()[i].shrink(config, cluster.knobs[i].value());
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
  return scenario.service || has_step<actions::ByClient>(scenario) ||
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
  WorldConfig config;
  config.seed = scenario.seed;
  config.nodes = static_cast<std::uint32_t>(scenario.cluster.nodes.value());
  config.spares = static_cast<std::uint32_t>(scenario.cluster.spares.value());
  config.node = node_config_of(scenario.cluster);
  config.memory_step = scenario.cluster.store.memory_step.value();
  config.memory_swing = scenario.cluster.store.memory_swing.value();
  config.old_nodes = scenario.cluster.old_nodes.value();
  const Duration upgrade = scenario.cluster.upgrade_at.value();
  config.upgrade_at = upgrade == Duration() ? Instant::never() : Instant() + upgrade;
  config.turn_delay_max = scenario.cluster.turn_delay_max.value();
  config.preformed = scenario.cluster.preformed;
  config.named = scenario.cluster.named;
  config.version = ClusterVersion(static_cast<std::uint32_t>(scenario.cluster.version.value()));
  config.network = scenario.network;
  for (const LinkOverride& link : scenario.links) {
    config.links[{NodeId(link.from), NodeId(link.to)}] = link.link;
    if (!link.lose.empty()) config.lost_frames[{NodeId(link.from), NodeId(link.to)}] = link.lose;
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

}  // namespace vesper::sim
