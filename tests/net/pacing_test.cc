// Which messages of a leader wait, and for how long.
#include "net/peers/pacing.h"

#include <doctest/doctest.h>

namespace vesper::net_test::pacing_test {

namespace {

using net::Pacing;
using namespace std::chrono_literals;
using Wait = net::LoopTime::duration;
using Waits = std::vector<Wait>;
constexpr Wait kAtOnce{0};
constexpr auto kSpare = Pacing::kWhileSpare;

// n0 leads five voters, which have acknowledged these indexes.
struct PacedLeader {
  explicit PacedLeader(const std::array<std::uint64_t, 5>& matches) {
    for (std::uint32_t id = 0; id < matches.size(); ++id) {
      progress.emplace_back(NodeId(id), Index(1), 64).on_accepted(Index(matches[id]), Index(0));
    }
  }
  // For n1 to n4. The default is an append that follows entry 100.
  Waits waits(const raft::MessageBody& body = raft::AppendRequest{{Term(1), Index(100)}}) {
    Waits all;
    for (std::uint32_t to = 1; to < progress.size(); ++to) {
      all.push_back(pacing.patience({NodeId(0), NodeId(to), Term(1), body},
                                    {configuration, progress, uncommitted, reads}, now));
    }
    return all;
  }
  // For n4, which commits need.
  Wait append(std::size_t entries) {
    raft::AppendRequest request{{Term(1), last}};
    request.entries.resize(entries);
    last = Index(last.value() + entries);
    return waits(request).back();
  }
  void acknowledge_after(Wait time) {
    now += time;
    for (raft::Progress& each : progress) {
      each.on_accepted(last, Index(0));
      pacing.watch(each, now);
    }
  }

  raft::Configuration configuration = raft::Configuration::of_founders(std::vector<Incarnation>(5));
  std::vector<raft::Progress> progress;
  std::uint64_t uncommitted = Pacing::kBusyEntries;
  std::size_t reads = 0;
  Index last{100};
  net::LoopTime now;
  Pacing pacing;
};

}  // namespace

TEST_SUITE_BEGIN("pacing");

TEST_CASE("the majority that is ahead gets entries at once, and the others later") {
  CHECK(PacedLeader({100, 100, 90, 100, 80}).waits() == Waits{kAtOnce, kSpare, kAtOnce, kSpare});
  CHECK(PacedLeader({100, 100, 100, 100, 100}).waits() == Waits{kSpare, kSpare, kAtOnce, kAtOnce});
}

TEST_CASE("a leader whose own disk lags needs one more follower") {
  CHECK(PacedLeader({50, 100, 100, 100, 100}).waits() == Waits{kSpare, kAtOnce, kAtOnce, kAtOnce});
}

TEST_CASE("a joint configuration needs both of its majorities") {
  PacedLeader leader({100, 100, 100, 100, 100});
  leader.configuration = leader.configuration.with_change({{}, {NodeId(3), NodeId(4)}}).value();
  CHECK(leader.waits() == Waits{kSpare, kAtOnce, kAtOnce, kAtOnce});
}

TEST_CASE("a follower whose clients wait for a commit is not spare") {
  PacedLeader leader({100, 100, 100, 100, 100});
  leader.progress[1].awaited = Index(101);
  CHECK(leader.waits() == Waits{kAtOnce, kSpare, kAtOnce, kAtOnce});
}

TEST_CASE("entries wait as long as their follower took to acknowledge, up to a limit") {
  PacedLeader leader({100, 100, 100, 100, 100});
  CHECK(leader.append(1) == kAtOnce);
  leader.acknowledge_after(300us);
  CHECK(leader.append(1) == 300us);
  leader.now += 100us;
  CHECK(leader.append(1) == 200us);
  leader.acknowledge_after(200us + 700us);
  CHECK(leader.append(1) == 700us);
  leader.acknowledge_after(10ms);
  CHECK(leader.append(1) == Pacing::kWhileGathering);
}

TEST_CASE("entries leave as soon as nearly all recent writers have written again") {
  PacedLeader leader({100, 100, 100, 100, 100});
  leader.uncommitted = 100;
  leader.append(100);
  leader.acknowledge_after(1ms);
  leader.uncommitted = 20;
  CHECK(leader.append(Pacing::kGatheredPercent - 1) == 1ms);
  CHECK(leader.append(1) == kAtOnce);
  leader.acknowledge_after(1ms);
  CHECK(leader.append(20) == 1ms);
  leader.acknowledge_after(Pacing::kBusyTime);
  CHECK(leader.append(20) == kAtOnce);  // the other 80 have stopped
}

TEST_CASE("rounds of heartbeats for many reads go at once only to the majority that is ahead") {
  constexpr auto kLater = Pacing::kBetweenRounds;
  PacedLeader leader({100, 100, 100, 100, 100});
  const auto round = [&](std::uint64_t number) {
    return leader.waits(raft::HeartbeatRequest{Index(100), Round(number)});
  };
  leader.reads = Pacing::kBusyReads - 1;
  CHECK(round(0) == Waits(4, kAtOnce));
  CHECK(round(1) == Waits(4, kAtOnce));
  leader.reads = Pacing::kBusyReads;
  CHECK(round(2) == Waits{kLater, kLater, kAtOnce, kAtOnce});
  leader.progress[1].acked_round = leader.progress[3].acked_round = Round(2);
  CHECK(round(3) == Waits{kAtOnce, kLater, kAtOnce, kLater});
  leader.progress[2].awaited = Index(100);
  CHECK(round(4) == Waits{kAtOnce, kAtOnce, kAtOnce, kLater});
  leader.reads = 1;
  CHECK(round(5) == Waits{kAtOnce, kLater, kAtOnce, kLater});
  leader.now += kLater;
  CHECK(round(6) == Waits(4, kAtOnce));
}

TEST_CASE("nothing waits once the load is light") {
  PacedLeader leader({100, 90, 100, 80, 80});
  CHECK(leader.waits().back() == kSpare);
  leader.uncommitted = Pacing::kBusyEntries - 1;
  CHECK(leader.waits().back() == kSpare);
  leader.now += Pacing::kBusyTime;
  CHECK(leader.waits() == Waits(4, kAtOnce));
}

TEST_SUITE_END();

}  // namespace vesper::net_test::pacing_test
