// The reasons that a node gives for changes of its role, and its reports of pauses.
#include "core/node/health/role_reporter.h"

#include "tests/core/node_bench.h"

namespace vesper::node {
namespace {

using bench::ms;
using Reports = std::vector<std::string>;

struct ReportingNode : bench::NodeBench {
  // Takes a turn after this time, and returns what the node reports.
  Reports turn_after(Duration span) {
    elapse(span);
    roles.end_turn(time);
    roles.verify();
    Reports reports;
    for (const EventBody& each : std::exchange(events, {})) {
      const std::string what = is_any_of<Paused>(each) ? "paused" : role_name(role_of(raft));
      reports.push_back(what + ": " + describe(each));
    }
    return reports;
  }
  Reports turn() { return turn_after({}); }
  // Takes a turn at each deadline, until the node reports something.
  Reports wait() {
    Reports reports;
    while (reports.empty()) reports = turn_after(raft.next_deadline() - time);
    return reports;
  }
  void lead() {
    elect();
    accept_entries();
    REQUIRE(turn() == Reports{"leader: won the election"});
  }
  void follow_n1() {
    follow(1, Term(1));
    REQUIRE(turn() == Reports{"follower: heard from the leader n1"});
  }

  std::optional<HandsOver> handover;
  RoleReporter roles{{raft, handover, *this}};
};

TEST_CASE("each step of an election has its reason") {
  ReportingNode node;

  CHECK(node.wait() == Reports{"pre-candidate: found no leader within its election timeout"});
  for (const std::uint32_t from : {1U, 2U}) node.receive(from, Term(0), raft::PreVoteReply{false});
  CHECK(node.turn() == Reports{"follower: was refused by too many voters"});
  node.wait();
  node.receive(1, Term(1), raft::PreVoteReply{true});
  CHECK(node.turn() == Reports{"candidate: won the pre-vote"});
  node.receive(1, Term(1), raft::VoteReply{true});
  CHECK(node.turn() == Reports{"leader: won the election"});
}

TEST_CASE("a follower that waits for its silent leader is not paused") {
  ReportingNode node;
  node.follow_n1();
  const std::int64_t timeout = (node.raft.next_deadline() - node.time).nanoseconds() / 1'000'000;

  CHECK(node.wait() == Reports{"pre-candidate: heard nothing from the leader n1 for " +
                               std::to_string(timeout) + " ms"});
}

TEST_CASE("a leader says when it last heard a quorum") {
  ReportingNode node;
  node.lead();
  node.turn_after(ms(20));
  node.receive(2, Term(1), raft::HeartbeatReply{});

  CHECK(node.wait() == Reports{"follower: heard from no quorum for 530 ms"});
}

TEST_CASE("a deposed leader names the higher term, although it has a new leader in the same turn") {
  ReportingNode node;
  node.lead();

  node.follow(2, Term(2));

  CHECK(node.turn() == Reports{"follower: saw a higher term from n2"});
}

TEST_CASE("a voter confirms that its leader was silent, unless the voter was paused") {
  const auto asked_after = [](Duration silence) {
    ReportingNode node;
    node.follow_n1();
    node.time = node.time + silence;
    node.receive(2, Term(2), raft::VoteRequest{});
    return node.turn().back();
  };

  CHECK(asked_after(ms(500)) ==
        "follower: saw a higher term from n2 after the old leader was silent for 500 ms");
  CHECK(asked_after(ms(2000)) ==
        "follower: did not run for 2000 ms, and then saw a higher term from n2");
}

TEST_CASE("a leader says why it has handed over") {
  struct Row {
    const char* why;
    HandsOver handover;
  };
  const NodeId n1(1);
  bench::each_row<Row>(
      {{"on request", {n1}},
       {"for a graceful stop", {.to = n1, .is_stopping = true}},
       {"because it was sick (disk_hangs)", {n1, Ailment::kDiskHangs}},
       {"because it was sick (slow)", {.to = n1, .why = Ailment::kSlow, .resigns = true}}},
      [&](const Row& row) {
        ReportingNode node;
        node.lead();

        node.handover = row.handover;
        if (row.handover.resigns) {
          node.raft.resign(n1);
        } else {
          REQUIRE(node.raft.transfer(node.time, n1).ok());
          node.receive(1, Term(2), raft::VoteRequest{node.raft.log().last(), true});
        }

        CHECK(node.turn() ==
              Reports{std::string("follower: handed leadership over to n1 ") + row.why});
      });
}

TEST_CASE("a node does not take the transfer of another leader for its own") {
  ReportingNode node;
  node.lead();

  node.receive(1, Term(3), raft::VoteRequest{node.raft.log().last(), true});

  CHECK(node.turn() == Reports{"follower: saw a leadership transfer to n1"});
}

TEST_CASE("the target of a transfer names the leader") {
  ReportingNode node;
  node.follow_n1();

  node.receive(1, Term(1), raft::TimeoutNow{});

  CHECK(node.turn() == Reports{"candidate: was asked by the leader n1 to take over"});
}

TEST_CASE("a node does not blame its peers for its own pause") {
  const std::string why = ": did not run for 2000 ms, and therefore timed out";
  ReportingNode leader;
  leader.lead();
  ReportingNode follower;
  follower.follow_n1();

  CHECK(leader.turn_after(ms(2000)) == Reports{"paused: for 2000 ms", "follower" + why});
  CHECK(follower.turn_after(ms(2000)) == Reports{"paused: for 2000 ms", "pre-candidate" + why});
}

TEST_CASE("a pause is mentioned once, with a change that follows it soon") {
  ReportingNode node;
  node.lead();
  node.time = node.time + ms(2000);
  node.answer_heartbeats();  // these replies have waited during the pause
  REQUIRE(node.turn() == Reports{"paused: for 2000 ms"});

  SUBCASE("a higher term") {
    node.receive(2, Term(2), raft::HeartbeatReply{});
    CHECK(node.turn_after(ms(1)) ==
          Reports{"follower: did not run for 2000 ms, and then saw a higher term from n2"});
    node.follow(1, Term(2));
    CHECK(node.turn() == Reports{"follower: heard from the leader n1"});
  }
  SUBCASE("peers that fall silent afterwards") {
    CHECK(node.wait() ==
          Reports{"follower: did not run for 2000 ms, and then heard from no quorum for 550 ms"});
  }
  SUBCASE("a much later change") {
    for (int round = 0; round < 30; ++round) {
      REQUIRE(node.turn_after(ms(50)).empty());
      node.answer_heartbeats();
    }
    node.follow(2, Term(2));
    CHECK(node.turn() == Reports{"follower: saw a higher term from n2"});
  }
}

TEST_CASE("a turn that is a little late is not a pause") {
  ReportingNode node;
  node.lead();

  CHECK(node.turn_after(ms(200)).empty());
}

}  // namespace
}  // namespace vesper::node
