// Tests when the replacement of a member may begin, how it ends, and what operators are told.
#include "core/node/members/replacements.h"

#include <fmt/format.h>

#include "core/node/members/changes.h"
#include "tests/core/node_bench.h"

namespace vesper::node::replacements_test {
namespace {

using bench::each_row;
using bench::ms;
using raft::Configuration;
using Ids = std::vector<NodeId>;

constexpr NodeId kLost(1);
constexpr NodeId kOther(2);
constexpr NodeId kSubstitute(3);

std::vector<std::string> addresses() {
  return {"a0", "a1", "a2"};
}

Configuration founders() {
  auto members = Configuration::of_founders({Incarnation(1), Incarnation(2), Incarnation(3)});
  members.fill_addresses(addresses());
  return members;
}

// The configuration in which a substitute for `lost` has joined.
Configuration begun(const Configuration& before, NodeId lost) {
  const Configuration added = before.with_substitute(lost, before.find(lost)->address).value();
  return added.with_incarnation(before.next_id(), Incarnation(10 + before.next_id().value()))
      .value();
}

Configuration changed(const Configuration& before, const Configuration::Change& change) {
  const Configuration next = before.with_change(change).value();
  return next.is_joint() ? next.settled() : next;
}

Configuration completed(const Configuration& before, NodeId lost) {
  return changed(begun(before, lost), {.promote = {before.next_id()}, .remove = {lost}});
}

struct Node : bench::NodeBench {
  void follow_members(const Configuration& members) {
    replacements.follow(time, members);
    replacements.verify();
  }
  std::string reported() const {
    std::string all;
    for (const EventBody& each : events) {
      const auto& [members, stage] = std::get<Replaces>(each);
      const char* const word = stage == Replaces::Stage::kBegun       ? "begun"
                               : stage == Replaces::Stage::kCompleted ? "completed"
                                                                      : "abandoned";
      all += fmt::format("{}{} by {} {}", all.empty() ? "" : ", ", name_of(members.lost),
                         name_of(members.substitute), word);
    }
    return all;
  }

  Replacements replacements{raft, *this};
};

// A leader that has missed kLost, and has appended a substitute for it.
struct Replacing : Node {
  Replacing() {
    elect();
    lead({kOther}, {kOther});
    REQUIRE(changes::add_substitute(raft, time, kLost, "a1", addresses()).ok());
    settle();
  }
  // Leads for more than the longest election timeout. The members in `heard` answer heartbeats,
  // and those in `storing` accept entries.
  void lead(const Ids& heard, const Ids& storing) {
    for (const Instant end = time + ms(1100); time < end;) {
      elapse(ms(50));
      const Round round = std::get<raft::Leader>(raft.role()).last_round;
      for (const NodeId from : heard)
        receive(from.value(), raft.term(), raft::HeartbeatReply{round});
      for (const NodeId from : storing)
        receive(from.value(), raft.term(),
                raft::AppendReply{.accepted = true, .match = raft.log().last_index()});
    }
  }
};

TEST_CASE("each stage of a replacement is reported once") {
  struct Row {
    const char* why;
    std::vector<Configuration> committed;
    const char* reported;
    bool is_running;
    std::uint64_t completed;
  };
  const Configuration running = begun(founders(), kLost);
  const Configuration done = completed(founders(), kLost);
  each_row<Row>(
      {{"an ordinary learner", {founders().with_learner("a3").value()}, "", false, 0},
       {"it runs", {running, running}, "n1 by n3 begun", true, 0},
       {"it is complete", {running, done, done}, "n1 by n3 begun, n1 by n3 completed", false, 1},
       {"the substitute is removed",
        {running, changed(running, {.remove = {kSubstitute}})},
        "n1 by n3 begun, n1 by n3 abandoned",
        false,
        0},
       {"the substitute loses its data too",
        {running, begun(running, kSubstitute)},
        "n1 by n3 begun, n1 by n3 abandoned, n1 by n4 begun",
        true,
        0},
       {"the next one begins in the same turn",
        {running, begun(done, kOther)},
        "n1 by n3 begun, n1 by n3 completed, n2 by n4 begun",
        true,
        1},
       {"this node is no member", {changed(running, {.remove = {NodeId(0)}})}, "", false, 0}},
      [](const Row& row) {
        Node node;
        for (const Configuration& each : row.committed) node.follow_members(each);
        CHECK(node.reported() == row.reported);
        CHECK(node.replacements.is_running() == row.is_running);
        CHECK(node.replacements.report().completed == row.completed);
      });
}

TEST_CASE("a node that replays its log after a restart reports no old configuration") {
  Replacing node;
  Replacements restarted(node.raft, node);
  restarted.follow(node.time, founders());
  node.lead({kOther}, {kOther});
  restarted.follow(node.time, node.raft.configuration());

  CHECK(node.reported() == "");
  CHECK(restarted.is_running());
  CHECK(restarted.check_backoff(node.time, *node.raft.configuration().find(kSubstitute)).ok());
}

TEST_CASE("the backoff at an address grows with each member that does not last") {
  struct Row {
    const char* why;
    std::vector<std::int64_t> seconds_before;  // each replacement at one address
    std::int64_t backoff_seconds;
  };
  each_row<Row>({{"the first", {0}, 10},
                 {"the second", {0, 10}, 40},
                 {"the fifth", {0, 10, 40, 160, 640}, 2560},
                 {"an hour at most", {0, 10, 40, 160, 640, 2560}, 3600},
                 {"a member lasts for almost two hours", {0, 10, 7199}, 160},
                 {"or for two hours", {0, 10, 7200}, 10}},
                [](const Row& row) {
                  Node node;
                  Configuration members = founders();
                  NodeId newest = kLost;
                  for (const std::int64_t seconds : row.seconds_before) {
                    node.time = node.time + Duration::seconds(seconds);
                    members = completed(members, std::exchange(newest, members.next_id()));
                    node.follow_members(members);
                  }
                  const auto may_replace = [&](NodeId id, Duration after) {
                    return node.replacements
                        .check_backoff(node.time + after, *std::as_const(members).find(id))
                        .ok();
                  };
                  const Duration backoff = Duration::seconds(row.backoff_seconds);
                  CHECK_FALSE(may_replace(newest, backoff - Duration::nanoseconds(1)));
                  CHECK(may_replace(newest, backoff));
                  CHECK(may_replace(kOther, {}));
                });
}

TEST_CASE("a backoff moves with its member to a new address, and goes on growing there") {
  Node node;
  Configuration members = completed(founders(), kLost);
  const auto may_replace = [&](NodeId id, std::int64_t seconds) {
    return node.replacements
        .check_backoff(node.time + Duration::seconds(seconds), *std::as_const(members).find(id))
        .ok();
  };
  node.follow_members(members);
  members = members.with_address(kSubstitute, "moved").value().with_address(kOther, "a1").value();
  node.follow_members(members);
  CHECK_FALSE(may_replace(kSubstitute, 9));
  CHECK(may_replace(kSubstitute, 10));
  CHECK(may_replace(kOther, 0));

  members = completed(members, kSubstitute);
  node.follow_members(members);
  CHECK_FALSE(may_replace(kSubstitute.next(), 39));
  CHECK(may_replace(kSubstitute.next(), 40));
}

TEST_CASE("a refusal is reported while the empty node may still be waiting") {
  struct Row {
    const char* why;
    NodeId lost;
    Duration age;
    Configuration committed;
    bool is_reported;
  };
  each_row<Row>(
      {{"it is recent", kLost, ms(10'000), founders(), true},
       {"it is old", kLost, ms(10'001), founders(), false},
       {"no member had that id", kSubstitute, {}, begun(founders(), kLost), false},
       {"the member is removed", kLost, {}, changed(founders(), {.remove = {kLost}}), false},
       {"its replacement has begun", kLost, {}, begun(founders(), kLost), false},
       {"another one has begun", kLost, {}, begun(founders(), kOther), true}},
      [](const Row& row) {
        Node node;
        node.replacements.note_refusal(node.time, row.lost, "no quorum");
        node.follow_members(row.committed);
        node.replacements.forget_old_refusals(node.time + row.age);
        std::map<NodeId, std::string> waiting;
        if (row.is_reported) waiting[row.lost] = "no quorum";
        CHECK(node.replacements.report().waiting == waiting);
      });
}

TEST_CASE("a leader completes a replacement, unless the lost member is really back") {
  struct Row {
    const char* why;
    Ids heard;
    Ids storing;
    Ids promoted;
    Ids removed;  // none: no change is due
    bool is_substitute_voter = false;
  };
  each_row<Row>(
      {{"the lost member is silent", {kOther, kSubstitute}, {kOther}, {kSubstitute}, {kLost}},
       {"an operator has promoted the substitute",
        {kOther, kSubstitute},
        {kOther},
        {},
        {kLost},
        true},
       {"its frames may be old", {kLost, kOther}, {kOther}, {}, {}},
       {"it stores the latest members", {kLost, kOther}, {kLost, kOther}, {}, {kSubstitute}},
       {"but the substitute still answers", {kLost, kOther, kSubstitute}, {kLost, kOther}, {}, {}}},
      [](const Row& row) {
        Replacing node;
        node.lead({kOther}, {kOther});
        REQUIRE(changes::set_incarnation(node.raft, node.time, kSubstitute, Incarnation(4)).ok());
        node.lead({kOther, kSubstitute}, {kOther, kSubstitute});
        if (row.is_substitute_voter) {
          REQUIRE(
              changes::change_members(node.raft, node.time, {.promote = {kSubstitute}}, addresses())
                  .ok());
          node.lead({kOther, kSubstitute}, {kOther, kSubstitute});
        }
        node.lead(row.heard, row.storing);
        const auto change = node.replacements.final_change({kLost, kSubstitute});
        CHECK(change.has_value() == !row.removed.empty());
        CHECK(change.value_or(Configuration::Change()).promote == row.promoted);
        CHECK(change.value_or(Configuration::Change()).remove == row.removed);
      });
}

}  // namespace
}  // namespace vesper::node::replacements_test
