// What is derived from the descriptions of faults: the traits of actions, the rows of the faults of
// calls, and the uses of marks.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "sim/faults/list.h"
#include "sim/scenario/random/nemesis.h"
#include "sim/service/faults/call_fault_rows.h"
#include "sim/service/faults/fault_model.h"
#include "sim/world/fault.h"

namespace vesper::sim::fault_rows_test {
namespace {

using Words = std::set<std::string_view>;

Words endings_of(std::string_view fault) {
  Words endings;
  for (const Action& each : all_actions()) {
    if (can_undo(each, *find_action(fault))) endings.insert(word_of(each).name);
  }
  return endings;
}

TEST_CASE("a fault is ended by the actions that its traits name, and by calm") {
  CHECK(endings_of("disk-stall") == Words{"calm", "disk-mend"});
  CHECK(endings_of("disk-error") == Words{"calm", "disk-mend", "restart"});
  CHECK(endings_of("cut") == Words{"calm", "heal", "mend"});
  CHECK(endings_of("slow") == Words{"calm"});
  CHECK(endings_of("restore") == Words{"calm"});
  CHECK(endings_of("put").empty());
  CHECK(endings_of("heal").empty());
  CHECK(can_undo(*find_action("resume"), *find_action("pause")));
  CHECK_FALSE(can_undo(*find_client_action("resume"), *find_action("pause")));
}

TEST_CASE("the hunt has a row for each fault that says that the nemesis may draw it") {
  const std::vector<std::string> kinds = nemesis_kinds();
  for (const Action& action : all_actions()) {
    if (traits_of(action).in_nemesis == InNemesis::kNever) continue;
    CAPTURE(word_of(action).name);
    CHECK(std::ranges::count(kinds, word_of(action).name) == 1);
  }
}

TEST_CASE("the default kinds of the nemesis keep their order, because a seed chooses by place") {
  const std::vector<std::string> released = {
      "crash",  "pause", "slow",       "stop",      "clock",      "partition", "cut",
      "clog",   "link",  "network",    "drop",      "duplicate",  "delay",     "hold",
      "replay", "disk",  "disk-stall", "disk-full", "disk-error", "transfer",  "rolling-restart"};
  std::vector<std::string> kinds = usual_nemesis_kinds();
  std::erase_if(kinds, [&](const auto& kind) { return std::ranges::count(released, kind) == 0; });
  CHECK(kinds == released);
}

TEST_CASE("each fault of a call has its own word, and fits some method") {
  CHECK(Words(kCallFaultWords.begin(), kCallFaultWords.end()).size() == kCallFaultKinds);
  CHECK(kCallFaultKinds > static_cast<std::size_t>(CallFault::Kind::kRestore));
  for (std::size_t i = 0; i < kCallFaultKinds; ++i) {
    const auto fits_it = [&](std::string_view method) {
      return fits(static_cast<CallFault::Kind>(i), method);
    };
    CHECK_MESSAGE(std::ranges::any_of(kCallMethods, fits_it), kCallFaultWords[i]);
  }
}

TEST_CASE("the usual length of a fault of a call is fixed, or follows the lease") {
  using enum CallFault::Kind;
  const Duration lease = Duration::seconds(5);
  CHECK(row_of(kLoseReply).usual_length.with(lease) == Duration());
  CHECK(row_of(kOutage).usual_length.with(lease) == Duration::seconds(12));
  CHECK(row_of(kWithholdKeepAlives).usual_length.with(lease) == lease);
  CHECK(row_of(kStallReply).usual_length.with(lease) == Duration::seconds(7));
}

TEST_CASE("a fault model may ask only for the faults that the search plans") {
  CHECK(check_call_model({.with = {"hold_reply"}}).has_value());
  CHECK_FALSE(check_call_model({.with = {"stall_reply"}}).has_value());
}

TEST_CASE("a fault's row gives its text and its mark, and the mark's row gives its reports") {
  const DiskFault stall{DiskFault::Kind::kStalled, NodeId(2)};
  CHECK(describe(stall) == "stall the disk of n2");
  CHECK(describe(LinkFault{LinkFault::Kind::kCut, NodeId(0), NodeId(1)}) == "cut n0 -> n1");
  const auto is_used_for = [&](unsigned use) {
    return std::ranges::count(Mark::all_with(use), row_of(stall.kind).mark->place(), &Mark::place);
  };
  CHECK(is_used_for(mark_use::kSummary) == 1);
  CHECK(is_used_for(mark_use::kFault) == 1);
  CHECK(is_used_for(mark_use::kRepair) == 0);
}

}  // namespace
}  // namespace vesper::sim::fault_rows_test
