#include "sim/serve/plan.h"

#include <algorithm>
#include <array>
#include <utility>

#include "sim/search/hunt_chain.h"

namespace vesper::sim {

namespace {

// A live run costs real seconds, so there are few seeds. They take turns at the themes, and each
// round of the themes aims at other calls. One theme at a time keeps faults from hiding each other.
enum class Theme : std::uint8_t { kOutage, kLostReply, kExpiredLease, kCompaction, kLateMessage };
constexpr std::uint64_t kThemes = 5;
constexpr std::uint64_t kThemeRounds = 4;
// From then on, a run has all themes, and at least one call in so many is due for a fault.
constexpr Duration kThemeTime = Duration::seconds(20);
constexpr std::uint64_t kRarestHit = 20;
// A correct program must be able to finish: faults begin only while they have taken less than this,
// and a quarter of the run.
constexpr Duration kFaultAllowance = Duration::seconds(8);
constexpr Duration kReconnectTime = Duration::milliseconds(500);
// Its retries may be bounded too: of so many calls in a row, at most two meet a fault.
constexpr std::uint64_t kCallsForTwoFaults = 8;
// After a lease's time to live: for its revocation, and for a rival to act.
constexpr Duration kTakeoverTime = Duration::seconds(2);
// A longer lease collects garbage, and a longer deadline covers the retries too. No fault tries to
// outlast those.
constexpr Duration kLongestLockLease = Duration::seconds(120);
constexpr Duration kLongestAttempt = Duration::seconds(5);

Theme theme_of(std::uint64_t number) {
  return static_cast<Theme>(number % kThemes);
}

// Seeds 1 to 5 are round 0.
std::uint64_t round_of(std::uint64_t seed) {
  return (seed - 1) / kThemes % kThemeRounds;
}

// An outage is of a node or of a connection. Both at once would use up a program's retries.
bool begins_with_node_fault(std::uint64_t seed) {
  return theme_of(seed) == Theme::kOutage && round_of(seed) % 2 == 1;
}

// Rounded, because a deadline arrives a little different in each run.
std::optional<Duration> patience_up_to(Duration most, const Target& call) {
  if (!call.timeout || *call.timeout > most) return std::nullopt;
  Duration rounded;
  while (rounded + ms(50) < *call.timeout) rounded = rounded + ms(100);
  return rounded;
}

// Beyond the lease, but if possible within the deadline: an error would warn the holder.
Duration pause_of_holder(const Target& call) {
  const Duration whole = call.lease_time + kTakeoverTime;
  const std::optional<Duration> patience = patience_up_to(whole, call);
  return patience && *patience > call.lease_time + ms(200) ? *patience - ms(200) : whole;
}

// The three ways in which the holder of a lock loses it unawares.
std::optional<FaultChoice> lease_fault_for(Theme theme, const Target& call) {
  using enum CallFault::Kind;
  if (call.lease_time == Duration() || call.lease_time > kLongestLockLease) return std::nullopt;
  if (theme == Theme::kCompaction && call.method == "LeaseKeepAlive")
    return FaultChoice{kWithholdKeepAlives};
  if (!call.writes || call.keys.empty()) return std::nullopt;
  // A write with a lease takes a lock. The other writes may rely on one.
  if (theme == Theme::kExpiredLease && call.lease == 0)
    return FaultChoice{kStallRequest, pause_of_holder(call)};
  if (theme == Theme::kLateMessage && call.lease != 0)
    return FaultChoice{kStallReply, pause_of_holder(call)};
  return std::nullopt;
}

// Nearly every test sets up its keys with plain writes, which nothing can guard against arriving
// after their retry. Only a scenario file asks for that.
bool may_arrive_late(const Target& call) {
  const bool is_plain = call.method == "Put" || call.method == "DeleteRange";
  return !is_plain || call.lease_time > Duration();
}

FaultChoice outage_for(const Target& call, RandomStream& draws) {
  using enum CallFault::Kind;
  const std::array kinds{kSilence, may_arrive_late(call) ? kHoldRequest : kStallReply, kHoldReply,
                         kStallReply, kReset};
  const CallFault::Kind kind = kinds[draws.below(kinds.size())];
  if (kind == kReset) return {kind};
  return {kind, patience_up_to(kLongestAttempt, call).value_or(kTakeoverTime) + kReconnectTime};
}

std::optional<FaultChoice> fault_for(Theme theme, const Target& call, RandomStream& draws) {
  using enum CallFault::Kind;
  switch (theme) {
    case Theme::kLostReply:
      if (call.method == "Range" || call.method == "LeaseKeepAlive") return std::nullopt;
      return FaultChoice{kLoseReply};
    case Theme::kExpiredLease:
      return std::nullopt;
    case Theme::kCompaction:
      return FaultChoice{kCompact};
    case Theme::kLateMessage:
      if (!call.writes || !may_arrive_late(call)) return FaultChoice{kLoseRequest};
      return FaultChoice{draws.below(4) != 0 ? kLateRequest : kLoseRequest};
    case Theme::kOutage:
      return outage_for(call, draws);
  }
  VESPER_UNREACHABLE();
}

class SeededChooser {
 public:
  explicit SeededChooser(std::uint64_t seed) : seed_(seed) {}

  std::optional<FaultChoice> operator()(const Target& call) {
    if (calls_++ == 0) first_call_ = call.at;
    has_deleted_ = has_deleted_ || call.method == "DeleteRange";
    const Duration elapsed = call.at - first_call_;
    if (call.at < calm_until_ || calls_ < next_calls_[0] || spent_ >= kFaultAllowance + elapsed / 4)
      return std::nullopt;
    const std::optional<FaultChoice> choice = choose(call, elapsed < kThemeTime);
    if (!choice) return std::nullopt;
    // While one client waits, its rival must be able to work. Then it has as long to recover.
    if (choice->length) calm_until_ = call.at + *choice->length * 2;
    next_calls_ = {next_calls_[1], calls_ + kCallsForTwoFaults};
    spent_ = spent_ + choice->length.value_or(kReconnectTime);
    return choice;
  }

 private:
  std::optional<FaultChoice> choose(const Target& call, bool is_early) {
    if (is_early && begins_with_node_fault(seed_)) return std::nullopt;
    std::uint64_t group = 0;
    for (const char each : std::string(call.method) + call.prefix)
      group = mix64(group, static_cast<unsigned char>(each));
    RandomStream draws(Random(seed_), {Purpose::kScenario, group, call.nth});
    const Theme theme = theme_of(is_early ? seed_ : draws.next());
    const std::optional<FaultChoice> of_lease = lease_fault_for(theme, call);
    const std::optional<FaultChoice> choice = of_lease ? of_lease : fault_for(theme, call, draws);
    if (!choice || !fits(choice->kind, call.method)) return std::nullopt;
    if (!is_early) return draws.below(std::min(call.nth, kRarestHit)) == 0 ? choice : std::nullopt;

    // A new listing makes up for a missed put, but may leave a deleted key: one round aims at that.
    if (choice->kind == CallFault::Kind::kCompact && round_of(seed_) == 1)
      return has_deleted_ && !std::exchange(has_hidden_delete_, true) ? choice : std::nullopt;

    // The rounds share the first calls of each group, and round 0 has the very first that fits.
    // Later calls are hit ever more rarely: each retry shifts the counts, which hinders shrinking.
    std::optional<std::uint64_t>& first = of_lease ? first_of_lease_ : first_other_;
    if (!first) first = group + call.nth;
    const std::uint64_t turn = group + call.nth - *first;
    const bool is_hit = call.nth <= kThemeRounds || turn < kThemeRounds
                            ? turn % kThemeRounds == round_of(seed_)
                            : draws.below(call.nth) == 0;
    return is_hit ? choice : std::nullopt;
  }

  std::uint64_t seed_;
  std::uint64_t calls_ = 0;
  Instant first_call_;
  std::optional<std::uint64_t> first_of_lease_;
  std::optional<std::uint64_t> first_other_;
  bool has_deleted_ = false;
  bool has_hidden_delete_ = false;
  Instant calm_until_;
  std::array<std::uint64_t, 2> next_calls_{};  // the earliest for the next two faults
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
  Duration at = begins_with_node_fault(seed) ? ms(draws.between(20, 600)) : kThemeTime;
  for (; at < horizon; at = at + ms(draws.between(5000, 25'000)))
    add_node_fault(scenario, at, draws);
  return scenario;
}

FaultChooser draw_chooser(std::uint64_t seed) {
  return SeededChooser(seed);
}

}  // namespace vesper::sim
