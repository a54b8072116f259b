#include "sim/search/hunt_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace vesper::sim {

namespace {

// Writes the chains of one seed.
class Chains : public StepChain {
 public:
  using StepChain::StepChain;

  void crash_leader() { crash_and_restart(first<actions::Crash>(), the_leader()); }

  void crash_random() { crash_and_restart(first<actions::Crash>(), any_node()); }

  void crash_all() {
    auto& crash = first<actions::Crash>();
    crash.nodes = {everybody()};
    crash.on_crash = maybe_loss();
    const std::uint64_t start = draws_.below(nodes_);
    for (std::uint64_t i = 0; i < nodes_; ++i) {
      const Duration gap = draws_.chance_ppm(500'000) ? Duration() : ms(draws_.below(300));
      then<actions::Restart>(gap).nodes = {node_number((start + i) % nodes_)};
    }
  }

  void crash_after_append() {
    first<actions::Note>();
    auto& crash =
        on_message<actions::Crash>({.type = "AppendRequest", .nth = draws_.between(1, 8)});
    crash_and_restart(crash, named("sender"));
  }

  void crash_after_vote() {
    const Selector leader = choose(first<actions::Crash>(), the_leader());
    auto& crash = on_message<actions::Crash>({.type = "VoteReply", .nth = draws_.between(1, 2)});
    const Selector voter = choose(crash, named("sender"));
    crash.on_crash = draws_.chance_ppm(700'000) ? CrashLoss::kLoseAll : CrashLoss::kLoseRandom;
    then<actions::Restart>(ms(draws_.between(1, 60))).nodes = {voter};
    then<actions::Restart>(some_time()).nodes = {leader};
  }

  void partition_random() {
    auto& step = first<actions::Partition>();
    step.groups.resize(2 + (nodes_ > 4 && draws_.chance_ppm(200'000) ? 1 : 0));
    for (std::uint64_t node = 0; node < nodes_; ++node) {
      step.groups[draws_.below(step.groups.size())].push_back(node_number(node));
    }
    std::erase_if(step.groups, [](const auto& group) { return group.empty(); });
    if (step.groups.size() == 1) step.groups.push_back({the_rest()});
    then<actions::Heal>(some_time() * 2);
  }

  void isolate_leader_with_minority() {
    auto& step = first<actions::Partition>();
    step.groups = {{the_leader()}, {the_rest()}};
    for (std::uint64_t i = 0; i + 1 < (nodes_ - 1) / 2; ++i) step.groups[0].push_back(follower(i));
    then<actions::Heal>(some_time() * 2);
  }

  void isolate_and_return() {
    first<actions::Partition>().groups = {{any_node()}, {the_rest()}};
    then<actions::Heal>(election_ * static_cast<std::int64_t>(draws_.between(2, 6)));
  }

  void read_at_old_leader() {
    const Selector old = choose(first<actions::Note>(), the_leader());
    const bool one_way = draws_.chance_ppm(400'000);
    if (one_way) {
      auto& cut = then<actions::Cut>(Duration());
      cut.from = {the_rest()};
      cut.to = {old};
    } else {
      then<actions::Partition>(Duration()).groups = {{old}, {the_rest()}};
    }
    const auto put = [&](Duration after, const Selector& where) {
      auto& step = then<actions::Put>(after);
      step.nodes = {where};
      step.key = "k0";
      step.value = fmt::format("\"at {}\"", scenario_.steps.size());
    };
    const auto get = [&](Duration after) {
      auto& step = then<actions::Get>(after);
      step.nodes = {old};
      step.key = "k0";
    };
    put(ms(1), old);
    for (int round = 0; round < 3; ++round) {
      put(election_ * static_cast<std::int64_t>(draws_.between(20, 90)) / 100, the_leader());
      get(ms(draws_.between(1, 60)));
    }
    then<actions::Heal>(some_time());
  }

  void cut_one_way() {
    auto& cut = first<actions::Cut>();
    cut.from = {draws_.chance_ppm(500'000) ? the_leader() : any_node()};
    cut.to = {draws_.chance_ppm(500'000) ? the_rest() : any_node()};
    if (draws_.chance_ppm(500'000)) std::swap(cut.from, cut.to);
    then<actions::Heal>(some_time() * 2);
  }

  void pause() {
    const Selector name = choose(first<actions::Pause>(), leader_or_any());
    then<actions::Resume>(some_time()).nodes = {name};
  }

  void hold_messages() {
    first<actions::Note>();
    // One draw per statement, because compilers evaluate arguments in different orders.
    const std::uint64_t nth = draws_.between(1, 4);
    const char* const type = some_type();
    on_message<actions::Hold>({.type = type, .nth = nth, .count = draws_.between(1, 12)});
    then<actions::Release>(some_time() * 2);
  }

  void delay_messages() {
    first<actions::Note>();
    const std::uint64_t nth = draws_.between(1, 4);
    const char* const type = some_type();
    auto& step =
        on_message<actions::Delay>({.type = type, .nth = nth, .count = draws_.between(1, 30)});
    step.delay.min = some_time();
  }

  void repeat_messages() {
    first<actions::Note>();
    const std::uint64_t count = draws_.between(5, 50);
    on_message<actions::Duplicate>({.type = some_type(), .count = count});
  }

  // One follower misses entries for a while, so logs get different tails and rejections need hints.
  void starve_follower() {
    first<actions::Note>();
    on_message<actions::Drop>(
        {.type = "AppendRequest",
         .to = {follower(draws_.below(std::max<std::uint64_t>(nodes_ - 1, 1)))},
         .count = draws_.between(5, 60)});
  }

  void slow_disk() {
    auto& step = first<actions::Disk>();
    const Selector name = choose(step, leader_or_any());
    step.sync.min = ms(draws_.between(20, 400));
    auto& back = then<actions::Disk>(some_time() * 2);
    back.nodes = {name};
    back.sync = scenario_.disk.sync;
  }

  void network_burst() {
    auto& burst = first<actions::Network>();
    burst.drop = scenario_.network.drop;
    if (draws_.chance_ppm(600'000)) burst.drop = Parts{draws_.between(100'000, 500'000)};
    if (draws_.chance_ppm(500'000)) burst.duplicate = Parts{draws_.between(100'000, 600'000)};
    if (draws_.chance_ppm(500'000)) {
      burst.delay = DelaySpec{.distribution = Distribution::kUniform,
                              .min = ms(1),
                              .mean = {},
                              .max = ms(1) + election_ * 3 / 4};
    }
    auto& back = then<actions::Network>(some_time() * 2);
    back.delay = scenario_.network.delay;
    back.drop = scenario_.network.drop;
    back.duplicate = scenario_.network.duplicate;
  }

  void fail_sync() {
    const Selector node = choose(first<actions::FailSync>(), leader_or_any());
    then<actions::Crash>(some_time() + ms(500)).nodes = {node};
    then<actions::Restart>(some_time()).nodes = {node};
  }

  // Leaders crash one after another while only some logs have their entries (Raft paper, figure 8).
  void churn() {
    first<actions::Note>();
    Selector before;
    const std::uint64_t rounds = draws_.between(3, 6);
    for (std::uint64_t round = 0; round < rounds; ++round) {
      on_message<actions::Drop>({.type = "AppendRequest",
                                 .nth = draws_.between(1, 3),
                                 .count = draws_.between(1, nodes_ * 2)});
      auto& crash =
          on_message<actions::Crash>({.type = "AppendRequest", .nth = draws_.between(1, nodes_)});
      const Selector name = choose(crash, named("sender"));
      crash.on_crash = draws_.chance_ppm(600'000) ? CrashLoss::kKeep : CrashLoss::kLoseRandom;
      if (round > 0) then<actions::Restart>(ms(draws_.between(1, 100))).nodes = {before};
      before = name;
    }
    then<actions::Restart>(some_time()).nodes = {before};
  }

  void hand_over() {
    auto& step = first<actions::Transfer>();
    if (draws_.chance_ppm(500'000)) step.to = any_node();
  }

  void hand_over_often() {
    first<actions::Transfer>();
    const std::uint64_t times = draws_.between(2, 6);
    for (std::uint64_t i = 0; i < times; ++i) then<actions::Transfer>(some_time());
  }

  // The target lacks entries when the transfer begins.
  void hand_over_to_a_laggard() {
    const Selector target = follower(draws_.below(std::max<std::uint64_t>(nodes_ - 1, 1)));
    first<actions::Note>();
    on_message<actions::Drop>(
        {.type = "AppendRequest", .to = {target}, .count = draws_.between(2, 30)});
    then<actions::Transfer>(ms(draws_.between(1, 100))).to = target;
  }

  // The leader or the target crashes when TimeoutNow is sent. This step comes before the transfer,
  // because the leader may send TimeoutNow in the same turn in which it is asked.
  void hand_over_and_crash() {
    first<actions::Note>();
    auto& crash = on_message<actions::Crash>({.type = "TimeoutNow"});
    const char* const who = draws_.chance_ppm(500'000) ? "sender" : "receiver";
    crash_and_restart(crash, named(who));
    first<actions::Transfer>();
  }

  void hand_over_late() {
    first<actions::Note>();
    on_message<actions::Hold>({.type = "TimeoutNow", .count = draws_.between(1, 12)});
    then<actions::Release>(some_time());
    first<actions::Transfer>();
  }

  void hand_over_cut_off() {
    const Selector old = choose(first<actions::Note>(), the_leader());
    then<actions::Transfer>(Duration());
    const Duration soon = us(draws_.below(8'000));
    then<actions::Partition>(soon).groups = {{old}, {the_rest()}};
    then<actions::Heal>(some_time());
  }

  void slow_down() {
    auto& slow = first<actions::Slow>();
    const Selector node = choose(slow, leader_or_any());
    slow.delay = some_time();
    auto& usual = then<actions::Slow>(some_time() * 3);
    usual.nodes = {node};
  }

  // Flips a bit of a value that all nodes hold, or makes one node apply a put that no other has.
  void alter() {
    const Selector node = leader_or_any();
    const bool is_bit = draws_.chance_ppm(500'000);
    if (is_bit) {
      auto& put = first<actions::Put>();
      put.nodes = {the_leader()};
      put.key = "altered";
      put.value = "\"sound\"";
    } else {
      first<actions::Note>();
    }
    auto& alter = then<actions::Alter>(ms(draws_.between(1, 2'000)));
    alter.nodes = {node};
    alter.key = "altered";
    if (!is_bit) alter.value = "\"wrong\"";
  }

 private:
  std::optional<CrashLoss> maybe_loss() {
    if (draws_.chance_ppm(500'000)) return std::nullopt;
    return some_loss();
  }
  const char* some_type() {
    constexpr std::array<const char*, 9> kTypes = {
        "AppendRequest", "AppendRequest",  "AppendReply",    "VoteRequest",     "VoteReply",
        "PreVoteReply",  "PreVoteRequest", "HeartbeatReply", "HeartbeatRequest"};
    return kTypes[draws_.below(kTypes.size())];
  }
  void crash_and_restart(actions::Crash& crash, Selector who) {
    const Selector name = choose(crash, std::move(who));
    crash.on_crash = maybe_loss();
    then<actions::Restart>(some_time()).nodes = {name};
  }
};

using Chain = void (Chains::*)();
constexpr std::array<Chain, 6> kTransferChains = {
    &Chains::hand_over,           &Chains::hand_over_often, &Chains::hand_over_to_a_laggard,
    &Chains::hand_over_and_crash, &Chains::hand_over_late,  &Chains::hand_over_cut_off};
constexpr std::array<Chain, 19> kChains = {&Chains::crash_leader,
                                           &Chains::crash_random,
                                           &Chains::crash_all,
                                           &Chains::crash_after_append,
                                           &Chains::crash_after_vote,
                                           &Chains::partition_random,
                                           &Chains::isolate_leader_with_minority,
                                           &Chains::isolate_and_return,
                                           &Chains::read_at_old_leader,
                                           &Chains::cut_one_way,
                                           &Chains::pause,
                                           &Chains::hold_messages,
                                           &Chains::delay_messages,
                                           &Chains::repeat_messages,
                                           &Chains::starve_follower,
                                           &Chains::slow_disk,
                                           &Chains::network_burst,
                                           &Chains::fail_sync,
                                           &Chains::churn};

}  // namespace

void draw_hunt_faults(RandomStream& draws, FaultWindow window, Scenario& scenario) {
  const std::vector<Chain> kept = some_of(kChains, draws, 150'000, 700'000);
  Chains chains(draws, scenario);
  const Duration gap = ms(draws.between(1200, 3500));
  draw_chains(draws, window, gap, chains, kept);
}

void draw_hunt_alteration(RandomStream& draws, FaultWindow window, Scenario& scenario) {
  Chains chains(draws, scenario);
  chains.at(window.from + draws.between(Duration(), window.to - window.from));
  chains.alter();
}

void draw_hunt_transfers(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(400'000)) return;
  Chains chains(draws, scenario);
  const Duration gap = ms(draws.between(2000, 9000));
  draw_chains(draws, window, gap, chains, kTransferChains);
}

void draw_hunt_slow_nodes(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(100'000)) return;
  Chains chains(draws, scenario);
  const Duration gap = ms(draws.between(2000, 9000));
  draw_chains(draws, window, gap, chains, std::array{&Chains::slow_down});
}

}  // namespace vesper::sim
