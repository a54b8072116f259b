// The faults that `vesper-sim serve` plans reach the usual bugs within 20 seeds, and let a correct
// program finish.
#include <doctest/doctest.h>

#include "sim/serve/plan.h"

namespace vesper::sim::serve_plan_test {
namespace {

using enum CallFault::Kind;
using Calls = std::vector<Target>;
using Faults = std::map<std::size_t, FaultChoice>;  // by the place of the call

Target call(std::string_view method, std::string_view prefix, std::int64_t ttl = 0) {
  Target made;
  made.method = method;
  made.keys = {prefix};
  made.prefix = prefix;
  made.deletes = method == "DeleteRange";
  made.writes = method == "Put" || method == "Txn" || made.deletes;
  made.lease_time = Duration::seconds(ttl);
  return made;
}

Calls repeated(int times, const Calls& calls, Calls before = {}) {
  for (; times > 0; --times) before.insert(before.end(), calls.begin(), calls.end());
  return before;
}

Calls counted(Calls calls) {
  std::map<std::string, std::uint64_t> counts;
  Instant now;
  for (Target& each : calls) {
    each.at = now = now + Duration::milliseconds(50);
    each.nth = ++counts[each.test + std::string(each.method) + ' ' + each.prefix];
    each.nth_of_method = ++counts[each.test + std::string(each.method)];
  }
  return calls;
}

FaultPlan plan_of(const Calls& calls, Recipe::Harm worst = Recipe::Harm::kLong) {
  Rehearsal rehearsal;
  for (const Target& each : counted(calls)) rehearsal.add(each);
  return rehearsal.plan(counted(calls).back().at, worst);
}

Faults faults_of(const FaultPlan& plan, std::uint64_t seed, const Calls& calls) {
  PlannedChooser chooser(plan, seed);
  Faults faults;
  std::size_t place = 0;
  for (const Target& each : counted(calls)) {
    if (const auto choice = chooser(each)) faults[place] = *choice;
    ++place;
  }
  return faults;
}

// The places that the first seeds hit with each kind.
std::map<CallFault::Kind, std::set<std::size_t>> hits_of(const Calls& calls,
                                                         std::uint64_t seeds = 20,
                                                         Recipe::Harm worst = Recipe::Harm::kLong) {
  const FaultPlan plan = plan_of(calls, worst);
  std::map<CallFault::Kind, std::set<std::size_t>> hits;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const Faults faults = faults_of(plan, seed, calls);
    CHECK_MESSAGE(!faults.empty(), seed);
    for (const auto& [place, fault] : faults) hits[fault.kind].insert(place);
  }
  return hits;
}

Calls cache() {
  return repeated(10, {call("Put", "a/"), call("WatchEvents", "a/")},
                  {call("Range", "a/"), call("Watch", "a/")});
}

TEST_CASE("serve plan: the default seeds try each kind of fault on a watch") {
  const auto hits = hits_of(cache());
  for (const auto kind :
       {kLoseReply, kLoseRequest, kCompact, kLateWatch, kCutMember, kSilence, kOutage, kError})
    CHECK(hits.contains(kind));
}

TEST_CASE("serve plan: a rare call is hit after a long set-up") {
  const Calls calls = repeated(1, {call("Txn", "b")}, repeated(1000, {call("Put", "a/")}));
  CHECK(hits_of(calls, 1)[kLoseReply].contains(1000));
}

TEST_CASE("serve plan: a call is found although its key differs from run to run") {
  CHECK(faults_of(plan_of({call("Put", "xq")}), 1, {call("Put", "zw")}).size() == 1);
}

TEST_CASE("serve plan: a holder loses its lease of an hour at once, within its deadline") {
  Target write = call("Put", "data", 3600);
  write.timeout = Duration::milliseconds(899);
  const FaultPlan plan = plan_of({write});
  const FaultChoice fault = faults_of(plan, 2, {write}).at(0);
  CHECK(fault.kind == kEndLease);
  CHECK(fault.length == Duration::milliseconds(600));
  for (const PlannedRun& run : plan.runs)
    CHECK(run.faults.at(0).fault.length <= Duration::seconds(20));
}

TEST_CASE("serve plan: a transaction may arrive after its retry, a plain put does not") {
  CHECK(hits_of({call("Put", "a"), call("Txn", "b")}, 100)[kLateRequest] ==
        std::set<std::size_t>{1});
}

TEST_CASE("serve plan: the first compaction hides a delete") {
  Calls calls = cache();
  calls[9].deletes = true;
  CHECK(hits_of(calls, 2)[kCompact] == std::set<std::size_t>{9});
}

TEST_CASE("serve plan: the listing that recovers from a fault fails too, but only once") {
  Calls calls = cache();
  const FaultPlan plan = plan_of(calls);
  CHECK(faults_of(plan, 2, calls).size() == 1);
  calls.insert(calls.begin() + 8, 2, call("Range", "a/"));
  const Faults faults = faults_of(plan, 2, calls);
  CHECK(faults.size() == 2);
  CHECK(faults.contains(8));
}

TEST_CASE("serve plan: at most two of eight calls in a row meet a fault") {
  const Calls calls =
      repeated(4, {call("Put", "a"), call("Put", "b"), call("Txn", "c"), call("Txn", "d")});
  const FaultPlan plan = plan_of(calls);
  for (std::uint64_t seed = 1; seed <= plan.runs.size(); ++seed) {
    const Faults faults = faults_of(plan, seed, calls);
    for (const auto& each : faults)
      CHECK(std::distance(faults.find(each.first), faults.lower_bound(each.first + 8)) <= 2);
  }
}

TEST_CASE("serve plan: no long fault begins while a test waits for its result") {
  auto hits = hits_of(repeated(5, {call("Range", "done")}, cache()), 500);
  for (const auto kind : {kOutage, kCutMember, kSilence})
    CHECK(*hits.at(kind).rbegin() < cache().size() - 2);
}

TEST_CASE("serve plan: each named test has its own faults in one run") {
  Calls calls(4, call("Put", "a"));
  for (std::size_t i = 0; i < calls.size(); ++i) calls[i].test = std::to_string(i);
  CHECK(hits_of(calls, 1)[kLoseReply].size() == 4);
}

TEST_CASE("serve plan: without errors, calls only wait or lag") {
  Calls calls = cache();
  calls[0].is_serializable = true;
  std::set<CallFault::Kind> kinds;
  for (const auto& each : hits_of(calls, 100, Recipe::Harm::kNoError)) kinds.insert(each.first);
  CHECK(kinds == std::set{kStallRequest, kStallReply, kLateWatch, kLagMember});
}

}  // namespace
}  // namespace vesper::sim::serve_plan_test
