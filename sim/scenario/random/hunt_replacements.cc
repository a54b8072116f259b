// The random search's runs with `auto_replace`: members lose their volumes, and other faults strike
// while the cluster replaces them.
#include "sim/scenario/knobs.h"
#include "sim/scenario/random/hunt_episodes.h"

namespace vesper::sim::hunt {

namespace {

void lose_volume(StepChain& chain, const Selector& who) {
  chain.on<actions::LoseVolume>(who);
  if (chain.percent(35)) chain.lasts(chain.percent_of(chain.election, 50, 400));
}

// An impostor asks to replace a member that still has its data. Often that member or the leader is
// first crashed, isolated or paused for a while. To a leader that was paused, the member seems
// silent, but the leader has not heard from a quorum either.
void impersonate(StepChain& chain, const Selector& who) {
  if (chain.percent(70)) {
    const auto fault =
        chain.one_of<decltype(&crash)>({crash, isolate, pause_process, pause_process});
    const bool strikes_leader = chain.percent(45);
    if (strikes_leader && fault == pause_process) {
      // Without the cut, the leader would read its followers' waiting frames before the request.
      chain.on_link<actions::Cut>(the_leader(), the_rest()).both = true;
      chain.lasts(chain.election * 3);
      chain.then<actions::Note>(chain.election / 10);
    }
    fault(chain, strikes_leader ? the_leader() : who);
    chain.lasts(chain.election * 2);
    chain.then<actions::Note>(chain.percent_of(chain.election, 100, 190));
  }
  const bool has_credentials = chain.percent(70);
  chain.on<actions::Impostor>(who).credentials = has_credentials;
}

// Waits for one of the steps of a replacement, and returns a node that takes part in that step.
Selector await_replacement_step(StepChain& chain) {
  using enum Transient;
  const auto state = chain.one_of<Transient>({kBootstrap, kMemberChange, kMemberChange, kCatchUp});
  chain.expect_to_wait(chain.election * 2);
  Selector who =
      chain.pin({.kind = Selector::Kind::kIn, .number = static_cast<std::uint32_t>(state)});
  if (chain.percent(25))
    return chain.choose(chain.when<actions::Note>("leader.joint == 1"), the_leader());
  chain.then<actions::Note>(chain.percent_of(chain.election, 0, chain.percent(50) ? 10 : 150));
  // Once the substitute is running, it is the follower with the highest id.
  return chain.percent(50) ? who : chain.pin(follower(chain.nodes - 2));
}

}  // namespace

void replace_lost_members(StepChain& chain, Duration from) {
  static constexpr FaultKind kInterruptions[] = {
      {"crash", crash, 4}, {"cut", isolate, 3}, {"pause", pause_process}, {"transfer", hand_over}};
  ClusterSpec& cluster = chain.scenario.cluster;
  cluster.auto_replace = true;
  cluster.spares = 5;
  // Shorten the time for which a new member may not be replaced. With the production value, that
  // backoff would outlast the run.
  const auto is_backoff = [](const Knob& knob) {
    return std::string_view(knob.key) == "wait_replacement";
  };
  const auto knob = std::ranges::find_if(all_knobs(), is_backoff);
  cluster.knobs[static_cast<std::size_t>(knob - all_knobs().begin())] =
      chain.between(knob->least, knob->most);

  // n0 keeps its volume: if every member lost its data, the nodes would rightly bootstrap again.
  const auto any_victim = [&] { return node_number(chain.between(1, chain.nodes - 1)); };
  Selector victim = any_victim();
  for (std::uint64_t round = chain.between(1, 3); round > 0; --round) {
    chain.begin(from);
    from = from + chain.percent_of(chain.election, 100, 600);
    chain.when<actions::Note>("leader exists");
    if (chain.percent(20)) chain.on<actions::CloneMachine>(victim).beside = chain.any_node();
    const auto fault = chain.percent(30) ? impersonate : lose_volume;
    fault(chain, victim);
    if (chain.percent(25)) {
      // The first substitute loses its volume too, as soon as it has joined.
      chain.when<actions::Note>(fmt::format("n{}.commit > 0", chain.nodes));
      chain.expect_to_wait(chain.election * 4);
      lose_volume(chain, victim);
    }
    if (chain.nodes >= 5 && chain.percent(40)) lose_volume(chain, any_victim());
    const Selector who = await_replacement_step(chain);
    if (chain.percent(20)) lose_volume(chain, victim);
    if (chain.percent(50)) strike(chain, kInterruptions, who);
    if (chain.percent(40)) strike(chain, all_faults(), who);
    if (chain.percent(40)) victim = any_victim();
  }
}

}  // namespace vesper::sim::hunt
