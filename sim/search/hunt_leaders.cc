// Leaders in the random search that keep changing, or whose links go bad.
#include "sim/search/hunt_faults.h"

namespace vesper::sim {

namespace {

class LeaderTroubles : public StepChain {
 public:
  using StepChain::StepChain;

  // More often than the shortest lease lasts.
  void keep_changing(Duration time) {
    first<actions::Note>();
    const Duration term = ms(draws_.between(800, 1900));
    for (; time > term; time = time - term) then<actions::Transfer>(term);
  }

  // Step by step, because a sudden delay causes an election.
  void slow_links(bool of_all) {
    const Selector leader = choose(first<actions::Note>(), the_leader());
    const auto set = [&](Duration after, const DelaySpec& delay) {
      auto& link = then<actions::Link>(after);
      link.from = {of_all ? everybody() : leader};
      link.to = {of_all ? everybody() : the_rest()};
      link.both = !of_all;
      link.delay = delay;
    };
    const Duration timeout = scenario_.cluster.request_timeout.value();
    const Duration slowest = timeout * static_cast<std::int64_t>(draws_.between(40, 80)) / 100;
    constexpr std::int64_t kSteps = 6;
    for (std::int64_t step = 1; step <= kSteps; ++step)
      set(timeout / 4, {.min = slowest * step / kSteps});
    set(timeout * 15, scenario_.network.delay);
  }

  void cut_from_two() {
    const Selector leader = choose(first<actions::Note>(), the_leader());
    auto& cut = then<actions::Cut>(ms(1));
    cut.from = {leader};
    cut.to = {follower(0), follower(1)};
    cut.both = draws_.chance_ppm(500'000);
    then<actions::Heal>(ms(12'000));
  }

  // Heartbeats pass, and little else.
  void half_working_link() {
    const Selector sick =
        choose(first<actions::Note>(), draws_.chance_ppm(700'000) ? the_leader() : any_node());
    const bool is_outgoing = draws_.chance_ppm(700'000);
    const auto change = [&](Duration after) -> actions::Link& {
      auto& link = then<actions::Link>(after);
      link.from = {is_outgoing ? sick : the_rest()};
      link.to = {is_outgoing ? the_rest() : sick};
      return link;
    };
    if (draws_.chance_ppm(500'000)) {
      change(ms(1)).drop_above = Size{draws_.between(100, 600)};
    } else {
      change(ms(1)).drop_bulk = Parts{1'000'000};
    }
    change(ms(draws_.between(2000, 12'000))).drop_bulk = Parts();
  }
};

}  // namespace

void draw_hunt_leaders(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (draws.chance_ppm(250'000))
    scenario.cluster.store.lease_checkpoint_interval = ms(draws.between(200, 3000));
  if (scenario.cluster.nodes.value() < 2 || !draws.chance_ppm(120'000)) return;
  // Other faults rarely leave a leader in office for long enough.
  if (draws.chance_ppm(400'000) && scenario.cluster.version.value() == kNewestVersion.value())
    scenario.steps.clear();
  LeaderTroubles troubles(draws, scenario);
  troubles.at(window.from + ms(draws.between(1000, 10'000)));
  if (draws.chance_ppm(400'000)) return troubles.keep_changing(ms(40'000));
  if (scenario.cluster.nodes.value() >= 5 && draws.chance_ppm(400'000))
    return troubles.cut_from_two();
  if (draws.chance_ppm(500'000)) return troubles.half_working_link();
  troubles.slow_links(draws.chance_ppm(300'000));
}

}  // namespace vesper::sim
