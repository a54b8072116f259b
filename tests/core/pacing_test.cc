// Which messages of a leader wait, and for how long.
#include "core/node/log/pacing.h"

#include <doctest/doctest.h>

#include "core/node/log/outbox.h"

namespace vesper::node::pacing_test {

namespace {

constexpr Duration us(std::int64_t count) {
  return Duration::microseconds(count);
}
using Waits = std::vector<Duration>;
constexpr Duration kAtOnce;
constexpr auto kSpare = Pacing::kWhileSpare.real;

// n0 leads a cluster of five voters. `matches` gives the match index of each, from n0 to n4.
struct PacedLeader {
  explicit PacedLeader(const std::array<std::uint64_t, 5>& matches) {
    for (std::uint32_t id = 0; id < matches.size(); ++id) {
      progress.emplace_back(NodeId(id), Index(1), 64)
          .on_accepted(Instant(), Index(matches[id]), Index(0));
    }
  }
  // Returns how long the leader delays `body` to each of n1 to n4. The default message is an append
  // that follows entry 100.
  Waits waits(const raft::MessageBody& body = raft::AppendRequest{{Term(1), Index(100)}}) {
    Waits all;
    for (std::uint32_t to = 1; to < progress.size(); ++to) {
      all.push_back(pacing.delay({NodeId(0), NodeId(to), Term(1), body},
                                 {configuration, progress, uncommitted, reads}, now));
    }
    return all;
  }
  // Appends `entries` entries, and returns their delay to n4. If all voters have the same match
  // index, n4 is one of the followers that the leader relies on for commits.
  Duration append(std::size_t entries) {
    raft::AppendRequest request{{Term(1), last}};
    request.entries.resize(entries);
    last = Index(last.value() + entries);
    return waits(request).back();
  }
  void acknowledge_after(Duration time) {
    now = now + time;
    for (raft::Progress& each : progress) {
      each.on_accepted(Instant(), last, Index(0));
      pacing.watch(each, now);
    }
  }

  raft::Configuration configuration = raft::Configuration::of_founders(std::vector<Incarnation>(5));
  std::vector<raft::Progress> progress;
  std::uint64_t uncommitted = Pacing::kBusyEntries;
  std::size_t reads = 0;
  Index last{100};
  Instant now;
  Pacing pacing;
};

}  // namespace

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
  leader.acknowledge_after(us(300));
  CHECK(leader.append(1) == us(300));
  leader.now = leader.now + us(100);
  CHECK(leader.append(1) == us(200));
  leader.acknowledge_after(us(200) + us(700));
  CHECK(leader.append(1) == us(700));
  leader.acknowledge_after(us(10'000));
  CHECK(leader.append(1) == Pacing::kWhileGathering.real);
}

TEST_CASE("entries leave as soon as nearly all recent writers have written again") {
  PacedLeader leader({100, 100, 100, 100, 100});
  leader.uncommitted = 100;
  leader.append(100);
  leader.acknowledge_after(us(1'000));
  leader.uncommitted = 20;
  CHECK(leader.append(Pacing::kGatheredPercent - 1) == us(1'000));
  CHECK(leader.append(1) == kAtOnce);
  leader.acknowledge_after(us(1'000));
  CHECK(leader.append(20) == us(1'000));
  leader.acknowledge_after(Pacing::kBusyTime.real);
  CHECK(leader.append(20) == kAtOnce);  // the other 80 writers have stopped
}

TEST_CASE("rounds of heartbeats for many reads go at once only to the majority that is ahead") {
  constexpr auto kLater = Pacing::kBetweenRounds.real;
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
  leader.now = leader.now + kLater;
  CHECK(round(6) == Waits(4, kAtOnce));
}

TEST_CASE("nothing waits once the load is light") {
  PacedLeader leader({100, 90, 100, 80, 80});
  CHECK(leader.waits().back() == kSpare);
  leader.uncommitted = Pacing::kBusyEntries - 1;
  CHECK(leader.waits().back() == kSpare);
  leader.now = leader.now + Pacing::kBusyTime.real;
  CHECK(leader.waits() == Waits(4, kAtOnce));
}

TEST_CASE("frames wait in the outbox, and leave together in order") {
  struct : Network {
    void send(NodeId, ByteView frame) override { sent += as_text(frame).front(); }
    void meet(const node::AddressRecord&) override {}
    std::string sent;
  } network;
  const auto frame = [](std::string_view text) { return as_bytes(text); };
  const NodeId peer(1);
  const Instant soon = Instant() + us(1);
  const Instant late = Instant() + us(2);
  Outbox outbox(network);
  outbox.send(peer, frame("a"));
  outbox.end_turn(Instant());
  outbox.send_by(late, peer, frame("cc"));
  outbox.send(NodeId(2), frame("b"));
  outbox.end_turn(Instant());
  REQUIRE(network.sent == "ab");

  SUBCASE("in a turn in which one cannot wait") {
    outbox.send(peer, frame("d"));
    outbox.send_by(late, peer, frame("e"));
  }
  SUBCASE("at the earliest deadline") {
    outbox.send_by(soon, peer, frame("d"));
    outbox.send_by(late, peer, frame("e"));
    CHECK(outbox.next_deadline() == soon);
    outbox.end_turn(soon);
  }
  SUBCASE("when the batch is full") {
    outbox.send_by(late, peer, frame("d"));
    outbox.send_by(late, peer, frame(std::string(Outbox::kBatchBytes, 'e')));
  }
  CHECK(network.sent == "abcde");
  CHECK(outbox.next_deadline() == Instant::never());
}

}  // namespace vesper::node::pacing_test
