// Disasters in the random search: restores and forced new clusters, and old members that return.
#include <algorithm>

#include "sim/search/hunt_faults.h"

namespace vesper::sim {

namespace {

constexpr const char* kBackupName = "backup";

class DisasterChains : public StepChain {
 public:
  using StepChain::StepChain;

  // How long the chain takes, without the time that its steps wait for the cluster.
  Duration length() const { return length_; }

  // Each restore leaves out a minority, which keeps what an earlier one, or the first cluster, has
  // left on its disk.
  void restore_repeatedly() {
    first<actions::Snapshot>().nodes = {the_leader()};
    scenario_.steps.back().name = kBackupName;
    const bool bumps_revision = draws_.chance_ppm(700'000);
    std::string token;
    const std::uint64_t rounds = draws_.chance_ppm(150'000) ? 1 : draws_.between(2, 3);
    for (std::uint64_t round = 0; round < rounds; ++round) {
      if (draws_.chance_ppm(200'000)) token = fmt::format("token{}", round);
      restore({.from = kBackupName, .token = token, .bump_revision = bumps_revision}, round == 0);
      if (draws_.chance_ppm(400'000)) crash_briefly(leader_or_any());
      if (round + 1 < rounds && draws_.chance_ppm(250'000)) bring_back(any_node());
    }
    bring_all_back();
  }

  // The survivor goes on alone, and new machines join it.
  void force_and_regrow() {
    const Selector survivor = choose(first<actions::Note>(), leader_or_any());
    if (draws_.chance_ppm(700'000)) later<actions::Crash>(some_time()).nodes = {everybody()};
    later<actions::ForceNewCluster>(some_time()).nodes = {survivor};
    if (draws_.chance_ppm(300'000)) crash_briefly(survivor);
    if (draws_.chance_ppm(400'000)) bring_back(any_node());
    auto& regrow = later<actions::Members>(some_time());
    regrow.nodes = {survivor};
    for (std::uint64_t id = nodes_; id < scenario_.cluster.machines(); ++id)
      regrow.nodes.push_back(node_number(id));
    regrow.leader_promotes = draws_.chance_ppm(500'000);
    if (draws_.chance_ppm(400'000)) crash_briefly(leader_or_any());
    bring_all_back();
  }

 private:
  template <class Does>
  Does& later(Duration after) {
    length_ = length_ + after;
    return then<Does>(after);
  }
  // Usually enough for an election and a few writes.
  Duration a_while() { return election_ * 2 + some_time(); }

  std::vector<Selector> shuffled_founders() {
    std::vector<Selector> nodes;
    for (std::uint64_t id = 0; id < nodes_; ++id) {
      nodes.push_back(node_number(id));
      std::swap(nodes.back(), nodes[static_cast<std::size_t>(draws_.below(id + 1))]);
    }
    return nodes;
  }

  void restore(const actions::Restore& how, bool is_first) {
    std::vector<Selector> nodes = shuffled_founders();
    const std::uint64_t minority = (nodes_ - 1) / 2;
    const bool is_whole = draws_.chance_ppm(is_first ? 600'000 : 150'000);
    const std::uint64_t absent = is_whole || minority == 0 ? 0 : draws_.between(1, minority);
    if (draws_.chance_ppm(800'000)) {
      later<actions::Crash>(a_while()).nodes = {everybody()};
    } else {
      later<actions::Note>(a_while());
    }
    for (std::uint64_t i = 0; i < absent; ++i, nodes.pop_back()) {
      if (!draws_.chance_ppm(300'000)) continue;
      auto& never_started = later<actions::Restore>(Duration()) = how;
      never_started.nodes = {nodes.back()};
      never_started.start = false;
    }
    if (draws_.chance_ppm(600'000)) {
      (later<actions::Restore>(Duration()) = how).nodes = nodes;
      return;
    }
    for (const Selector& node : nodes)
      (later<actions::Restore>(some_time() / 2) = how).nodes = {node};
  }

  void crash_briefly(const Selector& node) {
    const Duration after = draws_.chance_ppm(300'000) ? us(draws_.below(20'000)) : some_time();
    auto& crash = later<actions::Crash>(after);
    crash.on_crash = some_loss();
    const Selector crashed = choose(crash, node);
    later<actions::Restart>(some_time()).nodes = {crashed};
  }

  void bring_back(const Selector& node) { later<actions::Restart>(some_time()).nodes = {node}; }

  void bring_all_back() {
    const Duration after = draws_.chance_ppm(750'000) ? a_while() : some_time();
    later<actions::Restart>(after).nodes = {everybody()};
    if (draws_.chance_ppm(400'000)) crash_briefly(leader_or_any());
  }

  Duration length_;
};

}  // namespace

void draw_hunt_disasters(RandomStream draws, Scenario& scenario) {
  ClusterSpec& cluster = scenario.cluster;
  if (has_step<actions::Alter>(scenario) || scenario.service->operators.value() > 0) return;
  if (cluster.store.bytes_max != StoreSpec().bytes_max) return;  // each quorum must take a write
  const bool may_regrow = cluster.spares.value() == 0 && !has_step<actions::Stray>(scenario);
  const bool forces = draws.chance_ppm(200'000) && may_regrow;
  if (fetches_slowly(cluster) || (!forces && !draws.chance_ppm(170'000))) return;
  DisasterChains chains(draws, scenario);
  chains.at(scenario.duration);
  if (forces) {
    cluster.spares = draws.between(1, 2);
    chains.force_and_regrow();
  } else {
    chains.restore_repeatedly();
  }
  scenario.duration =
      scenario.duration + chains.length() + cluster.election_timeout_max.value() * 6 + ms(2000);
}

}  // namespace vesper::sim
