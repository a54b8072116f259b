// Tests when a node considers a member lost or sick, and when a leader transfers leadership.
#include "core/raft/peer_view.h"
#include "tests/core/node_bench.h"

namespace vesper::node::health_test {
namespace {

using bench::each_row;
using bench::ms;
using bench::NodeBench;

constexpr Duration kTurn = ms(50);

TEST_CASE("each kind of silence has its threshold") {
  using enum raft::Silence;
  struct Row {
    const char* why;
    raft::Silence silence;
    Duration longest;  // the longest silence for which is_heard() is still true
  };
  const Duration tick = Duration::nanoseconds(1);
  each_row<Row>(
      {{"an election timeout is too long", kElection, ms(500) - tick},
       {"an election timeout is allowed", kOverElection, ms(500)},
       {"the longest election timeout", kOverLongestElection, ms(1000)},
       {"two heartbeats", kOverTwoHeartbeats, ms(100)}},
      [&](const Row& row) {
        const raft::RaftConfig config = raft::testing::with_round_timeouts();
        raft::Leader leader;
        for (const std::uint32_t id : {1U, 2U})
          leader.progress.emplace_back(NodeId(id), Index(1), 1);
        const raft::Progress& silent = leader.progress[0];
        for (const bool is_heard : {true, false}) {
          const Instant now = silent.heard_at + row.longest + (is_heard ? Duration() : tick);
          CHECK(raft::PeerView(config, now).is_heard(silent, row.silence) == is_heard);
          leader.progress[1].heard_at = now;
          CHECK(raft::PeerView::at_newest_message(config, leader).is_heard(silent, row.silence) ==
                is_heard);
        }
      });
}

// A leader whose followers answer heartbeats, but accept entries only if `commits`.
struct Leading : NodeBench {
  explicit Leading(bool is_committing) : commits(is_committing) { elect(); }
  void run_turn() {
    elapse(kTurn);
    answer_heartbeats();
    if (commits) accept_entries();
    commit_latency.run_turn(time);
    commit_latency.verify();
  }

  bool commits;
  CommitLatency commit_latency{{raft, freshness}};
};

TEST_CASE("a leader has a symptom if it commits nothing for long") {
  struct Row {
    const char* why;
    bool commits;
    bool is_on_probation;
    Duration time;
    bool has_symptom;
  };
  each_row<Row>({{"it commits", true, false, ms(20'000), false},
                 {"a hiccup", false, false, ms(2000), false},
                 {"a severe fault counts four times", false, false, ms(3000), true},
                 {"a successor is patient", false, true, ms(14'000), false},
                 {"but not for ever", false, true, ms(17'000), true}},
                [](const Row& row) {
                  Leading node(row.commits);
                  if (row.is_on_probation) node.commit_latency.begin_probation();
                  for (const Instant end = node.time + row.time; node.time < end;) node.run_turn();
                  CHECK(node.commit_latency.symptom().has_value() == row.has_symptom);
                });
}

TEST_CASE("a leader gives way to a quorum of faster voters, or if its disk hangs") {
  struct Row {
    const char* why;
    bool commits;
    bool hangs;
    std::vector<std::uint32_t> faster;  // the voters that answer each probe by offering to lead
    std::optional<Ailment> ailment;
    bool is_wal_waiting = false;
  };
  each_row<Row>({{"it is healthy", true, false, {1, 2}, {}},
                 {"all are slow", false, false, {}, {}},
                 {"one faster voter is no quorum", false, false, {1}, {}},
                 {"two are", false, false, {1, 2}, Ailment::kSlow},
                 {"all snapshots hang", true, true, {}, {}},
                 {"only its own snapshots hang", true, true, {1}, Ailment::kDiskHangs},
                 {"all WALs hang", true, false, {}, {}, true},
                 {"a voter shows that its WAL works", true, false, {2}, Ailment::kDiskHangs, true}},
                [](const Row& row) {
                  Leading node(row.commits);
                  Succession succession(
                      {node.raft, node.wal, node.disk_health, node.commit_latency, node, node});
                  if (row.hangs) node.disk_health.on_background_wait(node.time);
                  raft::Ready vote;
                  vote.write = WriteId(1);
                  vote.hard_state = node.raft.hard_state();
                  if (row.is_wal_waiting) node.wal.append(vote);
                  for (int turn = 0; turn < 200 && node.events.empty(); ++turn) {
                    node.run_turn();
                    succession.run_turn(node.time);
                    for (const auto& [to, frame] : std::exchange(node.sent, {})) {
                      if (std::ranges::count(row.faster, to.value()) > 0)
                        succession.on_offer(to, std::get<LinkProbe>(frame).id);
                    }
                    succession.verify();
                  }
                  REQUIRE(raft::transfer_target(node.raft).has_value() == row.ailment.has_value());
                  if (row.ailment) CHECK(std::get<HandsOver>(node.events.at(0)).why == row.ailment);
                });
}

TEST_CASE("a follower whose writes wait finds out which end of the link is sick") {
  struct Row {
    const char* why;
    Duration waited;
    std::optional<NodeId> answers;  // the only peer that answers probes; n1 is the leader
    bool is_sick;
    bool complains;
  };
  each_row<Row>({{"writes are quick", ms(499), {}, false, false},
                 {"they wait at the leader, not in the link", ms(500), NodeId(1), false, false},
                 {"only the link to the leader is slow", ms(500), NodeId(2), false, true},
                 {"all its links are slow", ms(500), {}, true, false}},
                [](const Row& row) {
                  NodeBench node;
                  node.follow(1, Term(1));
                  Uplink uplink(node.raft, node);
                  bool has_complained = false;
                  for (int turn = 0; turn < 60; ++turn) {
                    node.time = node.time + kTurn;
                    uplink.run_turn({row.waited, 100}, node.time);
                    while (!node.sent.empty()) {
                      for (const auto& [to, frame] : std::exchange(node.sent, {})) {
                        const auto& probe = std::get<LinkProbe>(frame);
                        has_complained |= probe.step == LinkProbe::Step::kComplaint;
                        if (to == row.answers) uplink.on_pong(to, probe.id, node.time);
                      }
                    }
                    uplink.verify();
                  }
                  CHECK(uplink.is_slower_than(ms(2000), node.time) == row.is_sick);
                  CHECK(has_complained == row.complains);
                });
}

}  // namespace
}  // namespace vesper::node::health_test
