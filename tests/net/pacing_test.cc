// Which messages of a leader wait, and for how long.
#include "net/peers/pacing.h"

#include <doctest/doctest.h>

namespace vesper::net_test::pacing_test {

namespace {

using net::Pacing;
using Waits = std::vector<std::chrono::milliseconds>;
constexpr std::chrono::milliseconds kAtOnce{0};
constexpr auto kSpare = Pacing::kWhileSpare;
constexpr auto kSyncing = Pacing::kWhileSyncing;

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

  raft::Configuration configuration = raft::Configuration::of_founders(std::vector<Incarnation>(5));
  std::vector<raft::Progress> progress;
  std::uint64_t uncommitted = Pacing::kBusyEntries;
  std::size_t reads = 0;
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

TEST_CASE("entries wait for a follower's sync, but not beyond its acknowledgement") {
  PacedLeader leader({100, 90, 100, 80, 80});
  CHECK(leader.waits() == Waits{kSyncing, kAtOnce, kSpare, kSpare});
  CHECK(!leader.pacing.has_synced(leader.progress[1]));
  for (raft::Progress& each : leader.progress) each.on_accepted(Index(100), Index(0));
  CHECK(leader.pacing.has_synced(leader.progress[1]));
  CHECK(!leader.pacing.has_synced(leader.progress[1]));
  CHECK(!leader.pacing.has_synced(leader.progress[3]));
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
