#include "sim/serve/plan.h"

#include <algorithm>

#include "core/base/random.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kStrikesOfTestMax = 32;
// In any window of this many consecutive calls, at most two calls get a fault, because a correct
// program may limit its retries.
constexpr std::uint64_t kCallsForTwoFaults = 8;
constexpr std::size_t kRecoverySitesMax = 6;  // after one strike
// A search that covers the plan gives up a pair whose fault has not struck in so many attempts.
constexpr std::size_t kAttemptsUntilTried = 2;
constexpr std::uint64_t kRankOfLongMoves = 10;
constexpr Duration kTimeToRecover = Duration::seconds(5);
// The faults of one test may last this long in total, plus half of the test's duration in the
// rehearsal (the run without faults). A test's first strike is allowed whatever its length.
constexpr Duration kFaultAllowance = Duration::seconds(3);
constexpr Duration kUsualFaultTime = Duration::milliseconds(500);
constexpr Duration kUsualTimeOfCut = Duration::seconds(20);

Move::Harm harm_of_move(std::size_t move) {
  return all_moves()[move].harm;
}

// The ranks let each short move run once, and then each long move, before any move is repeated. A
// move with a higher Planner::Group::cost is repeated less often.
Planner::Group group_of_move(std::size_t move) {
  const Move::Harm harm = harm_of_move(move);
  if (harm == Move::Harm::kRare) return {move, 0, 4};
  return harm == Move::Harm::kLong ? Planner::Group{move, kRankOfLongMoves, 30}
                                   : Planner::Group{move, move / 2, kRankOfLongMoves + 1};
}

// Returns the planner's group for the fault `second`, which hits the program while it recovers from
// the fault `first`. The group runs earlier if:
// - `second` repeats the move of `first`, or is the move `failure`, which makes the call fail.
//   These two faults break recovery code most often.
// - `first` has Harm::kSession or Harm::kRare. Losing a watch, a lease or a token runs more
//   recovery code than one failed call does.
// If `second` repeats both the move and the RPC method of `first`, the group is a separate one, so
// that `second` does not queue behind the faults for other recovery calls.
Planner::Group group_of_recovery(const PlannedFault& first, const PlannedFault& second,
                                 std::size_t failure) {
  const Move::Harm harm = harm_of_move(first.move);
  const bool is_same = second.move == first.move;
  const bool repeats = is_same && second.fault.aim.method == first.fault.aim.method;
  const std::uint64_t wait = harm == Move::Harm::kSession || harm == Move::Harm::kRare ? 2 : 16;
  const std::uint64_t later = repeats                  ? 0
                              : is_same                ? 4
                              : second.move == failure ? 0
                                                       : 20 + second.move;
  const std::size_t moves = all_moves().size();
  const std::uint64_t rank = harm == Move::Harm::kRare ? 0 : first.move;
  return {(first.move + 1) * (moves + 1) + (repeats ? moves : second.move), rank + wait + later,
          harm == Move::Harm::kLong ? 30u : 8u, true};
}

// A correct program does not wait for the end of a lasting cut, but for a few timeouts.
Duration time_of(const CallFault& fault) {
  return is_lasting_cut(fault.kind, fault.length) ? kUsualTimeOfCut
                                                  : fault.length.value_or(kUsualFaultTime);
}

Duration time_of(const PlannedStrike& strike) {
  return time_of(strike.first.fault) + (strike.second ? time_of(strike.second->fault) : Duration());
}

// `run` has the other strikes in the same test.
bool has_room(const PlannedRun& run, const PlannedStrike& strike) {
  const bool needs_recovery = strike.second || harm_of_move(strike.first.move) > Move::Harm::kCall;
  std::size_t near = 0;
  for (const PlannedStrike& other : run) {
    const auto [early, late] =
        std::minmax(strike.first.place, other.first.place,
                    [](const CallPlace& a, const CallPlace& b) { return a.order < b.order; });
    if (late.order - early.order < kCallsForTwoFaults ||
        (needs_recovery && late.at - early.at < kTimeToRecover))
      ++near;
  }
  return run.size() < kStrikesOfTestMax && near < (needs_recovery ? 1u : 2u);
}

}  // namespace

// --- Planning ---

CallPlanner::CallPlanner(const RunFindings& rehearsal, const std::optional<PlanProgress>& earlier)
    : calls_(rehearsal.calls),
      planner_(earlier ? Planner::Limits{.attempts = kAttemptsUntilTried,
                                         .recovery_attempts = kAttemptsUntilTried,
                                         .tries_once = true,
                                         .first_place = earlier->pass}
                       : Planner::Limits()) {
  std::map<std::uint64_t, std::string> test_of_site;
  for (const Sighting& seen : rehearsal.sightings) {
    if (!seen.offers.empty()) test_of_site[seen.place.site] = seen.offers.front().fault.aim.test;
  }
  for (const CallPlace& call : calls_) {
    const auto name = test_of_site.find(call.site);
    if (name == test_of_site.end()) continue;
    const Planner::Part part = find_test(name->second).value_or(tests_.size());
    if (part == tests_.size()) {
      tests_.push_back({name->second, call.at});
      part_of_test_.emplace(name->second, part);
      planner_.name_part(part, name->second.empty() ? "the calls before the first test"
                                                    : "the test " + name->second);
    }
    tests_[part].last_call = call.at;
  }
  for (const Sighting& seen : rehearsal.sightings) {
    for (const auto& [move, fault] : seen.offers)
      offer(group_of_move(move), seen.place.site, {.first = {seen.place, move, fault}});
  }
  if (!earlier) return;
  progress_.pass = earlier->pass;
  const Renamed renamed = pairs_with_new_sites(*earlier);
  for (const PairProgress& each : earlier->pairs) restore(each, renamed);
}

std::optional<Planner::Part> CallPlanner::find_test(const std::string& name) const {
  const auto found = part_of_test_.find(name);
  return found == part_of_test_.end() ? std::nullopt : std::optional(found->second);
}

CallPlanner::Position CallPlanner::position_of(const PlannedFault& planned) {
  return {planned.fault.aim.test, planned.fault.aim.method, planned.place.nth_of_method,
          planned.move};
}

// A program that draws its keys at random has other sites in each run. Such a call is recognized by
// its position among its test's calls of the same method.
CallPlanner::Renamed CallPlanner::pairs_with_new_sites(const PlanProgress& saved) const {
  std::set<std::uint64_t> old_sites;
  for (const PairProgress& each : saved.pairs) old_sites.insert(each.site);
  Renamed renamed;
  for (std::size_t pair = 0; pair < progress_.pairs.size(); ++pair) {
    const PairProgress& each = progress_.pairs[pair];
    if (!old_sites.contains(each.site)) renamed.emplace(position_of(each.strike.first), pair);
  }
  return renamed;
}

void CallPlanner::restore(const PairProgress& earlier, const Renamed& renamed) {
  const PlannedFault& first = earlier.strike.first;
  const std::optional<Planner::Part> part = find_test(first.fault.aim.test);
  if (!part || first.move >= all_moves().size()) return;
  std::optional<std::size_t> pair =
      planner_.find(*part, group_of_move(first.move).id, first.place.site);
  if (const auto found = renamed.find(position_of(first)); !pair && found != renamed.end())
    pair = found->second;
  if (pair && earlier.strike.second) {
    offer(earlier.group, earlier.site, earlier.strike);
    pair = planner_.find(*part, earlier.group.id, earlier.site);
  }
  if (!pair) return;
  planner_.restore(*pair, earlier.attempts, earlier.is_tried);
  progress_.pairs[*pair].attempts = earlier.attempts;
  progress_.pairs[*pair].is_tried = earlier.is_tried;
}

void CallPlanner::offer(const Planner::Group& group, std::uint64_t site, PlannedStrike strike) {
  const auto label = [&] {
    const std::string first = describe(strike.first.fault);
    return strike.second ? describe(strike.second->fault) + " after " + first : first;
  };
  const Planner::Part part = find_test(strike.first.fault.aim.test).value();
  if (!planner_.offer(part, group, site, places_.size(), label)) return;
  if (planner_.find(part, group.id, site) == progress_.pairs.size())
    progress_.pairs.push_back({.group = group, .site = site, .strike = strike});
  places_.push_back(std::move(strike));
}

PlannedRun CallPlanner::pick_for(Planner::Part test) {
  PlannedRun run;
  Duration left = kFaultAllowance + (tests_[test].last_call - tests_[test].first_call) / 2;
  planner_.next(test, [&](const Planner::Pick& pick) {
    const PlannedStrike& strike = places_[pick.place];
    if (!run.empty() && (time_of(strike) > left || !has_room(run, strike))) return false;
    left = left - time_of(strike);
    run.emplace_back(strike).pair = pick.pair;
    return true;
  });
  return run;
}

PlannedRun CallPlanner::pick_run() {
  PlannedRun run;
  Duration fault_time;
  for (std::size_t left = tests_.size(); left > 0; --left) {
    if (!run.empty() && fault_time_of_run_ && fault_time >= *fault_time_of_run_) break;
    for (PlannedStrike& strike : pick_for(next_test_)) {
      fault_time = fault_time + time_of(strike);
      run.push_back(std::move(strike));
    }
    next_test_ = (next_test_ + 1) % tests_.size();
  }
  return run;
}

PlannedRun CallPlanner::next() {
  if (PlannedRun run = pick_run(); !run.empty()) return run;
  planner_.begin_again();
  return pick_run();
}

void CallPlanner::skip(std::uint64_t runs) {
  for (std::uint64_t skipped = 0; skipped < runs; ++skipped) {
    if (!pick_run().empty()) continue;
    planner_.begin_again();
    return skipped == 0 ? void() : skip(runs % skipped);
  }
}

void CallPlanner::learn(const PlannedRun& run, const RunFindings& findings, bool has_passed) {
  for (const std::size_t strike : findings.landed) {
    planner_.confirm(run.at(strike).pair);
    if (has_passed) progress_.pairs.at(run[strike].pair).is_tried = true;
  }
  for (const PlannedStrike& strike : run)
    progress_.pairs.at(strike.pair).attempts += has_passed ? 1 : 0;
  for (const Sighting& seen : findings.sightings) {
    const PlannedFault& first = run.at(seen.after_strike.value()).first;
    for (const auto& [move, fault] : seen.offers) {
      const PlannedFault second{seen.place, move, fault};
      offer(group_of_recovery(first, second, seen.failure_move), seen.place.site,
            {.first = first, .second = second});
    }
  }
}

// --- A run ---

PlannedChooser::PlannedChooser(const std::vector<CallPlace>& rehearsed, PlannedRun run,
                               AllowedFaults allowed)
    : run_(std::move(run)), allowed_(std::move(allowed)) {
  for (const CallPlace& each : rehearsed) rehearsed_[each.site].push_back(each.at);
}

bool PlannedChooser::is_aimed_at(const PlannedFault& planned, const CallPlace& place,
                                 const Target& call) const {
  if (planned.fault.aim.method != call.method || planned.fault.aim.test != call.test) return false;
  return rehearsed_.contains(place.site)
             ? place.site == planned.place.site && place.nth == planned.place.nth
             : call.nth_of_method >= planned.place.nth_of_method;
}

// A call is part of the recovery in three cases: the run without faults made the call much later or
// never; the call retries the one that failed; or it delivers the first events to a watcher that
// the recovery has created.
bool PlannedChooser::recovers_with(const CallPlace& place, const Target& call) {
  if (!recovery_ || recovery_->test != call.test) return false;
  const auto known = rehearsed_.find(place.site);
  const bool is_new = known == rehearsed_.end() || place.nth >= known->second.size() ||
                      known->second[place.nth] + recovery_->shift > place.at + kUsualFaultTime;
  const bool is_news = call.method == "WatchEvents";
  const bool recovers = is_news ? std::exchange(recovery_->has_new_watcher, false)
                                : is_new || place.site == recovery_->struck_site;
  if (recovers && call.method == "Watch") recovery_->has_new_watcher = true;
  return recovers && recovery_->sites.size() < kRecoverySitesMax &&
         recovery_->sites.insert(place.site).second;
}

std::optional<FaultChoice> PlannedChooser::operator()(const Target& call) {
  const CallPlace place = log_.add(call);
  const auto choice_of = [](const PlannedFault& planned) {
    return FaultChoice{planned.fault.kind, planned.fault.length, planned.fault.error,
                       planned.fault.whose};
  };
  for (std::size_t i = 0; i < run_.size(); ++i) {
    const PlannedFault& first = run_[i].first;
    if (begun_.contains(i) || !is_aimed_at(first, place, call)) continue;
    begun_.insert(i);
    if (!run_[i].second) hits_[i] = choice_of(first).at(call).aim;
    recovery_ = Recovery{i, call.test, place.site, place.at - first.place.at};
    return choice_of(first);
  }
  if (!recovers_with(place, call)) return std::nullopt;
  const std::size_t strike = recovery_->strike;
  const std::optional<PlannedFault>& second = run_[strike].second;
  if (!second) log_.mark_recovery(strike);
  if (!second || second->fault.aim.method != call.method) return std::nullopt;
  // The second fault normally hits only a call at the planned site, with two exceptions. If keys
  // differ from run to run, the same code gets a new site in each run. And the site of WatchEvents
  // depends on which events arrive.
  const bool may_be_renamed = !rehearsed_.contains(place.site) &&
                              !rehearsed_.contains(second->place.site) &&
                              second->fault.aim.key != call.prefix;
  if (place.site != second->place.site && !may_be_renamed && call.method != "WatchEvents")
    return std::nullopt;
  hits_[strike] = choice_of(*second).at(call).aim;
  recovery_.reset();
  return choice_of(*second);
}

RunFindings PlannedChooser::findings(Instant end, const std::vector<CallAim>& effective) {
  RunFindings found{.sightings = log_.recovery_sightings(end, allowed_)};
  for (const auto& [strike, aim] : hits_) {
    if (std::ranges::count(effective, aim) != 0) found.landed.push_back(strike);
  }
  return found;
}

FaultChooser random_chooser(std::uint64_t seed, AllowedFaults allowed) {
  return [allowed = std::move(allowed), draws = RandomStream(Random(seed), {Purpose::kScenario}),
          calm_until = Instant()](const Target& call) mutable -> std::optional<FaultChoice> {
    constexpr std::uint64_t kRarestHit = 20;
    if (call.at < calm_until || draws.below(std::min(call.nth, kRarestHit)) != 0)
      return std::nullopt;
    const Move& move = all_moves()[draws.below(all_moves().size())];
    const auto choice = allowed.choice(move, {call, !call.keys.empty(), kTimeToRecover, true});
    if (choice) calm_until = call.at + choice->length.value_or(kUsualFaultTime) * 4;
    return choice;
  };
}

}  // namespace vesper::sim
