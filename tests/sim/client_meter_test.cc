// The latency and the outages of a run, and the invariants that a run skips.
#include "sim/run/client_meter.h"

#include <doctest/doctest.h>

#include "core/base/random.h"
#include "sim/check/violation.h"

namespace vesper::sim::client_meter_test {
namespace {

Instant at(std::int64_t milliseconds) {
  return Instant() + Duration::milliseconds(milliseconds);
}

struct Metered {
  OperationId ask(std::int64_t time, OperationKind kind = OperationKind::kGet) {
    last = last.next();
    meter.on_invoke(at(time), {.id = last, .kind = kind});
    return last;
  }
  void succeed(OperationId id, std::int64_t time) {
    meter.on_answer(at(time), id, node::PutDone());
  }
  std::int64_t value(Measure measure, std::int64_t time) const {
    return meter.value(measure, at(time)).nanoseconds() / 1'000'000;
  }

  ClientMeter meter;
  OperationId last;
};

TEST_CASE("a condition's latency covers the last second of successes, and finally the whole run") {
  Metered run;
  run.succeed(run.ask(0), 900);
  run.succeed(run.ask(5000), 5010);
  run.succeed(run.ask(5100), 5130);
  CHECK(run.value(Measure::kLatencyMax, 9000) == 30);
  CHECK(run.value(Measure::kLatencyP50, 9000) == 10);
  run.meter.stop(at(9000));
  run.succeed(run.ask(9000), 19'000);
  CHECK(run.value(Measure::kLatencyMax, 19'000) == 900);
  CHECK(run.value(Measure::kLatencyP50, 19'000) == 30);
}

TEST_CASE("a failure has the time since its group's failures began, up to the timeout") {
  Metered run;
  run.meter.on_world({.clients = {ClientsSpec()}});
  run.succeed(run.ask(5000), 5010);
  run.meter.on_answer(at(5101), run.ask(5100), node::Rejected());
  CHECK(run.value(Measure::kLatencyP50, 5200) == 1);
  run.meter.on_answer(at(5401), run.ask(5400), node::Rejected());
  CHECK(run.value(Measure::kLatencyMax, 5500) == 301);
  run.meter.on_give_up(at(8000), run.ask(6000));
  CHECK(run.value(Measure::kLatencyP50, 8000) == 2000);
  run.succeed(run.ask(9000), 9010);
  run.meter.on_answer(at(9101), run.ask(9100), node::Rejected());
  CHECK(run.value(Measure::kLatencyMax, 9200) == 10);
  run.ask(10'000);
  run.ask(12'900);
  run.meter.stop(at(13'000));
  const ClientFigures figures = run.meter.figures().value_or(ClientFigures());
  CHECK(std::tuple(figures.successes, figures.failures, figures.measured) == std::tuple(2, 4, 7));
  CHECK(figures.max == Duration::seconds(3));
}

TEST_CASE("an operation counts once more for each turn that its client has skipped") {
  Metered run;
  run.meter.on_world({.clients = {ClientsSpec()}});
  run.succeed(run.ask(5000), 5010);
  run.succeed(run.ask(5100), 5110);
  const OperationId slow = run.ask(5200);
  // Half of the turns would have been reads.
  for (const int time : {5250, 5300, 5350, 5400}) run.meter.on_skipped_turn(at(time), ClientId(0));
  run.succeed(slow, 5500);
  run.meter.stop(at(6000));
  const ClientFigures figures = run.meter.figures().value_or(ClientFigures());
  CHECK(figures.successes == 3);
  CHECK(figures.p50 == Duration::milliseconds(300));
}

TEST_CASE("quick reads do not hide slow writes") {
  Metered run;
  run.succeed(run.ask(0, OperationKind::kPut), 300);
  for (const int time : {400, 500, 600}) run.succeed(run.ask(time), time + 1);
  CHECK(run.value(Measure::kLatencyP50, 700) == 300);
  run.meter.stop(at(700));
  CHECK(run.value(Measure::kLatencyP50, 700) == 300);
}

TEST_CASE("only the refusals of a cluster that starts in the usual time are left out") {
  for (const auto& [time, failures] : {std::pair(100, 0), {5000, 1}}) {
    Metered run;
    run.meter.on_world({});
    run.meter.on_answer(at(time + 1), run.ask(time), node::Rejected());
    run.succeed(run.ask(6000), 6010);
    run.meter.stop(at(7000));
    CHECK(run.meter.figures().value_or(ClientFigures()).failures == failures);
  }
}

TEST_CASE("a running percentile equals that of the sorted window") {
  RandomStream draws(Random(1), {});
  for (const std::size_t percent : {50UZ, 99UZ, 100UZ}) {
    RunningPercentile running(percent);
    std::vector<Duration> window;
    for (int change = 0; change < 2000; ++change) {
      if (window.size() < 2 || draws.below(5) < 3) {
        running.add(
            window.emplace_back(Duration::nanoseconds(static_cast<std::int64_t>(draws.below(30)))));
      } else {
        const auto gone = window.begin() + static_cast<std::ptrdiff_t>(draws.below(window.size()));
        running.remove(*gone);
        window.erase(gone);
      }
      std::ranges::sort(window);
      REQUIRE(running.value() == window[nearest_rank(window.size(), percent) - 1]);
    }
  }
}

TEST_CASE("an outage leaves out the start of the run, and the times in which nobody asks") {
  Metered run;
  WorldConfig config;
  config.node.raft.election_timeout_max = Duration::seconds(1);
  run.meter.on_world(config);
  const OperationId first = run.ask(0);
  CHECK(run.value(Measure::kOutage, 2000) == 0);
  run.succeed(first, 2000);
  CHECK(run.value(Measure::kOutage, 7000) == 0);
  run.meter.on_give_up(at(7400), run.ask(7000));
  CHECK(run.value(Measure::kOutage, 7450) == 400);
  run.succeed(run.ask(7500), 7600);
  CHECK(run.value(Measure::kOutage, 7600) == 0);
  run.ask(8000);
  run.meter.stop(at(8300));
  CHECK(run.value(Measure::kOutage, 8300) == 600);
  REQUIRE(run.meter.outages().size() == 2);
  CHECK(run.meter.outages()[0].from == at(7000));
  CHECK_FALSE(run.meter.outages()[1].has_ended);
}

TEST_CASE("a late first success ends an outage, and so does a pause of the clients") {
  Metered run;
  run.succeed(run.ask(0), 8000);
  run.meter.on_give_up(at(9500), run.ask(9000));
  run.succeed(run.ask(30'000), 30'010);
  run.meter.stop(at(31'000));
  REQUIRE(run.meter.outages().size() == 2);
  CHECK(run.meter.outages()[0].length() == Duration::seconds(8));
  CHECK(run.meter.outages()[1].length() == Duration::milliseconds(500));
}

TEST_CASE("a skipped invariant hides no other invariant of its checker") {
  const std::vector<std::string> names{"commit-durable"};
  const auto first_reported = [] {
    Violations violations;
    violations.report("commit-durable", "");
    violations.report("log-matching", "");
    return violations.first().value_or(Violation()).invariant;
  };
  {
    const SkippedInvariants skipped(names);
    CHECK(first_reported() == "log-matching");
  }
  CHECK(first_reported() == "commit-durable");
}

}  // namespace
}  // namespace vesper::sim::client_meter_test
