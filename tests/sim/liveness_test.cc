// Tests the liveness checks: the search for a connected quorum, the rate at which a quorum must
// serve requests, and the verdicts on runs whose faults never end.
#include "sim/check/liveness/liveness.h"

#include <doctest/doctest.h>

#include "sim/check/coverage/coverage.h"
#include "sim/world/links.h"
#include "tests/sim/three_nodes.h"

namespace vesper::sim::liveness_test {
namespace {

std::vector<NodeId> nodes(std::initializer_list<std::uint32_t> ids) {
  std::vector<NodeId> all;
  for (const std::uint32_t id : ids) all.emplace_back(id);
  return all;
}

TEST_CASE("a quorum's nodes reach each other, and a leader's only the leader") {
  const Group five{nodes({0, 1, 2, 3, 4}), {nodes({0, 1, 2, 3, 4})}};
  const Works star = [](NodeId a, NodeId b) { return a == b || a == NodeId(0) || b == NodeId(0); };
  CHECK_FALSE(has_quorum(five, star));
  CHECK(leads_quorum(five, star, NodeId(0)));
  CHECK_FALSE(leads_quorum(five, star, NodeId(1)));

  // Also connect n3 with n4, so that {n0, n3, n4} is the only quorum. A greedy search would miss
  // that quorum, because it would take n1 after n0.
  const Works with_pair = [&](NodeId a, NodeId b) {
    return star(a, b) || a.value() + b.value() == 7;
  };
  CHECK(has_quorum(five, with_pair));
  CHECK(has_quorum(five, with_pair, NodeId(4)));
  CHECK_FALSE(has_quorum(five, with_pair, NodeId(1)));
}

TEST_CASE("a quorum has a majority of each configuration") {
  const Group joint{nodes({0, 1, 2, 3, 4}), {nodes({0, 1, 2}), nodes({2, 3, 4})}};
  CHECK_FALSE(has_quorum(joint, [](NodeId a, NodeId b) { return std::max(a, b) < NodeId(3); }));
  CHECK(has_quorum(joint, [](NodeId a, NodeId b) { return std::max(a, b) < NodeId(4); }));
}

// Feeds a RateChecker with one client's requests to the leader n0. Each request took 50 ms before a
// fault, and the cluster has 20 s to recover.
class Served {
 public:
  explicit Served(node::Request kind = node::Put{"k", "1"}) : request_(std::move(kind)) {
    rate.set_terms(terms);
    serve(3, 50);
    rate.restart();
  }

  // Makes one request after another for `seconds`. The replies cycle through `answers`.
  void serve(std::int64_t seconds, std::int64_t latency_ms,
             const std::vector<node::Answer>& answers = {node::PutDone()}) {
    for (const Instant end = now + Duration::seconds(seconds); now < end; ++requests_) {
      rate.on_submitted(now, NodeId(0), RequestId(requests_), request_, {});
      now = now + Duration::milliseconds(latency_ms);
      rate.on_request_answered(now, NodeId(0), RequestId(requests_),
                               answers[requests_ % answers.size()]);
    }
  }
  std::string verdict() const {
    if (rate.violation()) return rate.violation()->invariant;
    if (rate.shortfall()) return rate.shortfall()->invariant;
    return rate.is_recovering(now, now) ? "recovering" : "serves";
  }

  WorldConfig config;
  RateChecker::Terms terms{.serving = 1, .leaders = 1, .deadline = Duration::seconds(20)};
  RateChecker rate{config};
  Instant now;

 private:
  const node::Request request_;
  std::uint64_t requests_ = 1;
};

TEST_CASE("after its deadline, a quorum gives a quarter of its earlier rate") {
  Served cluster;
  cluster.serve(60, 190);
  CHECK(cluster.verdict() == "serves");
  cluster.serve(15, 250);
  CHECK(cluster.verdict() == "recovering");
  SUBCASE("it stays slow") {
    cluster.serve(15, 250);
    CHECK(cluster.verdict() == "service-rate");
  }
  SUBCASE("it recovers") {
    cluster.serve(15, 50);
    CHECK(cluster.verdict() == "serves");
  }
  SUBCASE("another fault gives it time") {
    cluster.rate.restart();
    cluster.serve(15, 250);
    CHECK(cluster.verdict() == "recovering");
  }
}

TEST_CASE("a disk that merely has a size excuses no refusal") {
  Served cluster;
  cluster.config.disk.size = Size{1'000'000};
  cluster.serve(30, 10, {node::DiskFull()});
  CHECK(cluster.verdict() == "progress");
}

TEST_CASE("retransmission turns random losses into delay, but a dead link stays dead") {
  const Duration delay = Duration::milliseconds(10);
  const auto late_frames = [&](Parts lost, bool retransmits) {
    WorldConfig config;
    config.network = {.delay = {.min = delay}, .drop = lost};
    Links links(config);
    if (retransmits) links.retransmit_losses();
    int late = 0;
    for (int i = 0; i < 1000; ++i) {
      const Links::Arrivals frame = links.draw(Instant(), MachineId(0), MachineId(1));
      if (frame.copies == 1 && frame.after[0] >= delay * 3) ++late;
    }
    return late;
  };
  CHECK(late_frames({200'000}, false) == 0);
  CHECK(late_frames({200'000}, true) > 150);
  CHECK(late_frames({1'000'000}, true) == 0);
}

TEST_CASE("an attempt is no success, however quick") {
  Served cluster;
  cluster.serve(30, 10, {node::PutDone(), node::Rejected()});
  CHECK(cluster.verdict() == "service-rate");
}

TEST_CASE("both puts and gets must succeed, and a redirect must lead to a leader") {
  for (const node::Request& kind :
       {node::Request(node::Put{"k", "1"}), node::Request(node::Get{"k"})}) {
    for (const node::Answer& answer :
         {node::Answer(node::Overloaded()), node::Answer(node::Elsewhere{NodeId(1)})}) {
      Served cluster(kind);
      cluster.serve(30, 10, {answer});
      CHECK(cluster.verdict() == "progress");
    }
  }
}

TEST_CASE("a node outside of the healthy quorum owes nothing") {
  Served cluster;
  cluster.terms.serving = 2;
  cluster.rate.set_terms(cluster.terms);
  cluster.serve(60, 10, {node::Rejected()});
  CHECK(cluster.verdict() == "serves");
}

TEST_CASE("a node may stop for a disk error only if its disk gave one in this life") {
  const WorldConfig config = three_nodes();
  const TimelineChecker timelines(3);
  Liveness liveness(config, timelines, false);
  World world(config, liveness.observers(false));
  world.start();
  const auto stop = [&] {
    world.audience().tell<&WorldObserver::on_stopped>(Instant(), NodeId(0),
                                                      Error{ErrorCode::kIo, "sync"});
    liveness.observe(world, true);
  };
  world.audience().tell<&WorldObserver::on_disk_error>(Instant(), NodeId(0), DiskOperation::kSync);
  stop();
  CHECK(liveness.first_violation() == nullptr);

  world.crash(NodeId(0));
  world.restart(NodeId(0));
  stop();
  REQUIRE(liveness.first_violation() != nullptr);
  CHECK(liveness.first_violation()->invariant == "explained-stop");
}

TEST_CASE("a cluster works with damage to a minority, and may stop with damage to a majority") {
  const auto damaged = [](const std::string& who) {
    return run_text(kThreeNodes + step_at("3s", "do = 'crash'\nfor = '1s'\nnode = " + who) +
                    step_at("3.5s", "do = 'damage'\npart = 'first-record'\nnode = " + who));
  };
  const RunResult one = damaged("'n0'");
  CHECK((one.passed && one.stuck.empty() && one.counts.repairs == 1));
  CHECK(one.marks["fault budget left"] == 0);
  const RunResult two = damaged("['n0', 'n1']");
  CHECK((two.passed && !two.stuck.empty()));
  CHECK(two.marks["fault budget left"] == 1);
}

TEST_CASE("a lasting fault that prevents the bootstrap fails a run, with or without recovery") {
  const std::string text = "duration = '1s'\n" + step_at("0s", "do = 'crash'\nnode = 'n3'");
  CHECK(run_text(text).violation == "progress");
  CHECK(run_text(text + "[final]\nrecovery = true\n").violation == "progress");
}

TEST_CASE("a calm leaves the faults of the machines that it excepts") {
  const std::string faults = kThreeNodes +
                             step_at("2s", "do = 'partition'\ngroups = [['n0'], ['n1'], ['n2']]") +
                             step_at("2s", "do = 'crash'\nnode = 'n1'\nfor = '2s'");
  const auto after = [&](const std::string& except, const std::string& that) {
    return run_text(faults + step_at("3s", "do = 'calm'\nexcept = " + except) +
                    "[final]\nthat = '" + that + "'\n")
        .passed;
  };
  CHECK(after("'n1'", "running == 2 and n0.commit == n2.commit and leader exists"));
  CHECK(after("'n0'", "running == 3 and n0.commit < n1.commit"));
}

TEST_CASE("a step waits for a node in a transient state, and the report knows that pair") {
  const RunResult result =
      run_text(kThreeNodes + step_at("0s", "do = 'pause'\nnode = 'in[election]'\nas = 'it'") +
               "[final]\nthat = 'it.role == candidate'\n");
  CHECK_MESSAGE(result.passed, result.detail);
  Coverage coverage;
  coverage.add(result.marks, result.at - Instant());
  CHECK(coverage.report().find("any fault in[election]") == std::string::npos);
  CHECK(coverage.report().find("any fault in[handover]") != std::string::npos);
}

}  // namespace
}  // namespace vesper::sim::liveness_test
