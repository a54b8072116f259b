// The faults that `vesper-sim serve` draws reach the usual bugs within 20 seeds, and let a correct
// program finish.
#include <doctest/doctest.h>

#include <map>
#include <set>
#include <vector>

#include "sim/serve/plan.h"

namespace vesper::sim {
namespace {

Target planned_call(std::string_view method, std::string_view prefix, std::int64_t ttl = 0) {
  Target call;
  call.method = method;
  call.keys = {prefix};
  call.prefix = prefix;
  call.writes = method == "Put" || method == "Txn" || method == "DeleteRange";
  call.lease_time = Duration::seconds(ttl);
  return call;
}

// By the place of the call.
std::map<std::size_t, FaultChoice> planned_faults(std::uint64_t seed, std::vector<Target> calls,
                                                  Duration gap = Duration::milliseconds(5)) {
  const FaultChooser chooser = draw_chooser(seed);
  std::map<std::string, std::uint64_t> counts;
  std::map<std::size_t, FaultChoice> faults;
  Instant now;
  for (std::size_t place = 0; place < calls.size(); ++place) {
    Target& call = calls[place];
    call.at = now = now + gap;
    call.nth = ++counts[std::string(call.method) + call.prefix];
    if (const auto choice = chooser(call)) faults[place] = *choice;
  }
  return faults;
}

TEST_CASE("serve plan: the first seeds hit the first call that fits") {
  using enum CallFault::Kind;
  CHECK(planned_faults(1, {planned_call("Put", "a")}).at(0).kind == kLoseReply);
  CHECK(planned_faults(3, {planned_call("Watch", "a")}).at(0).kind == kCompact);
  CHECK(planned_faults(3, {planned_call("LeaseKeepAlive", "", 5)}).at(0).kind ==
        kWithholdKeepAlives);

  std::vector calls(30, planned_call("Put", "a"));
  calls.push_back(planned_call("Put", "a", 60));
  const FaultChoice pause = planned_faults(2, calls).at(30);
  CHECK(pause.kind == kStallRequest);
  CHECK((pause.length > Duration::seconds(60)));
  calls.back().lease = 1;
  CHECK(planned_faults(4, {calls.back()}).at(0).kind == kStallReply);
}

TEST_CASE("serve plan: the first four writes to a prefix lose a reply, also after a long set-up") {
  std::vector calls(1000, planned_call("Put", "stock/"));
  calls.resize(1004, planned_call("Put", "orders/"));
  std::set<std::size_t> hit;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    for (const auto& [place, fault] : planned_faults(seed, calls)) {
      if (place >= 1000 && fault.kind == CallFault::Kind::kLoseReply) hit.insert(place);
    }
  }
  CHECK(hit.size() == 4);
}

TEST_CASE("serve plan: a holder's write waits beyond its lease, if possible within its deadline") {
  Target call = planned_call("Put", "a", 5);
  call.timeout = Duration::milliseconds(998);
  CHECK((planned_faults(2, {call}).at(0).length == Duration::seconds(7)));
  call.timeout = Duration::seconds(6);
  CHECK((planned_faults(2, {call}).at(0).length == Duration::milliseconds(5800)));
}

TEST_CASE("serve plan: a transaction may arrive after its retry, a plain put does not") {
  using enum CallFault::Kind;
  std::set<std::string_view> late;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    for (const std::string_view method : {"Put", "Txn"}) {
      const std::vector calls(10, planned_call(method, "a"));
      for (const auto& [place, fault] : planned_faults(seed, calls)) {
        if (fault.kind == kLateRequest || fault.kind == kHoldRequest) late.insert(method);
      }
    }
  }
  CHECK((late == std::set<std::string_view>{"Txn"}));
}

TEST_CASE("serve plan: one seed compacts only the first delete") {
  std::vector calls(100, planned_call("WatchEvents", "a/"));
  calls[70] = planned_call("DeleteRange", "a/");
  const auto faults = planned_faults(8, calls);
  CHECK(faults.size() == 1);
  CHECK(faults.at(71).kind == CallFault::Kind::kCompact);
}

TEST_CASE("serve plan: at most two of eight calls in a row meet a fault") {
  std::vector calls(100, planned_call("Put", "a"));
  for (std::size_t place = 0; place < calls.size(); ++place) calls[place].prefix.append(place, 'a');
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    std::vector<std::size_t> hit;
    for (const auto& [place, fault] : planned_faults(seed, calls)) hit.push_back(place);
    for (std::size_t each = 2; each < hit.size(); ++each) CHECK(hit[each] - hit[each - 2] >= 8);
  }
}

TEST_CASE("serve plan: a long run keeps meeting faults, but none outlasts a lease of an hour") {
  using enum CallFault::Kind;
  const std::set brief{kLoseRequest, kLoseReply, kReset, kLateRequest};
  std::vector calls(1000, planned_call("Put", "events/", 3600));
  calls.resize(2000, planned_call("LeaseKeepAlive", "", 3600));
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto faults = planned_faults(seed, calls, Duration::milliseconds(150));
    CHECK((faults.upper_bound(1500) != faults.end()));
    for (const auto& each : faults) {
      const FaultChoice& fault = each.second;
      CHECK((fault.length ? *fault.length < Duration::seconds(6) : brief.contains(fault.kind)));
    }
  }
}

TEST_CASE("serve plan: a short run has faults of nodes or of calls, not both") {
  const std::vector calls(50, planned_call("Put", "a"));
  int with_nodes = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    if (draw_scenario(seed, Duration::seconds(10)).steps.empty()) continue;
    ++with_nodes;
    CHECK(planned_faults(seed, calls).empty());
  }
  CHECK(with_nodes == 2);
}

}  // namespace
}  // namespace vesper::sim
