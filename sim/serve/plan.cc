#include "sim/serve/plan.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/base/random.h"

namespace vesper::sim {

namespace {

using Harm = Recipe::Harm;

constexpr std::size_t kRehearsedCallsMax = 50'000;
constexpr std::size_t kTriedCallsOfSite = 8;
constexpr std::size_t kLeasesToldApart = 2;
constexpr std::size_t kFaultsOfRunMax = 32;
// A correct program may bound its retries: of so many calls in a row, at most two meet a fault.
constexpr std::size_t kCallsForTwoFaults = 8;
constexpr std::size_t kRecoveryFaultsMax = 2;
constexpr Duration kTimeToRecover = Duration::seconds(5);
// The faults of a run take this, and half the time of the rehearsal; or there is only one.
constexpr Duration kFaultAllowance = Duration::seconds(3);
constexpr Duration kUsualFaultTime = Duration::milliseconds(500);

}  // namespace

CallPlace CallPlaces::next(const Target& call) {
  std::uint64_t site = hash64(as_bytes(call.test + ' ' + std::string(call.method) + call.prefix));
  for (const bool form :
       {call.writes, call.deletes, call.is_serializable, call.lease != 0, call.revision != 0})
    site = mix64(site, form ? 1 : 0);
  // The holder of a lock and its rival differ only in their leases.
  if (call.method == "LeaseKeepAlive") {
    std::vector<kv::LeaseId>& known = leases_[call.test];
    const auto number =
        static_cast<std::size_t>(std::ranges::find(known, call.lease) - known.begin());
    if (number == known.size() && number < kLeasesToldApart) known.push_back(call.lease);
    site = mix64(site, number);
  }
  return {site, counts_[site]++, call.at - Instant()};
}

// --- Planning ---

void Rehearsal::add(const Target& call) {
  if (calls_.size() == kRehearsedCallsMax) return;
  places_.push_back(counter_.next(call));
  calls_.push_back({call, !call.keys.empty()});
  calls_.back().keys.clear();
}

void Rehearsal::look_ahead(Instant end) {
  const bool uses_several = std::ranges::any_of(
      calls_, [&](const SeenCall& each) { return each.member != calls_[0].member; });
  for (auto first = calls_.begin(), last = first; first != calls_.end(); first = last) {
    last = std::find_if(first, calls_.end(),
                        [&](const SeenCall& each) { return each.test != first->test; });
    const Instant over = last == calls_.end() ? end : last->at;
    bool has_later_put = false;
    for (auto each = last; each != first;) {
      SeenCall& call = *--each;
      call.time_left = over - call.at;
      call.is_early = (call.at - first->at) * 3 < call.time_left ||
                      (has_later_put && each - first < 2 * (last - each));
      call.has_other_member = uses_several;
      has_later_put |= call.writes && call.has_keys && !call.deletes;
    }
  }
}

// Streams and loops come before set-up. At a site the second call is first, when the program is
// under way. Then come the last, which no later one makes up for, and the first.
std::vector<Rehearsal::Site> Rehearsal::sites() const {
  std::map<std::uint64_t, Site> by_id;
  for (std::size_t i = 0; i < calls_.size(); ++i) by_id[places_[i].site].push_back(i);
  std::vector<Site> all;
  for (auto& [id, site] : by_id) {
    // A long loop may be shorter in the next run.
    const std::size_t count = site.size() > 20 ? site.size() * 3 / 4 : site.size();
    site.resize(count);
    std::ranges::sort(site, {}, [&](std::size_t call) -> std::uint64_t {
      const std::uint64_t nth = places_[call].nth;
      return nth == 1 ? 0 : nth == count - 1 ? 1 : nth == 0 ? 2 : mix64(nth, 0) | 4;
    });
    site.resize(std::min(count, kTriedCallsOfSite));
    all.push_back(std::move(site));
  }
  std::ranges::stable_sort(all, std::greater(), [&](const Site& site) {
    const SeenCall& call = calls_[site[0]];
    return std::tuple(call.is_steady(), call.has_keys, call.is_watch() == call.deletes,
                      site.size() > 1);
  });
  return all;
}

bool Rehearsal::has_room(const std::vector<std::size_t>& taken, std::size_t call, Harm harm) const {
  const auto near = std::ranges::count_if(taken, [&](std::size_t other) {
    const auto [early, late] = std::minmax(call, other);
    return calls_[early].test == calls_[late].test &&
           (late - early < kCallsForTwoFaults ||
            (harm > Harm::kCall && calls_[late].at - calls_[early].at < kTimeToRecover));
  });
  return taken.size() < kFaultsOfRunMax && near < (harm > Harm::kCall ? 1 : 2);
}

// Each round takes one more call of every site. Ranks let other recipes go before a repetition.
void Rehearsal::add_runs(std::size_t recipe, const std::vector<Site>& all, FaultPlan& plan) const {
  const auto [harm, fault_for] = all_recipes()[recipe];
  std::vector<std::vector<std::pair<std::size_t, FaultChoice>>> rounds(kTriedCallsOfSite);
  for (const Site& site : all) {
    auto round = rounds.begin();
    for (const std::size_t call : site) {
      const std::optional<FaultChoice> choice = fault_for(calls_[call]);
      if (choice && fits(choice->kind, calls_[call].method)) round++->emplace_back(call, *choice);
    }
  }
  // So the first 20 seeds have nearly all recipes, the likeliest twice, and each long one once.
  const std::uint64_t repetition = harm == Harm::kLong ? 30 : 11;
  std::uint64_t runs = 0;
  for (const auto& round : rounds) {
    std::vector<std::size_t> taken;
    Duration left;
    for (const auto& [place, choice] : round) {
      const Duration cost = choice.length.value_or(kUsualFaultTime);
      if (taken.empty() || cost > left || !has_room(taken, place, harm)) {
        plan.runs.push_back({.hits_recovery = harm == Harm::kSession && runs % 2 == 0,
                             .rank = recipe + repetition * runs});
        ++runs;
        taken.clear();
        left = kFaultAllowance + (calls_.back().at - calls_.front().at) / 2;
      }
      taken.push_back(place);
      left = left - cost;
      const SeenCall& call = calls_[place];
      plan.runs.back().faults.push_back({places_[place], call.nth_of_method, choice.at(call)});
    }
  }
}

FaultPlan Rehearsal::plan(Instant end, Harm worst) {
  look_ahead(end);
  const std::vector<Site> all = sites();
  FaultPlan made{.calls = places_};
  for (std::size_t recipe = 0; recipe < all_recipes().size(); ++recipe) {
    if (all_recipes()[recipe].harm <= worst) add_runs(recipe, all, made);
  }
  std::ranges::stable_sort(made.runs, {}, &PlannedRun::rank);
  return made;
}

// --- A run ---

PlannedChooser::PlannedChooser(const FaultPlan& plan, std::uint64_t seed)
    : run_(plan.runs[plan.run_of(seed)]), hits_(run_.faults.size()) {
  for (const CallPlace& each : plan.calls) rehearsed_[each.site].push_back(each.at);
}

std::optional<FaultChoice> PlannedChooser::operator()(const Target& call) {
  const CallPlace place = counter_.next(call);
  for (std::size_t i = 0; i < hits_.size(); ++i) {
    const auto& [wanted, nth_of_method, fault] = run_.faults[i];
    if (!hits_[i].method.empty() || fault.aim.method != call.method || fault.aim.test != call.test)
      continue;
    if (rehearsed_.contains(place.site) ? place.site != wanted.site || place.nth != wanted.nth
                                        : call.nth_of_method < nth_of_method)
      continue;
    const FaultChoice choice{fault.kind, fault.length, fault.error};
    hits_[i] = choice.at(call).aim;
    disturbed_test_ = call.test;
    shift_ = place.at - wanted.at;
    recovery_sites_.clear();
    return choice;
  }
  // Libraries resume their streams by themselves.
  const bool is_hit = run_.hits_recovery && disturbed_test_ == call.test &&
                      !call.method.starts_with("Watch") && call.method != "LeaseKeepAlive" &&
                      recovery_sites_.size() < kRecoveryFaultsMax && is_recovery(place) &&
                      recovery_sites_.insert(place.site).second;
  return is_hit ? std::optional(failure_of(call)) : std::nullopt;
}

// Without the fault, this call did not come, or only much later.
bool PlannedChooser::is_recovery(const CallPlace& place) const {
  const auto known = rehearsed_.find(place.site);
  return known == rehearsed_.end() || place.nth >= known->second.size() ||
         known->second[place.nth] + shift_ > place.at + kUsualFaultTime;
}

FaultChooser random_chooser(std::uint64_t seed, Harm worst) {
  return [worst, draws = RandomStream(Random(seed), {Purpose::kScenario}),
          calm_until = Instant()](const Target& call) mutable -> std::optional<FaultChoice> {
    constexpr std::uint64_t kRarestHit = 20;
    if (call.at < calm_until || draws.below(std::min(call.nth, kRarestHit)) != 0)
      return std::nullopt;
    const Recipe& recipe = all_recipes()[draws.below(all_recipes().size())];
    const auto choice = recipe.fault_for({call, !call.keys.empty(), kTimeToRecover, true});
    if (recipe.harm > worst || !choice || !fits(choice->kind, call.method)) return std::nullopt;
    calm_until = call.at + choice->length.value_or(kUsualFaultTime) * 4;
    return choice;
  };
}

}  // namespace vesper::sim
