// Property tests get remarks on their calls. tests/sim/call_remarks_test.cc tests each kind.
#include <doctest/doctest.h>

#include "sim/property/summary.h"
#include "tests/property/cases.h"

namespace vesper::property::remarks_test {
namespace {

enum class Reaction : std::uint8_t { kWaits, kLists, kEnds };

Task<> follow_compacted(Client& client, Reaction reaction) {
  co_await client.sleep(2s);
  try {
    co_await client.watch("jobs/", 1, 5s);
  } catch (const Client::Compacted&) {
    if (reaction == Reaction::kEnds) co_return;
  }
  if (reaction == Reaction::kLists) co_await client.list("jobs/");
  co_await client.sleep(1h);
}

// This client's read does not repair the watch, which belongs to another client.
Task<> write_and_compact(Client& client) {
  co_await client.put("jobs/1", "a");
  co_await client.put("jobs/2", "b");
  co_await client.compact(client.revision());
  co_await client.sleep(3s);
  co_await client.list("jobs/");
}

CaseReport case_with(Reaction reaction) {
  return run_case([&](Simulation& simulation) {
    simulation.background("follower",
                          [&](Client& client) { return follow_compacted(client, reaction); });
    run_once(simulation, write_and_compact);
  });
}

TEST_CASE("a remark fails no case, and the summary counts it") {
  Summary summary;
  for (const Reaction reaction : {Reaction::kWaits, Reaction::kLists, Reaction::kEnds}) {
    const CaseReport report = case_with(reaction);
    CHECK(!report.has_failed());
    CHECK(report.remarks.size() == (reaction == Reaction::kWaits ? 1 : 0));
    summary.add(report);
  }

  CAPTURE(summary.details());
  CHECK(summary.details().starts_with(
      "remark: abandoned watch in 1 of 3 cases. In the first (follower): the watch of"));
}

}  // namespace
}  // namespace vesper::property::remarks_test
