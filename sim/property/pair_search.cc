#include "sim/property/pair_search.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/hash.h"

namespace vesper::property {

namespace {

using Visit = History::Visit;

// --- The moves (ways to disturb a call) ---

enum class Span : std::uint8_t {
  kShort,   // less than any lease
  kMedium,  // more than the shortest lease, and less than the timeout of a call
  kLong,    // more than any lease, timeout or sleep of the program
  kAny,     // a random choice among the three above
  kVeryLong,
};
enum class Fit : std::uint8_t { kAnyCall, kRequest, kWrite, kRead, kStream };

// One way to disturb a call: a fault of its client, a fault of the nodes at that moment, or both.
struct PairMove {
  ClientFault::Kind kind;
  Span span;
  Fit fit;
  std::uint64_t cost;  // the lower the cost, the more attempts the move gets; at least 1
  std::optional<Fault::Kind> of_nodes = {};
};

constexpr PairMove kPairMoves[] = {
    {ClientFault::kPauseBefore, Span::kLong, Fit::kAnyCall, 1},
    {ClientFault::kDelayRequest, Span::kAny, Fit::kWrite, 1},
    {ClientFault::kPauseBefore, Span::kShort, Fit::kAnyCall, 1},
    {ClientFault::kLoseAnswer, Span::kShort, Fit::kWrite, 2},
    {ClientFault::kCrashAfter, Span::kAny, Fit::kAnyCall, 2},
    {ClientFault::kPauseAfter, Span::kLong, Fit::kAnyCall, 2},
    {ClientFault::kLoseRequest, Span::kShort, Fit::kRequest, 3},
    {ClientFault::kPauseBefore, Span::kMedium, Fit::kAnyCall, 2, Fault::kCompact},
    {ClientFault::kCutOff, Span::kAny, Fit::kAnyCall, 3},
    {ClientFault::kCrashBefore, Span::kAny, Fit::kAnyCall, 4},
    {ClientFault::kSilence, Span::kLong, Fit::kStream, 3},
    {ClientFault::kPauseBefore, Span::kMedium, Fit::kAnyCall, 4},
    {ClientFault::kPauseBefore, Span::kShort, Fit::kStream, 4, Fault::kClockJump},
    {ClientFault::kPauseBefore, Span::kVeryLong, Fit::kWrite, 8},
    {ClientFault::kTimeout, Span::kShort, Fit::kRequest, 3},
    {ClientFault::kTimeoutAfter, Span::kShort, Fit::kWrite, 2},
    {ClientFault::kEndLease, Span::kShort, Fit::kRequest, 2},
    {ClientFault::kLagMember, Span::kMedium, Fit::kRead, 3},
    {ClientFault::kCutMember, Span::kLong, Fit::kRequest, 8},
    {ClientFault::kOutage, Span::kLong, Fit::kRequest, 8}};

bool fits(Fit fit, const Visit& visit) {
  const bool writes = visit.kind == Visit::Kind::kWrite;
  const bool reads = visit.kind == Visit::Kind::kRead;
  return fit == Fit::kAnyCall || (fit == Fit::kStream && visit.has_stream) ||
         (writes && (fit == Fit::kWrite || fit == Fit::kRequest)) ||
         (reads && (fit == Fit::kRead || fit == Fit::kRequest));
}

std::string words_of(const PairMove& move) {
  constexpr const char* kSpans[] = {"", "", "a long ", "", "a very long "};
  return fmt::format("{}{}{}{}", kSpans[static_cast<std::size_t>(move.span)], name_of(move.kind),
                     move.of_nodes ? " with " : "", move.of_nodes ? name_of(*move.of_nodes) : "");
}

std::size_t client_faults_in(const Plan<int>& plan) {
  std::size_t count = plan.background_faults.size();
  for (const Operation<int>& each : plan.operations)
    count += (each.fault ? 1 : 0) + each.more_faults.size();
  return count;
}

// --- One plan ---

// The survey has at most this many cases, and ends early once each part has enough values. Rivals
// from outside the victim's part get the numbers after those of the survey.
constexpr int kSurveyCasesMax = 64;
constexpr int kOperationsOfCalmCase = 6;
constexpr int kSurveyedValuesMax = kSurveyCasesMax * kOperationsOfCalmCase;
constexpr std::size_t kValuesOfPart = 24;
// Two parts may share what no case without faults shows, so some rivals come from anywhere.
constexpr std::uint64_t kOutsidersPercent = 10;

// A plan cannot contain a time above kTimeMax, so such a length becomes Fault::kLong. This happens
// if the program has a lease of half an hour or more.
Time in_plan(Time length) {
  return length > kTimeMax ? Fault::kLong : length;
}

// Builds the plan for one attempt. It takes the plan in which a call site was seen, injects a
// move's fault at that call, and adds competing operations (rivals). The victim is the operation
// that gets the fault.
class Arrangement {
 public:
  Arrangement(PlanShape seen_in, const Visit& visit, Time long_fault, const PlanLimits& limits,
              std::span<const int> values, RandomStream& draws)
      : shape_(std::move(seen_in)),
        visit_(visit),
        long_fault_(long_fault),
        limits_(limits),
        values_(values),
        draws_(draws) {}

  // Returns the new plan, or nullopt if the victim cannot be found because the user's generator has
  // rearranged the plan.
  std::optional<PlanShape> with(const PairMove& move) {
    const Time length = limits_.of_clients.at(move.kind).limit(length_of(move.span), long_fault_);
    for (const Operation<int>& each : operations())
      next_value_ = std::max(next_value_, each.what + 1);
    if (!strike({move.kind, visit_.call, in_plan(length), true})) return std::nullopt;
    // Drop the operations that start after the targeted call, because they cannot have led to it.
    std::erase_if(operations(), [&](const Operation<int>& each) { return each.at > visit_.at; });
    if (move.of_nodes) {
      const Time wanted = move.of_nodes == Fault::kCompact ? length + 2s : long_fault_;
      shape_.plan.faults.push_back(
          {*move.of_nodes, Fault::kLeader, visit_.at,
           in_plan(limits_.of_nodes.at(*move.of_nodes).limit(wanted, long_fault_))});
    }
    const bool is_instant =
        move.kind == ClientFault::kLoseAnswer || move.kind == ClientFault::kLoseRequest;
    add_rivals(is_instant ? 0ms : length);
    return std::move(shape_);
  }

 private:
  std::vector<Operation<int>>& operations() { return shape_.plan.operations; }
  bool percent(std::uint64_t chance) { return draws_.below(100) < chance; }
  Time up_to(Time most) {
    return Time(static_cast<Time::rep>(draws_.below(static_cast<std::uint64_t>(most.count()) + 1)));
  }

  Time length_of(Span span) {
    if (span == Span::kAny)
      span = percent(50) ? Span::kLong : percent(70) ? Span::kShort : Span::kMedium;
    if (span == Span::kShort) return 1s;
    if (span == Span::kMedium) return percent(50) ? 3s : 4500ms;
    return span == Span::kLong ? long_fault_ : 150s;
  }

  bool strike(const ClientFault& fault) {
    if (visit_.is_background) {
      shape_.plan.background_faults.push_back(
          {visit_.client, {fault.kind, fault.call, fault.length}});
      return true;
    }
    std::ranges::stable_sort(operations(), {}, &Operation<int>::at);
    int earlier = 0;
    for (Operation<int>& each : operations()) {
      if (each.client != visit_.client || earlier++ != visit_.operation) continue;
      each.fault ? each.more_faults.push_back(fault) : void(each.fault = fault);
      began_ = each.at;
      return each.at <= visit_.at;
    }
    return false;
  }

  // Chooses the client for a rival, preferably a client without a fault.
  int rival_client() {
    for (int tries = 0; tries < limits_.clients; ++tries) {
      const int client = next_client_++ % limits_.clients;
      if (std::ranges::none_of(operations(), [&](const Operation<int>& each) {
            return each.client == client && each.fault;
          }))
        return client;
    }
    return (visit_.client + 1) % limits_.clients;
  }

  // Adds a rival. Returns nullptr if the plan already has the most operations that are allowed, or
  // if `at` is above kTimeMax.
  Operation<int>* add(Time at, std::optional<int> client = {}) {
    if (operations().size() >= limits_.operations || at > kTimeMax) return nullptr;
    const int value = rival_value();
    return &operations().emplace_back(Operation<int>{client ? *client : rival_client(), at, value});
  }

  int rival_value() {
    if (shape_.values_seed == 0) {
      next_value_ += static_cast<int>(draws_.below(3));
      return next_value_++;
    }
    if (values_.empty() || percent(kOutsidersPercent))
      return static_cast<int>(draws_.between(kSurveyedValuesMax, kShapeListMax));
    return values_[draws_.below(values_.size())];
  }

  // Adds rivals at random times, because the timing that breaks the program is unknown. The most
  // promising rivals are added first, because the number of operations is limited.
  void add_rivals(Time length) {
    const Time end = visit_.at + length;
    next_client_ = static_cast<int>(draws_.below(static_cast<std::uint64_t>(limits_.clients)));
    // Late rivals start after the victim's leases have expired, and finish before the victim
    // resumes.
    const bool has_late = length > 5s && percent(75);
    for (auto left = has_late ? draws_.between(1, 2) : 0; left > 0; --left)
      add(end - 3s - up_to(1s));
    // Early rivals start right after the fault begins, together or one after another.
    const Time gap = percent(50) ? 0ms : 100ms;
    const auto early = has_late && percent(50) ? 0 : draws_.between(1, 3);
    for (std::uint64_t i = 0; i < early; ++i)
      add(visit_.at + (length == 0ms ? up_to(4ms) : 10ms) + gap * static_cast<Time::rep>(i));
    // One rival may start together with the victim.
    if (!visit_.is_background && percent(length == 0ms ? 40 : 10)) add(began_);
    if (length >= 1s && percent(35)) add_overlapping_rival(end);
    // The last rivals start after the fault, and see the state that it has left behind. One of them
    // may start late enough for the victim's leases to have expired.
    if (percent(70)) add(end + 100ms + up_to(1s));
    if (percent(40)) add(end + 1500ms, visit_.is_background ? 0 : visit_.client);
    if (percent(40)) add(end + long_fault_);
  }

  // Adds a rival that is in the middle of its own work when the victim resumes at `end`, and
  // another rival shortly afterwards.
  void add_overlapping_rival(Time end) {
    Operation<int>* const rival = add(end - 400ms);
    const int call = std::max(visit_.call + static_cast<int>(draws_.below(5)) - 2, 1);
    if (rival != nullptr && limits_.allows(ClientFault::kPauseBefore, call) &&
        client_faults_in(shape_.plan) < limits_.client_faults) {
      const Time length = limits_.of_clients.at(ClientFault::kPauseBefore).limit(1s, long_fault_);
      rival->fault = {ClientFault::kPauseBefore, call, in_plan(length), true};
    }
    add(end + 200ms);
  }

  PlanShape shape_;
  const Visit& visit_;
  const Time long_fault_;
  const PlanLimits& limits_;
  std::span<const int> values_;  // of the victim's part
  RandomStream& draws_;
  Time began_ = 0ms;  // when the victim's operation began
  int next_value_ = 0;
  int next_client_ = 0;
};

constexpr std::uint64_t kFirstCalmCases = 8;
constexpr std::uint64_t kStruckCasesPerCalmOne = 30;

}  // namespace

PairSearch::PairSearch(PlanLimits limits, std::uint64_t seed)
    : limits_(std::move(limits)),
      draws_(Random(seed), {Purpose::kScenario}),
      planner_({.places = 24, .attempts = 24, .recovery_attempts = 6}),
      values_seed_(static_cast<std::uint32_t>(mix64(seed, 0)) | 1) {}

bool PairSearch::needs_survey() const {
  const auto lacks_values = [](const Parts::Part& part) {
    return !part.values.empty() && part.values.size() < kValuesOfPart;
  };
  return surveyed_cases_ < kSurveyCasesMax &&
         (surveyed_values_ < int{kValuesOfPart} || std::ranges::any_of(parts_.all(), lacks_values));
}

// Runs new values one after another, to learn their keys.
PairSearch::Attempt PairSearch::survey_attempt() {
  ++surveyed_cases_;
  Attempt attempt{.seed = draws_.below(UINT64_MAX), .shape = {.values_seed = values_seed_}};
  const auto count =
      static_cast<int>(std::clamp<std::size_t>(limits_.operations / 2, 1, kOperationsOfCalmCase));
  for (int i = 0; i < count; ++i)
    attempt.shape.plan.operations.push_back({i % limits_.clients, 100ms * i, surveyed_values_++});
  return attempt;
}

void PairSearch::end_survey() {
  parts_.share_keyless(surveyed_values_);
  cases_.resize(std::max<std::size_t>(parts_.all().size(), 1));
  for (std::size_t part = 0; part < parts_.all().size(); ++part)
    planner_.name_part(part, "the part with " + parts_.all()[part].keys.text());
}

// A program that has only one part is not limited to the surveyed values.
std::span<const int> PairSearch::values_of(std::size_t part) const {
  if (parts_.all().size() < 2) return {};
  return parts_.all()[part].values;
}

// Makes a small plan without faults, to discover call sites. The gap between the operations varies
// from plan to plan, so that they run in sequence, all at once, or partly overlapping.
PairSearch::Attempt PairSearch::calm_attempt(std::size_t part) {
  constexpr Time kGaps[] = {500ms, 0ms, 500ms, 5ms, 20s, 100ms};
  const Time gap = kGaps[cases_[part].calm++ % std::size(kGaps)];
  Attempt attempt{.seed = draws_.below(UINT64_MAX), .part = part};
  const std::span<const int> values = values_of(part);
  if (!values.empty()) attempt.shape.values_seed = values_seed_;
  attempt.shape.keeps_cluster = limits_.of_clients.contains(ClientFault::kLagMember) ||
                                limits_.of_clients.contains(ClientFault::kCutMember);
  // At least half of the operations that a plan may have are left for rivals.
  const auto most = std::clamp<std::uint64_t>(limits_.operations / 2, 1, kOperationsOfCalmCase);
  const auto count = static_cast<int>(std::min(draws_.between(1, kOperationsOfCalmCase), most));
  for (int i = 0; i < count; ++i) {
    const int value = values.empty() ? i : values[draws_.below(values.size())];
    attempt.shape.plan.operations.push_back({i % limits_.clients, gap * i, value});
  }
  return attempt;
}

std::optional<PairSearch::Attempt> PairSearch::next() {
  if (limits_.of_clients.empty()) return std::nullopt;
  if (cases_.empty() && needs_survey()) return survey_attempt();
  if (cases_.empty()) end_survey();
  for (std::size_t left = cases_.size(); left > 0; --left) {
    if (auto attempt = next_in(turn_++ % cases_.size())) return attempt;
  }
  return std::nullopt;
}

std::optional<PairSearch::Attempt> PairSearch::next_in(std::size_t part) {
  CaseCounts& cases = cases_[part];
  if (cases.calm < kFirstCalmCases + cases.struck / kStruckCasesPerCalmOne)
    return calm_attempt(part);
  for (auto picks = planner_.next(part); !picks.empty(); picks = planner_.next(part)) {
    const Place& place = places_[picks.front().place];
    std::optional<PlanShape> shape = Arrangement(place.seen_in->shape, place.visit,
                                                 place.long_fault, limits_, values_of(part), draws_)
                                         .with(kPairMoves[place.move]);
    if (!shape) continue;
    ++cases.struck;
    return Attempt{.seed = place.seen_in->seed,
                   .shape = std::move(*shape),
                   .part = part,
                   .pair = picks.front().pair,
                   .victim = place.visit,
                   .fault = kPairMoves[place.move].kind};
  }
  return std::nullopt;
}

// Whether other code has used the victim's keys from the fault on. A victim without keys, which
// uses only leases or has crashed before its first request, meets any rival that makes a call. A
// plan with one operation has no rival.
bool PairSearch::has_met_rival(const History::Visit& victim, const History& history) const {
  Footprint own;
  Footprint rivals;
  bool has_rival = false;
  for (const History::Call& call : history.calls) {
    if (has_same_origin(call, victim)) {
      own.add(call);
    } else if (call.at >= victim.at) {
      rivals.add(call);
      has_rival = true;
    }
  }
  return limits_.operations < 2 || (own.is_empty() ? has_rival : own.overlaps(rivals));
}

void PairSearch::learn(const Attempt& attempt, const CaseReport& report) {
  if (!attempt.part) return parts_.survey(attempt.shape, report.history);
  const std::size_t part = *attempt.part;
  const std::size_t faults = client_faults_in(attempt.shape.plan);
  const bool can_have_rival = part >= parts_.all().size() || !parts_.all()[part].is_lone;
  if (attempt.pair && report.history.strikes.contains({attempt.victim.site, attempt.fault}) &&
      (!can_have_rival || has_met_rival(attempt.victim, report.history)))
    planner_.confirm(*attempt.pair);
  if (faults >= limits_.client_faults) return;
  // Choose one random visit of each site (reservoir sampling).
  std::vector<std::string> sites;
  std::map<std::string, std::pair<const Visit*, std::uint64_t>> chosen;
  for (const Visit& visit : report.history.visits) {
    if (visit.at > kTimeMax || (attempt.pair && calm_sites_.contains({part, visit.site}))) continue;
    if (parts_.is_foreign(visit, attempt.shape, part)) continue;
    auto& [kept, count] = chosen[visit.site];
    if (count == 0) sites.push_back(visit.site);
    // Sample only the first 12 visits. Later visits are mostly those of a background program that
    // idles at the end of the case, when no other operation runs.
    if (count < 12 && draws_.below(++count) == 0) kept = &visit;
  }
  const auto seen_in = std::make_shared<const Attempt>(attempt);
  for (const std::string& site : sites) {
    if (!attempt.pair) calm_sites_.emplace(part, site);
    offer(part, {seen_in, *chosen[site].first, report.history.long_fault}, faults);
  }
}

void PairSearch::offer(std::size_t part, const Place& seen, std::size_t earlier_faults) {
  const bool is_recovery = earlier_faults > 0;
  for (std::size_t move = 0; move < std::size(kPairMoves); ++move) {
    const PairMove& each = kPairMoves[move];
    const auto lengths = limits_.of_clients.find(each.kind);
    if (!fits(each.fit, seen.visit) || lengths == limits_.of_clients.end() ||
        (!seen.visit.is_background && !limits_.allows(each.kind, seen.visit.call)) ||
        (each.of_nodes && !limits_.of_nodes.contains(*each.of_nodes)) ||
        (each.span == Span::kVeryLong && lengths->second.longest <= seen.long_fault))
      continue;
    const sim::Planner::Group group{2 * move + (is_recovery ? 1 : 0), move, each.cost, is_recovery};
    const auto label = [&] { return words_of(each) + " at " + seen.visit.site; };
    if (planner_.offer(part, group, hash64(as_bytes(seen.visit.site)), places_.size(), label))
      places_.emplace_back(seen).move = move;
  }
}

}  // namespace vesper::property
