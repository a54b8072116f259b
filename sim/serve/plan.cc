#include "sim/serve/plan.h"

#include "sim/search/hunt_chain.h"

namespace vesper::sim {

namespace {

// A live run costs real seconds, so there are few seeds. They take turns at the themes, and at the
// first calls of each method and prefix. One theme at a time keeps faults from hiding each other.
enum class Theme : std::uint8_t { kOutage, kLostReply, kExpiredLease, kCompaction, kLateRequest };
constexpr std::uint64_t kThemes = 5;
constexpr std::uint64_t kFirstCalls = 4;
// From then on, a run has all themes.
constexpr Duration kThemeTime = Duration::seconds(20);
// Of the later calls, the nth is hit with a probability of 1/n, but at least one in so many.
constexpr std::uint64_t kRarestHit = 20;
// A correct program must be able to finish: faults begin only while they have taken less than this,
// and a quarter of the run.
constexpr Duration kFaultAllowance = Duration::seconds(8);
constexpr Duration kReconnectTime = Duration::milliseconds(500);
// After a lease's time to live: for its revocation, and for a rival to act.
constexpr Duration kTakeoverTime = Duration::seconds(2);

Theme theme_of(std::uint64_t number) {
  return static_cast<Theme>(number % kThemes);
}

// A write with a lease takes a lock. The other writes may rely on one.
bool may_rely_on_lock(const Target& call) {
  return call.lease_time > Duration() && call.writes && call.lease == 0 && !call.keys.empty();
}

std::optional<FaultChoice> fault_for(Theme theme, const Target& call, RandomStream& draws) {
  using enum CallFault::Kind;
  switch (theme) {
    case Theme::kLostReply:
      if (call.method == "Range" || call.method == "LeaseKeepAlive") return std::nullopt;
      return FaultChoice{kLoseReply};
    case Theme::kExpiredLease:
      if (!may_rely_on_lock(call)) return std::nullopt;
      return FaultChoice{kStallRequest};
    case Theme::kCompaction:
      // The holder of a lock may also act outside the store, where no write shows it.
      if (call.method == "LeaseKeepAlive") return FaultChoice{kWithholdKeepAlives};
      return FaultChoice{kCompact};
    case Theme::kLateRequest:
      return FaultChoice{call.writes && draws.below(4) != 0 ? kLateRequest : kLoseRequest};
    case Theme::kOutage: {
      constexpr std::array kKinds{kSilence, kHoldRequest, kHoldReply, kStallReply, kReset};
      return FaultChoice{kKinds[draws.below(kKinds.size())]};
    }
  }
  VESPER_UNREACHABLE();
}

bool blocks_client(CallFault::Kind kind) {
  using enum CallFault::Kind;
  return kind == kSilence || (kind >= kHoldRequest && kind <= kStallReply);
}

class SeededChooser {
 public:
  explicit SeededChooser(std::uint64_t seed) : seed_(seed) {}

  std::optional<FaultChoice> operator()(const Target& call) {
    if (!first_call_) first_call_ = call.at;
    const Duration elapsed = call.at - *first_call_;
    if (call.at < busy_until_ || spent_ >= kFaultAllowance + elapsed / 4) return std::nullopt;

    std::uint64_t group = 0;
    for (const char each : std::string(call.method) + call.prefix)
      group = mix64(group, static_cast<unsigned char>(each));
    RandomStream draws(Random(seed_), {Purpose::kScenario, group, call.nth});
    const bool is_hit = call.nth <= kFirstCalls
                            ? (group + seed_ / kThemes + call.nth) % kFirstCalls == 0
                            : draws.below(std::min(call.nth, kRarestHit)) == 0;
    if (!is_hit) return std::nullopt;

    const Theme theme = theme_of(elapsed < kThemeTime ? seed_ : draws.next());
    const std::optional<FaultChoice> choice = fault_for(theme, call, draws);
    if (!choice || !fits(choice->kind, call.method)) return std::nullopt;
    const bool is_long = blocks_client(choice->kind);
    if (is_long) busy_until_ = call.at + call.lease_time + kTakeoverTime;
    spent_ = spent_ + (is_long ? busy_until_ - call.at : kReconnectTime);
    return choice;
  }

 private:
  std::uint64_t seed_;
  std::optional<Instant> first_call_;
  Instant busy_until_;  // while one client waits, its rival must be able to work
  Duration spent_;
};

void add_node_fault(Scenario& scenario, Duration at, RandomStream& draws) {
  const Selector node = draws.below(2) == 0 ? the_leader() : follower(draws.below(2));
  const Duration length = ms(draws.between(500, 3000));
  switch (draws.below(4)) {
    case 0: {
      auto& stop = add_step<actions::Stop>(scenario, Trigger::kAt, at);
      stop.nodes = {node};
      stop.down_for = length;
      return;
    }
    case 1:
      add_step<actions::Crash>(scenario, Trigger::kAt, at).nodes = {node};
      break;
    case 2:
      add_step<actions::Pause>(scenario, Trigger::kAt, at).nodes = {node};
      break;
    default:
      add_step<actions::Partition>(scenario, Trigger::kAt, at).groups = {{node}, {the_rest()}};
  }
  scenario.steps.back().lasts = length;
}

}  // namespace

Scenario default_scenario() {
  Scenario scenario;
  scenario.name = "serve";
  scenario.cluster.nodes = 3;
  return scenario;
}

Scenario draw_scenario(std::uint64_t seed, Duration horizon) {
  Scenario scenario = default_scenario();
  scenario.seed = seed;
  scenario.duration = horizon;
  RandomStream draws(Random(seed), {Purpose::kHunt});
  Duration at = theme_of(seed) == Theme::kOutage ? ms(draws.between(20, 600)) : kThemeTime;
  for (; at < horizon; at = at + ms(draws.between(5000, 25'000)))
    add_node_fault(scenario, at, draws);
  return scenario;
}

FaultChooser draw_chooser(std::uint64_t seed) {
  return SeededChooser(seed);
}

}  // namespace vesper::sim
