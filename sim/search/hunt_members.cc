// Membership changes in the random search. The set of voters changes again and again during all
// other faults. Sometimes a node crashes while a change is decided, and sometimes a node loses its
// disk and is replaced.
#include <string>
#include <vector>

#include "sim/search/hunt_faults.h"

namespace vesper::sim {

namespace {

class Changes : public StepChain {
 public:
  Changes(RandomStream& draws, Scenario& scenario)
      : StepChain(draws, scenario),
        next_(static_cast<std::uint32_t>(nodes_)),
        end_(next_ + static_cast<std::uint32_t>(scenario.cluster.spares.value())) {
    for (std::uint32_t id = 0; id < next_; ++id) voters_.push_back(id);
  }

  bool is_over() const { return next_ == end_ && voters_.size() < 2; }

  void change(Duration time) {
    shuffle();
    ask(time);
    if (draws_.chance_ppm(350'000)) crash_in_the_middle();
  }

  // A wiped node has lost its entries and its vote, so it never takes part again.
  void wipe_and_replace(Duration time) {
    // A single founder with an empty disk forms another cluster if a fault cuts it off.
    const bool is_alone = nodes_ == 1;
    if (has_wiped_ || is_alone || voters_.size() < 3 || next_ == end_) return change(time);
    has_wiped_ = true;
    const std::size_t which = draws_.below(voters_.size());
    const Selector victim = node_number(voters_[which]);
    at(time);
    auto& wipe = first<actions::Wipe>();
    wipe.nodes = {victim};
    if (draws_.chance_ppm(500'000)) {
      then<actions::Restart>(ms(draws_.between(10, 2000))).nodes = {victim};
    } else {
      wipe.keeps_running = draws_.chance_ppm(700'000);
    }
    voters_.erase(voters_.begin() + static_cast<std::ptrdiff_t>(which));
    voters_.push_back(next_++);
    ask(time + ms(draws_.between(100, 3000)));
  }

 private:
  // Up to two voters leave and up to two join. At least one voter remains.
  void shuffle() {
    const std::uint64_t gone = draws_.below(3);
    for (std::uint64_t i = 0; i < gone && voters_.size() > 1; ++i) {
      voters_.erase(voters_.begin() + static_cast<std::ptrdiff_t>(draws_.below(voters_.size())));
    }
    const std::uint64_t come = draws_.below(3);
    for (std::uint64_t i = 0; i < come && next_ < end_; ++i) voters_.push_back(next_++);
  }

  void ask(Duration time) {
    at(time);
    auto& step = first<actions::Members>();
    for (const std::uint32_t id : voters_) step.nodes.push_back(node_number(id));
  }

  // Crashes a node soon after the change was requested, at one of the messages that can carry it.
  void crash_in_the_middle() {
    first<actions::Note>();
    auto& crash =
        on_message<actions::Crash>({.type = "AppendRequest", .nth = draws_.between(1, 40)});
    const char* const who = draws_.chance_ppm(600'000) ? "sender" : "receiver";
    crash.nodes = {named(who)};
    crash.as = "m" + std::to_string(scenario_.steps.size());
    const Selector died = named(crash.as);
    then<actions::Restart>(ms(draws_.between(10, 3000))).nodes = {died};
  }

  std::vector<std::uint32_t> voters_;  // after the last change
  std::uint32_t next_;                 // the next spare that joins
  std::uint32_t end_;
  bool has_wiped_ = false;
};

class Founders : public StepChain {
 public:
  using StepChain::StepChain;

  void grow_and_wipe() {
    const std::size_t all = scenario_.cluster.machines();
    std::vector<Selector> nodes;
    for (std::size_t id = 0; id < all; ++id) nodes.push_back(node_number(id));
    first<actions::Members>().nodes = nodes;
    when<actions::Note>(
        Condition::parse(fmt::format("changes == 1 and running == {}", all)).value());
    if (draws_.chance_ppm(500'000)) then<actions::Transfer>(some_time()).to = nodes.back();
    nodes.resize(nodes_);
    then<actions::Wipe>(some_time()).nodes = nodes;
    then<actions::Restart>(some_time()).nodes = nodes;
  }
};

// The seed's other faults do the rest.
class Machines : public StepChain {
 public:
  using StepChain::StepChain;

  void clone() {
    auto& step = first<actions::CloneMachine>();
    step.nodes = {any_node()};
    step.beside = any_node();
  }
  void move() { first<actions::MoveMachine>().nodes = {leader_or_any()}; }
};

class Raises : public StepChain {
 public:
  using StepChain::StepChain;

  // The operator asks too early.
  void upgrade() {
    first<actions::RaiseVersion>().to = kNewestVersion.value();
    then<actions::RollingRestart>(some_time()).nodes = {everybody()};
  }

  void raise() {
    first<actions::RaiseVersion>().to = draws_.between(kVersion3.value(), kNewestVersion.value());
    if (draws_.chance_ppm(500'000)) return;
    auto& crash =
        on_disk<actions::Crash>({.lane = storage::DiskLane::kLog, .nth = draws_.between(1, 25)});
    const Selector who = choose(crash, named("writer"));
    then<actions::Restart>(some_time()).nodes = {who};
  }
};

}  // namespace

void draw_hunt_machines(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(150'000) || scenario.cluster.nodes.value() < 3) return;
  Machines machines(draws, scenario);
  const auto kinds =
      some_of(std::array{&Machines::clone, &Machines::move}, draws, 500'000, 500'000);
  draw_chains(draws, window, ms(draws.between(8'000, 25'000)), machines, kinds);
}

void draw_hunt_members(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(450'000)) return;
  if (fetches_slowly(scenario.cluster)) return;
  scenario.cluster.spares = draws.between(1, 4);
  Changes changes(draws, scenario);
  const Duration gap = ms(draws.between(4000, 15'000));
  const bool wipes = draws.chance_ppm(300'000);
  at_random_times(draws, window, gap, [&](Duration at) {
    if (changes.is_over()) return;
    if (wipes && draws.chance_ppm(400'000)) {
      changes.wipe_and_replace(at);
    } else {
      changes.change(at);
    }
  });
  if (!draws.chance_ppm(150'000)) return;
  for (Step& step : scenario.steps) {
    if (auto* change = std::get_if<actions::Members>(&step.action)) change->leader_promotes = true;
  }
}

void draw_hunt_wiped_founders(RandomStream draws, Duration calm_at, Scenario& scenario) {
  ClusterSpec& cluster = scenario.cluster;
  if (cluster.nodes.value() > 2 || cluster.spares.value() > 0 || fetches_slowly(cluster)) return;
  cluster.spares = cluster.nodes.value() + 1;
  scenario.duration = scenario.duration + Duration::seconds(20);
  Founders founders(draws, scenario);
  founders.at(calm_at + Duration::seconds(6));
  founders.grow_and_wipe();
}

void draw_hunt_versions(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!scenario.cluster.preformed || !draws.chance_ppm(200'000)) return;
  scenario.cluster.version = draws.between(kVersion2.value(), kVersion3.value());
  Raises raises(draws, scenario);
  draw_chains(draws, window, Duration::seconds(10), raises, std::array{&Raises::raise});
  if (draws.chance_ppm(300'000)) return;
  scenario.cluster.old_nodes = 1;
  const Duration upgrade_at = draws.between(window.from, window.to / 2);
  scenario.cluster.upgrade_at = upgrade_at;
  raises.at(upgrade_at);
  raises.upgrade();
}

}  // namespace vesper::sim
