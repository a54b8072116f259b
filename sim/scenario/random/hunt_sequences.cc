// Fault sequences for hunts. They hit messages or several nodes, in orders that are likely to
// expose bugs in consensus.
#include "sim/scenario/random/hunt_faults.h"

namespace vesper::sim::hunt {

namespace {

void put_at(StepChain& chain, const Selector& where, Duration after) {
  chain.then<actions::Put>(after) = {{{where}}, "k0", '"' + chain.fresh_name() + '"'};
}

void get_at(StepChain& chain, const Selector& where, Duration after, bool at_follower = false) {
  chain.then<actions::Get>(after) = {{{where}}, "k0", at_follower};
}

// --- Several nodes ---

// The same fault strikes some or all nodes, at once or in turn. They recover in another order.
void strike_several(StepChain& chain, const Selector& /*who*/) {
  const auto fault = chain.percent(50) ? crash : draw_lasting_fault(chain).add;
  const Duration gap = chain.percent(60) ? Duration() : chain.some_time() / 2;
  std::vector<Selector> victims = chain.shuffled_nodes();
  if (chain.percent(40)) victims.resize(static_cast<std::size_t>(chain.between(1, chain.nodes)));
  for (const Selector& each : victims) {
    fault(chain, each);
    if (gap > Duration()) chain.then<actions::Note>(gap);
  }
}

void partition(StepChain& chain, const Selector& who) {
  std::vector<std::vector<Selector>> groups{{who}, {the_rest()}};
  if (chain.nodes > 4 && chain.percent(20)) groups.emplace_back();
  for (const Selector& node : chain.shuffled_nodes()) {
    if (node != who && chain.percent(70))
      groups[static_cast<std::size_t>(chain.below(groups.size()))].push_back(node);
  }
  if (groups.back().empty()) groups.pop_back();
  chain.then<actions::Partition>().groups = groups;
  chain.lasts(chain.some_time() * 2);
}

void degrade_network(StepChain& chain, const Selector& /*who*/) {
  auto& network = chain.then<actions::Network>();
  network.duplicate = Parts{chain.percent(40) ? chain.between(100'000, 600'000) : 0};
  if (chain.percent(40)) network.drop = Parts{chain.between(100'000, 500'000)};
  if (chain.percent(20)) network.corrupt = Parts{chain.between(10'000, 500'000)};
  if (chain.percent(20)) network.replay = Parts{chain.between(10'000, 500'000)};
  if (chain.percent(20))
    network.burst = {Parts{chain.between(300'000, 1'000'000)}, ms(chain.between(50, 1'000)),
                     ms(chain.between(5, 400))};
  if (chain.percent(40))
    network.delay = {
        .distribution = Distribution::kUniform, .min = ms(1), .max = chain.election * 3 / 4};
  chain.lasts(chain.some_time() * 2);
}

// --- Messages ---

MessageMatch some_messages(StepChain& chain, const Selector& who) {
  MessageMatch match;
  match.type = chain.percent(50)
                   ? chain.one_of<std::string_view>(
                         {"", "AppendRequest", "AppendReply", "Forward", "LeaseReply"})
                   : kMessageTypes[chain.below(std::size(kMessageTypes))];
  if (chain.percent(60)) (chain.percent(50) ? match.from : match.to) = {who};
  match.nth = chain.between(1, 2);
  match.count = chain.between(1, chain.percent(50) ? 3 : 40);
  return match;
}

template <class Does>
void decide_on_messages(StepChain& chain, const Selector& who) {
  chain.on_message<Does>(some_messages(chain, who));
}

void delay_messages(StepChain& chain, const Selector& who) {
  const Duration delay = chain.some_time();
  chain.on_message<actions::Delay>(some_messages(chain, who)).delay.min = delay;
  chain.expect_to_wait(delay);
}

// Holds messages back, so that they often arrive in a later term or after the node has restarted.
void hold_messages(StepChain& chain, const Selector& who) {
  decide_on_messages<actions::Hold>(chain, who);
  if (chain.percent(30)) crash(chain, who);
  if (chain.percent(30)) chain.then<actions::Transfer>();
  if (chain.percent(30)) chain.then<actions::Release>(chain.some_time()).nth = 2;
  auto& release = chain.then<actions::Release>(chain.some_time());
  release.reverse = chain.percent(30);
}

void replay_messages(StepChain& chain, const Selector& who) {
  if (chain.percent(60)) crash(chain, who);
  for (std::uint64_t left = chain.between(1, 4); left > 0; --left) {
    auto& replay = chain.on_link<actions::Replay>(everybody(), who, chain.some_time() / 2);
    if (chain.percent(70)) replay.type = kMessageTypes[chain.below(std::size(kMessageTypes))];
    replay.count = chain.between(1, 10);
    if (chain.percent(50)) std::swap(replay.from, replay.to);
  }
}

// Sends frames from another cluster. A node may stop if most of its peers seem to be in another
// cluster. To avoid that, all these frames use one sender id, and none are sent in runs whose
// membership can change.
void send_strays(StepChain& chain, const Selector& /*who*/) {
  const Scenario& scenario = chain.scenario;
  if (chain.nodes < 3 || scenario.cluster.spares.value() > 0 || has_disaster(scenario)) return;
  for (std::uint64_t left = chain.between(1, 5); left > 0; --left)
    chain.on_link<actions::Stray>(node_number(scenario.seed % chain.nodes), the_rest(),
                                  ms(chain.below(200)));
}

// --- Leaders ---

void crash_after_vote(StepChain& chain, const Selector& /*who*/) {
  crash(chain, the_leader());
  auto& step = chain.on_message<actions::Crash>({.type = "VoteReply", .nth = chain.between(1, 2)});
  step = {{{named("sender")}}, chain.some_loss()};
  chain.lasts(ms(chain.between(1, 60)));
  chain.expect_to_wait(chain.election);
}

// Leaders crash one after another while only some logs have their entries (Raft paper, figure 8).
void churn(StepChain& chain, const Selector& /*who*/) {
  std::optional<Selector> before;
  for (std::uint64_t left = chain.between(3, 6); left > 0; --left) {
    chain.on_message<actions::Drop>({.type = "AppendRequest",
                                     .nth = chain.between(1, 3),
                                     .count = chain.between(1, chain.nodes * 2)});
    auto& step = chain.on_message<actions::Crash>(
        {.type = "AppendRequest", .nth = chain.between(1, chain.nodes)});
    step.on_crash = chain.percent(60) ? CrashLoss::kKeep : CrashLoss::kLoseRandom;
    const Selector crashed = chain.choose(step, named("sender"));
    if (before) chain.on<actions::Restart>(*before, ms(chain.between(1, 100)));
    before = crashed;
  }
  chain.on<actions::Restart>(*before, chain.some_time());
}

void read_at_old_leader(StepChain& chain, const Selector& /*who*/) {
  const Selector old = chain.pin(the_leader());
  chain.on_link<actions::Cut>(the_rest(), old).both = chain.percent(60);
  put_at(chain, old, ms(1));
  for (int round = 0; round < 3; ++round) {
    put_at(chain, the_leader(), chain.percent_of(chain.election, 20, 90));
    get_at(chain, old, ms(chain.between(1, 60)));
  }
  chain.then<actions::Heal>(chain.some_time());
}

void hand_back(StepChain& chain, const Selector& old) {
  chain.when<actions::Transfer>("leader exists and leader != " + old.name).to = old;
  chain.when<actions::Note>("leader == " + old.name);
}

// A re-elected leader receives replies from its earlier term. It has led about equally long in both
// terms, so the old replies carry heartbeat round numbers that look current. Meanwhile its outgoing
// links are cut, so it gets no current replies.
void answer_earlier_term(StepChain& chain, const Selector& /*who*/) {
  const Duration election = chain.election;
  chain.then<actions::Transfer>();
  const Selector old = chain.choose(chain.then<actions::Note>(election / 2), the_leader());
  const Duration age = chain.percent_of(election, 25, 200);
  chain.then<actions::Note>(age);
  chain.on_message<actions::Hold>({.type = chain.percent(70) ? "HeartbeatReply" : "AppendReply",
                                   .to = {old},
                                   .count = chain.between(2, 30)});
  chain.then<actions::Transfer>(chain.percent_of(election, 30, 70));
  hand_back(chain, old);
  chain.on_link<actions::Cut>(old, the_rest(), chain.percent_of(age, 60, 140));
  chain.lasts(election * 2);
  get_at(chain, old, chain.percent_of(election, 20, 45));
  chain.then<actions::Release>(ms(chain.below(20)));
  get_at(chain, old, ms(chain.below(20)));
}

// A leader is cut off with one follower and appends entries to both logs. The next leader truncates
// both logs. Then the first leader is re-elected and receives that follower's old replies.
void acknowledge_truncated_entries(StepChain& chain, const Selector& /*who*/) {
  if (chain.nodes < 5) return;
  const Selector old = chain.pin(the_leader());
  const Selector with = chain.pin(follower(0));
  chain.then<actions::Partition>().groups = {{old, with}, {the_rest()}};
  chain.on_message<actions::Hold>(
      {.type = "AppendReply", .from = {with}, .to = {old}, .count = chain.between(2, 30)});
  for (std::uint64_t left = chain.between(2, 12); left > 0; --left)
    put_at(chain, old, ms(chain.below(20)));
  chain.when<actions::Heal>("leader exists and leader != " + old.name);
  hand_back(chain, old);
  chain.on_link<actions::Cut>(old, with, ms(chain.below(50)));
  chain.lasts(chain.election * 3);
  chain.then<actions::Release>(chain.percent_of(chain.election, 60, 140));
}

// The leader transfers leadership, but a partition hides the election from the old leader and one
// follower. Read requests are then sent to these two nodes.
void read_beside_successor(StepChain& chain, const Selector& /*who*/) {
  if (chain.nodes < 3) return;
  const Selector old = chain.pin(the_leader());
  const Selector beside = chain.pin(follower(0));
  chain.then<actions::Transfer>().to = follower(1);
  chain.on_message<actions::Partition>({.type = "VoteRequest"}).groups = {{old, beside},
                                                                          {the_rest()}};
  chain.lasts(chain.election * 3 / 2);
  for (int i = 0; i < 8; ++i) {
    get_at(chain, beside, chain.election / 20, true);
    get_at(chain, old, ms(1));
  }
}

// Delays TimeoutNow, so that the successor may campaign after the leader has abandoned the
// transfer. Often the old leader is also cut off from that election, and gets reads.
void hand_over_late(StepChain& chain, const Selector& /*who*/) {
  const Selector old = chain.pin(the_leader());
  chain.then<actions::Transfer>();
  chain.on_message<actions::Hold>({.type = "TimeoutNow", .count = chain.between(1, 40)});
  chain.then<actions::Release>(chain.percent_of(chain.election, 10, 250));
  if (chain.percent(40)) return;
  chain.on_link<actions::Cut>(the_rest(), old);
  chain.lasts(chain.election);
  for (int i = 0; i < 4; ++i) get_at(chain, old, chain.election / 16);
}

constexpr FaultKind kSequences[] = {
    {"crash", strike_several, 6},
    {"partition", partition, 3},
    {"network", degrade_network, 3},
    {"drop", decide_on_messages<actions::Drop>, 3},
    {"duplicate", decide_on_messages<actions::Duplicate>},
    {"delay", delay_messages, 2},
    {"hold", hold_messages, 3},
    {"replay", replay_messages, 2},
    {"stray", send_strays},
    {"crash", crash_after_vote},
    {"drop", churn},
    {"cut", read_at_old_leader, 3},
    {"hold", answer_earlier_term, 3},
    {"hold", acknowledge_truncated_entries, 3},
    {"partition", read_beside_successor, 3},
    {"hold", hand_over_late, 2},
};

}  // namespace

std::span<const FaultKind> fault_sequences() {
  return kSequences;
}

}  // namespace vesper::sim::hunt
