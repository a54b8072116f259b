#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "sim/search/hunt_faults.h"

namespace vesper::sim {

namespace {

// Writes the chains of one seed.
class LinkChains : public StepChain {
 public:
  using StepChain::StepChain;

  // Clogs all outgoing links of a node, all incoming ones, or both; or a single link.
  void clog() {
    const Selector who = choose(first<actions::Note>(), leader_or_any());
    const std::uint64_t way = draws_.below(4);
    const Selector other = way == 3 ? any_node() : the_rest();
    const auto both_ends = [&]<class Does>(Duration after, Does /*action*/) {
      if (way != 1) {
        auto& out = then<Does>(after);
        out.from = {who};
        out.to = {other};
        after = Duration();
      }
      if (way == 0 || way == 3) return;
      auto& in = then<Does>(after);
      in.from = {other};
      in.to = {who};
    };
    both_ends(Duration(), actions::Clog());
    both_ends(some_time() * 2, actions::Unclog());
  }

  // Some or all nodes stop one after another, and come back in another order.
  void swizzle() {
    first<actions::Note>();
    const std::uint64_t kind = draws_.below(3);
    const std::uint64_t count = draws_.between(1, nodes_);
    std::vector<std::uint64_t> stopped = shuffled_nodes();
    stopped.resize(count);
    const Duration most = some_time();
    const auto stop = [&](std::uint64_t node, bool is_end) {
      const Duration after = draws_.between(Duration(), most);
      if (kind == 0 && is_end) {
        then<actions::Resume>(after).nodes = {node_number(node)};
      } else if (kind == 0) {
        then<actions::Pause>(after).nodes = {node_number(node)};
      } else if (kind == 1) {
        is_end ? on_both_ways<actions::Unclog>(after, node)
               : on_both_ways<actions::Clog>(after, node);
      } else {
        is_end ? on_both_ways<actions::Mend>(after, node) : on_both_ways<actions::Cut>(after, node);
      }
    };
    for (const std::uint64_t node : stopped) stop(node, false);
    const std::vector<std::uint64_t> order = shuffled_nodes();
    for (const std::uint64_t node : order) {
      if (std::find(stopped.begin(), stopped.end(), node) != stopped.end()) stop(node, true);
    }
  }

  void bursts() {
    auto& step = first<actions::Network>();
    const Duration good = ms(draws_.between(50, 3'000));
    step.burst = BurstSpec{.drop = Parts{draws_.between(300'000, 1'000'000)},
                           .mean_good = good,
                           .mean_bad = ms(draws_.between(5, 400))};
    end_network(some_time() * 4);
  }

  void corrupt() {
    auto& step = first<actions::Network>();
    step.corrupt = Parts{draws_.between(10'000, 500'000)};
    end_network(some_time() * 2);
  }

  void replay_steadily() {
    auto& step = first<actions::Network>();
    step.replay = Parts{draws_.between(10'000, 500'000)};
    step.replay_age = ms(draws_.between(100, 60'000));
    end_network(some_time() * 3);
  }

  // Old frames to or from a node that has crashed since.
  void replay_after_crash() {
    auto& crash = first<actions::Crash>();
    const Selector who = choose(crash, leader_or_any());
    crash.on_crash = some_loss();
    then<actions::Restart>(some_time()).nodes = {who};
    constexpr std::array<const char*, 8> kTypes = {"",
                                                   "",
                                                   "VoteReply",
                                                   "AppendReply",
                                                   "AppendRequest",
                                                   "HeartbeatReply",
                                                   "TimeoutNow",
                                                   "SnapshotReply"};
    const std::uint64_t times = draws_.between(1, 4);
    for (std::uint64_t i = 0; i < times; ++i) {
      auto& replay = then<actions::Replay>(some_time() / 2);
      replay.type = kTypes[draws_.below(kTypes.size())];
      replay.count = draws_.between(1, 10);
      replay.from = {everybody()};
      replay.to = {who};
      if (draws_.chance_ppm(500'000)) std::swap(replay.from, replay.to);
    }
  }

  void release_in_reverse() {
    constexpr std::array<const char*, 6> kTypes = {"AppendRequest", "AppendReply",
                                                   "VoteReply",     "VoteRequest",
                                                   "SnapshotReply", "HeartbeatReply"};
    first<actions::Note>();
    const char* const type = kTypes[draws_.below(kTypes.size())];
    const std::uint64_t count = draws_.between(2, 16);
    on_message<actions::Hold>({.type = type, .count = count});
    if (draws_.chance_ppm(500'000)) {
      then<actions::Release>(some_time()).nth = draws_.between(1, count);
    }
    then<actions::Release>(some_time()).reverse = true;
  }

  void crash_at_disk() {
    first<actions::Note>();
    constexpr std::array<const char*, 7> kOps = {"",       "sync",   "write",         "create",
                                                 "rename", "remove", "sync-directory"};
    constexpr std::array<std::optional<storage::DiskLane>, 3> kLanes = {
        std::nullopt, storage::DiskLane::kLog, storage::DiskLane::kBackground};
    DiskMatch at;
    if (draws_.chance_ppm(500'000)) at.node = any_node();
    at.op = kOps[draws_.below(kOps.size())];
    at.lane = kLanes[draws_.below(kLanes.size())];
    at.nth = draws_.between(1, 12);
    at.after = draws_.chance_ppm(500'000);
    auto& crash = on_disk<actions::Crash>(std::move(at));
    const Selector who = choose(crash, named("writer"));
    crash.on_crash = some_loss();
    then<actions::Restart>(some_time()).nodes = {who};
  }

  void crash_mid_turn() {
    first<actions::Note>();
    constexpr std::array<const char*, 7> kTypes = {
        "AppendRequest", "AppendRequest", "HeartbeatRequest", "VoteRequest",
        "VoteReply",     "AppendReply",   "TimeoutNow"};
    const char* const type = kTypes[draws_.below(kTypes.size())];
    auto& crash = on_message<actions::Crash>({.type = type, .nth = draws_.between(1, 8)});
    crash.mid_turn = true;
    const Selector who = choose(crash, named("sender"));
    crash.on_crash = some_loss();
    then<actions::Restart>(some_time()).nodes = {who};
  }

  // Several nodes crash at once, and each loses different unsynced data.
  void crash_several() {
    first<actions::Note>();
    std::vector<std::uint64_t> who = shuffled_nodes();
    who.resize(draws_.between(1, nodes_));
    for (const std::uint64_t node : who) {
      auto& crash = then<actions::Crash>(Duration());
      crash.nodes = {node_number(node)};
      crash.on_crash = some_loss();
    }
    for (const std::uint64_t node : shuffled_nodes()) {
      if (std::find(who.begin(), who.end(), node) == who.end()) continue;
      then<actions::Restart>(draws_.between(Duration(), some_time())).nodes = {node_number(node)};
    }
  }

  // Nodes restart one after another, each as soon as the one before is back, or a while later.
  void rolling_restarts() {
    first<actions::Note>();
    for (const std::uint64_t node : shuffled_nodes()) {
      auto& crash = then<actions::Crash>(draws_.between(Duration(), some_time()));
      crash.nodes = {node_number(node)};
      crash.on_crash = some_loss();
      then<actions::Restart>(ms(draws_.below(300))).nodes = {node_number(node)};
    }
  }

  // One node crashes again and again, soon after each start.
  void crash_loop() {
    first<actions::Note>();
    const Selector who = any_node();
    const std::uint64_t times = draws_.between(3, 10);
    const Duration most = draws_.chance_ppm(500'000) ? ms(20) : election_;
    for (std::uint64_t i = 0; i < times; ++i) {
      auto& crash = then<actions::Crash>(draws_.between(Duration(), most));
      crash.nodes = {who};
      crash.on_crash = some_loss();
      then<actions::Restart>(ms(draws_.below(50))).nodes = {who};
    }
  }

 private:
  std::vector<std::uint64_t> shuffled_nodes() {
    std::vector<std::uint64_t> order;
    for (std::uint64_t node = 0; node < nodes_; ++node) {
      order.insert(order.begin() + static_cast<std::ptrdiff_t>(draws_.below(node + 1)), node);
    }
    return order;
  }
  // Acts on a node's links in both directions.
  template <class Does>
  void on_both_ways(Duration after, std::uint64_t node) {
    auto& out = then<Does>(after);
    out.from = {node_number(node)};
    out.to = {the_rest()};
    auto& in = then<Does>(Duration());
    in.from = {the_rest()};
    in.to = {node_number(node)};
  }

  // Restores the scenario's own network settings.
  void end_network(Duration after) {
    auto& back = then<actions::Network>(after);
    const LinkSpec& network = scenario_.network;
    back.delay = network.delay;
    back.drop = network.drop;
    back.duplicate = network.duplicate;
  }
};

using LinkChain = void (LinkChains::*)();
constexpr std::array<LinkChain, 12> kLinkChains = {&LinkChains::clog,
                                                   &LinkChains::swizzle,
                                                   &LinkChains::bursts,
                                                   &LinkChains::corrupt,
                                                   &LinkChains::replay_steadily,
                                                   &LinkChains::replay_after_crash,
                                                   &LinkChains::release_in_reverse,
                                                   &LinkChains::crash_at_disk,
                                                   &LinkChains::crash_mid_turn,
                                                   &LinkChains::crash_several,
                                                   &LinkChains::rolling_restarts,
                                                   &LinkChains::crash_loop};

}  // namespace

void draw_hunt_link_settings(RandomStream draws, Scenario& scenario) {
  LinkSpec& network = scenario.network;
  if (draws.chance_ppm(150'000)) {
    network.burst =
        BurstSpec{.drop = Parts{draws.between(300'000, 900'000)}, .mean_good = {}, .mean_bad = {}};
    network.burst.mean_good = ms(draws.between(500, 5'000));
    network.burst.mean_bad = ms(draws.between(5, 80));
  }
  if (draws.chance_ppm(250'000)) network.corrupt = Parts{draws.between(500, 30'000)};
  if (draws.chance_ppm(250'000)) {
    network.replay = Parts{draws.between(500, 50'000)};
    network.replay_age = ms(draws.between(200, 60'000));
  }
  ClientsSpec& clients = scenario.clients.front();
  if (draws.chance_ppm(200'000)) clients.lose_requests = Parts{draws.between(5'000, 100'000)};
  if (draws.chance_ppm(200'000)) clients.lose_answers = Parts{draws.between(5'000, 100'000)};
  if (draws.chance_ppm(150'000)) {
    const Duration least = ms(draws.between(1, 20));
    const Duration most = least + ms(draws.below(200));
    clients.delay =
        DelaySpec{.distribution = Distribution::kUniform, .min = least, .mean = {}, .max = most};
  }
}

void draw_hunt_links(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(500'000)) return;
  const std::vector<LinkChain> kept = some_of(kLinkChains, draws, 100'000, 600'000);
  LinkChains chains(draws, scenario);
  const Duration gap = ms(draws.between(2'000, 9'000));
  draw_chains(draws, window, gap, chains, kept);
}

actions::Network lossless(const Scenario& scenario) {
  actions::Network quiet;
  quiet.drop = Parts{0};
  const LinkSpec& network = scenario.network;
  if (network.burst.drop.value().per_million > 0) {
    quiet.burst = network.burst;
    quiet.burst->drop = Parts{0};
  }
  if (network.corrupt.value().per_million > 0) quiet.corrupt = Parts{0};
  if (network.replay.value().per_million > 0) quiet.replay = Parts{0};
  return quiet;
}

}  // namespace vesper::sim
