#include <fmt/format.h>

#include <array>
#include <string>

#include "sim/search/hunt_faults.h"

namespace vesper::sim {

namespace {

class ReturnChains : public StepChain {
 public:
  using StepChain::StepChain;

  // A leader receives answers from its earlier leadership. Both leaderships last about equally
  // long, so that their heartbeat rounds have the same numbers. The leader's own messages are lost
  // by then.
  void late_answers() {
    constexpr std::array<const char*, 5> kTypes = {
        "HeartbeatReply", "HeartbeatReply", "HeartbeatReply", "AppendReply", "SnapshotReply"};
    first<actions::Transfer>();
    const Selector old = choose(then<actions::Note>(election_ / 2), the_leader());
    const Duration age = draws_.between(election_ / 4, election_ * 3);
    then<actions::Note>(age);
    const char* const type = kTypes[draws_.below(kTypes.size())];
    on_message<actions::Hold>({.type = type, .to = {old}, .count = draws_.between(2, 30)});
    then<actions::Transfer>(about(election_) / 2);
    hand_back(old);
    auto& cut = then<actions::Cut>(about(age));
    cut.from = {old};
    cut.to = {the_rest()};
    get(about(election_) / 3, old);
    then<actions::Release>(ms(draws_.below(20)));
    get(ms(draws_.below(20)), old);
    then<actions::Heal>(about(election_) * 2);
  }

  // A leader is cut off with one follower and appends entries to both logs. The next leader
  // truncates both. Then the first one leads again and receives the old replies of that follower.
  void late_matches() {
    const Selector old = choose(first<actions::Note>(), the_leader());
    const Selector with = choose(then<actions::Note>(Duration()), follower(0));
    then<actions::Partition>(Duration()).groups = {{old, with}, {the_rest()}};
    on_message<actions::Hold>(
        {.type = "AppendReply", .from = {with}, .to = {old}, .count = draws_.between(2, 30)});
    const std::uint64_t puts = draws_.between(2, 12);
    for (std::uint64_t i = 0; i < puts; ++i) {
      auto& put = then<actions::Put>(ms(draws_.below(20)));
      put.nodes = {old};
      put.key = "k0";
      put.value = fmt::format("\"late {}\"", scenario_.steps.size());
    }
    when<actions::Heal>(condition(fmt::format("leader exists and leader != {}", old.name)));
    hand_back(old);
    auto& cut = then<actions::Cut>(ms(draws_.below(50)));
    cut.from = {old};
    cut.to = {with};
    then<actions::Release>(about(election_));
    then<actions::Heal>(about(election_) * 2);
  }

  // The old leader hands over, and a partition hides the election from it and one follower. This
  // step comes before the transfer, because the next leader may campaign at once.
  void read_beside_successor() {
    const Selector old = choose(first<actions::Note>(), the_leader());
    const Selector beside = choose(then<actions::Note>(Duration()), follower(0));
    auto& split = on_message<actions::Partition>({.type = "VoteRequest"});
    split.groups = {{old, beside}, {the_rest()}};
    for (int i = 0; i < 8; ++i) {
      get(election_ / 20, beside, true);
      get(ms(1), old);
    }
    then<actions::Heal>(about(election_));
    first<actions::Transfer>().to = follower(1);
  }

 private:
  // From 60 to 140 percent of `time`.
  Duration about(Duration time) {
    return time * static_cast<std::int64_t>(draws_.between(60, 140)) / 100;
  }
  static Condition condition(const std::string& text) { return Condition::parse(text).value(); }
  // When another node leads, transfers leadership back to `old`.
  void hand_back(const Selector& old) {
    const Condition is_over = condition(fmt::format("leader exists and leader != {}", old.name));
    when<actions::Transfer>(is_over).to = old;
    when<actions::Note>(condition(fmt::format("leader == {}", old.name)));
  }
  void get(Duration after, const Selector& where, bool at_follower = false) {
    auto& step = then<actions::Get>(after);
    step.nodes = {where};
    step.key = "k0";
    step.at_follower = at_follower;
  }
};

}  // namespace

void draw_hunt_returns(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(150'000) || scenario.cluster.nodes.value() < 3) return;
  using Return = void (ReturnChains::*)();
  constexpr std::array<Return, 3> kReturns = {&ReturnChains::late_answers,
                                              &ReturnChains::late_matches,
                                              &ReturnChains::read_beside_successor};
  ReturnChains chains(draws, scenario);
  const Return chain = kReturns[draws.below(kReturns.size())];
  const Duration gap = ms(draws.between(4'000, 9'000));
  at_random_times(draws, window, gap, [&](Duration at) {
    chains.at(at);
    (chains.*chain)();
  });
}

}  // namespace vesper::sim
