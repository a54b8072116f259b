// Tests when a member serves a call, holds it for a linearizable read, or sends it elsewhere.
#include "core/service/fitness.h"

#include "tests/core/node_bench.h"

namespace vesper::service::fitness_test {
namespace {

using node::Ailment;
using node::bench::each_row;
using node::bench::ms;

enum class Event : std::uint8_t {
  kLeads,
  kFollows,
  kLosesLeader,
  kLags,
  kCatchesUp,
  kCallWaits,
  kReadSucceeds,
  kReadIsDenied,
  kReadFails,
};
using enum Event;

// The Fitness of n0, which has no leader at first. Its election timeouts are 500 to 1000 ms.
struct Member final : node::Clock, Replica {
  // Returns whether Fitness reports a change in the turn after the event.
  bool undergo(Event event) {
    if (event == kLeads || event == kFollows) state.leader = NodeId(event == kLeads ? 0 : 1);
    if (event == kLosesLeader) state.leader.reset();
    if (event == kLags || event == kCatchesUp) state.is_lagging = event == kLags;
    if (event == kCallWaits) fitness.await_proof(ms(60'000));
    if (event == kReadSucceeds) answer(node::Got());
    if (event == kReadIsDenied) answer(node::Failed{.why = kv::Failure::kDenied});
    if (event == kReadFails) answer(node::Overloaded());
    const bool has_changed = fitness.run();
    fitness.verify();
    return has_changed;
  }
  void answer(const node::Answer& with) {
    REQUIRE(client.awaits(RequestId(reads)));
    client.on_answer(RequestId(reads), with);
    client.run();
  }

  Instant now() const override { return time; }
  RequestId submit(const node::Request& /*request*/) override { return RequestId(++reads); }
  void report(node::MemoryPressure /*pressure*/) override {}
  kv::Revision compaction_horizon() const override { return 0; }
  const node::NodeView& view() const override { return state; }
  node::MemoryUse memory() const override { return {}; }
  const kv::Store* store() const override { return nullptr; }
  const raft::Raft* raft() const override { return nullptr; }
  ClusterVersion cluster_version() const override { return kNewestVersion; }
  bool is_stranded() const override { return has_lost_files; }

  Instant time;
  node::NodeView state{.last = Index(1)};
  bool has_lost_files = false;
  std::uint64_t reads = 0;
  NodeClient client{*this};
  Timers timers{*this};
  Fitness fitness{*this, client, timers, raft::testing::with_round_timeouts()};
};

TEST_CASE("a sick member refuses only the calls that would time out") {
  struct Row {
    const char* why;
    std::optional<Ailment> ailment;
    bool has_lost_files;
    bool serves_local_reads;
    bool serves_reads;
    bool serves_writes;
    bool is_stalled;
  };
  each_row<Row>(
      {{"healthy", {}, false, true, true, true, false},
       {"only writes use the uplink", Ailment::kSlowUplink, false, true, true, false, false},
       {"behind", Ailment::kBehind, false, true, false, false, false},
       {"slow", Ailment::kSlow, false, true, false, false, false},
       {"cut off", Ailment::kCutOff, false, true, false, false, false},
       {"a hanging disk may recover", Ailment::kDiskHangs, false, true, false, false, false},
       {"a full disk needs an operator", Ailment::kDiskFull, false, true, false, false, true},
       {"its files are gone", {}, true, false, false, false, true}},
      [](const Row& row) {
        Member member;
        member.state.ailment = row.ailment;
        member.has_lost_files = row.has_lost_files;
        const Fitness& fitness = member.fitness;
        CHECK(member.fitness.run() == !row.serves_writes);
        CHECK(fitness.is_sick_for(kv::Access::kLocalRead) == !row.serves_local_reads);
        CHECK(fitness.is_sick_for(kv::Access::kRead) == !row.serves_reads);
        CHECK(fitness.is_sick() == !row.serves_writes);
        CHECK(fitness.is_stalled() == row.is_stalled);
      });
}

TEST_CASE("a follower is proven by a read, until it loses its leader or begins to lag") {
  struct Row {
    const char* why;
    std::vector<Event> events;
    bool is_proven;
    bool is_news;  // the last event changes what the open calls must do
  };
  each_row<Row>(
      {{"a leader needs no read", {kLeads}, true, true},
       {"not even if it lags", {kLeads, kLags}, true, true},
       {"a follower does", {kFollows}, false, true},
       {"the read has only begun", {kFollows, kCallWaits}, false, false},
       {"it succeeds", {kFollows, kCallWaits, kReadSucceeds}, true, true},
       {"a denied read has got its index too", {kFollows, kCallWaits, kReadIsDenied}, true, true},
       {"it fails", {kFollows, kCallWaits, kReadFails}, false, false},
       {"a leader hands over directly", {kLeads, kFollows}, true, false},
       {"an election comes between", {kLeads, kLosesLeader, kFollows}, false, true},
       {"it begins to lag", {kFollows, kCallWaits, kReadSucceeds, kLags}, false, true},
       {"catching up is no proof", {kLeads, kFollows, kLags, kCatchesUp}, false, true},
       {"it reads during a lag", {kFollows, kLags, kCallWaits, kReadSucceeds, kLags}, true, false},
       {"the read outlives its leader",
        {kFollows, kCallWaits, kLosesLeader, kReadSucceeds, kFollows},
        false,
        true}},
      [](const Row& row) {
        Member member;
        bool is_news = false;
        for (const Event event : row.events) is_news = member.undergo(event);
        CHECK(member.fitness.is_unproven() == !row.is_proven);
        CHECK(is_news == row.is_news);
      });
}

TEST_CASE("a follower reads for its proof only if a call waits, and once at a time") {
  struct Row {
    const char* why;
    std::vector<Event> events;
    std::uint64_t reads;
  };
  each_row<Row>(
      {{"no call waits", {kFollows}, 0},
       {"there is no leader to ask", {kCallWaits}, 0},
       {"two calls share a read", {kFollows, kCallWaits, kCallWaits}, 1},
       {"and its success", {kFollows, kCallWaits, kCallWaits, kReadSucceeds}, 1},
       {"a failed read is not repeated for its own call", {kFollows, kCallWaits, kReadFails}, 1},
       {"but for a call that came meanwhile", {kFollows, kCallWaits, kCallWaits, kReadFails}, 2},
       {"only once", {kFollows, kCallWaits, kCallWaits, kReadFails, kReadFails}, 2},
       {"and not without a leader",
        {kFollows, kCallWaits, kCallWaits, kLosesLeader, kReadFails},
        1},
       {"a later call reads again", {kFollows, kCallWaits, kReadFails, kCallWaits}, 2}},
      [](const Row& row) {
        Member member;
        for (const Event event : row.events) member.undergo(event);
        CHECK(member.reads == row.reads);
      });
}

TEST_CASE("a call waits for a proof no longer than the member's patience and its own share") {
  struct Row {
    const char* why;
    std::vector<Event> events;
    Duration pause;  // between the events and the call
    Duration time_left;
    Duration wait;
    Index last = Index(1);  // of the member's log
  };
  const Duration ample = ms(60'000);
  each_row<Row>(
      {{"a read gets a quarter of an election timeout", {kFollows}, {}, ample, ms(125)},
       {"an election gets two long timeouts", {}, {}, ample, ms(2000)},
       {"a call gives an eighth of its time", {}, {}, ms(1600), ms(200)},
       {"and half before the first election", {}, {}, ms(1600), ms(800), Index()},
       {"but not after it", {kFollows}, {}, ms(800), ms(100), Index()},
       {"even a hurried call waits a little", {kFollows}, {}, ms(80), ms(70)},
       {"patience begins with the first call", {}, ms(1500), ample, ms(2000)},
       {"a later call gets the rest", {kCallWaits}, ms(1500), ample, ms(500)},
       {"or the least wait", {kCallWaits}, ms(5000), ample, ms(70)},
       {"a new leader renews the patience", {kCallWaits, kFollows}, ms(5000), ample, ms(125)},
       {"so does a proof", {kFollows, kCallWaits, kReadSucceeds, kLags}, ms(5000), ample, ms(125)}},
      [](const Row& row) {
        Member member;
        member.state.last = row.last;
        for (const Event event : row.events) member.undergo(event);
        member.time = member.time + row.pause;
        CHECK(member.fitness.await_proof(row.time_left) == row.wait);
      });
}

TEST_CASE("a renewal at an unfit member may take an election timeout") {
  struct Row {
    const char* why;
    Duration election_timeout;
    Duration time;
  };
  each_row<Row>({{"the default", ms(500), ms(500)}, {"no less than a proof", ms(20), ms(70)}},
                [](const Row& row) {
                  Member member;
                  const Fitness fitness(member, member.client, member.timers,
                                        {.election_timeout_min = row.election_timeout});
                  CHECK(fitness.time_for_renewal() == row.time);
                });
}

}  // namespace
}  // namespace vesper::service::fitness_test
