// Feeds hand-written events to the checkers of restarts and disaster recovery. Each invariant must
// be able to fail, and must allow what correct nodes do.
#include <doctest/doctest.h>

#include "sim/check/clients/revisions.h"
#include "sim/check/liveness/timeline_groups.h"
#include "tests/sim/fed_checker.h"

namespace vesper::sim::check_timelines_test {
namespace {

constexpr ClusterId kRestored(7);
constexpr StoreContents kBackup{.revision = 10, .hash = 99};

std::string broken(const Checker& checker) {
  return checker.violation() ? checker.violation()->invariant : "none";
}

// Three machines, restored from one backup.
class Machines {
 public:
  Machines() {
    for (std::uint32_t node = 0; node < 3; ++node) restore(node);
  }

  void restore(std::uint32_t node, ClusterId cluster = kRestored, StoreContents found = kBackup) {
    const Incarnation incarnation(++incarnations_);
    crash(node);
    timelines.on_directory_restored(
        {}, {.node = NodeId(node), .incarnation = incarnation, .cluster = cluster}, kBackup);
    views[node] = {.id = NodeId(node), .cluster = cluster, .incarnation = incarnation};
    timelines.on_recovered({}, views[node], found);
    quorums.on_configuration({}, views[node], Index(),
                             raft::Configuration::of_founders(std::vector<Incarnation>(3)));
  }
  void crash(std::uint32_t node) { quorums.on_crash({}, NodeId(node)); }
  void lead(std::uint32_t node, std::uint64_t term) {
    views[node].role = node::Role::kLeader;
    views[node].term = Term(term);
    ready(node, {});
  }
  void follow(std::uint32_t node, std::uint32_t leader) {
    views[node].role = node::Role::kFollower;
    ready(node, {.send_after_durable = {{.from = NodeId(node),
                                         .to = NodeId(leader),
                                         .term = views[leader].term,
                                         .body = raft::AppendReply{.accepted = true}}}});
  }
  void apply(std::uint32_t node, std::string_view value = "1") {
    views[node].last = Index(1);
    timelines.on_applied({}, views[node], testing::entry(1, 1, value), {});
    ready(node, {});
  }
  // Makes `leader` lead term 1 with `follower`, and lets both apply an entry with `value`.
  void work(std::uint32_t leader, std::uint32_t follower, std::string_view value = "1") {
    lead(leader, 1);
    follow(follower, leader);
    apply(leader, value);
    apply(follower, value);
  }
  void stop(std::uint32_t node, ErrorCode code = ErrorCode::kMismatch) {
    quorums.judge_stop(NodeId(node), {{}, {code, "a peer says so"}}, has_disk_error, works);
  }

  bool are_connected = true;
  bool has_disk_error = false;
  const Works works = [this](NodeId a, NodeId b) { return a == b || are_connected; };
  TimelineChecker timelines{3};
  TimelineGroups quorums{timelines};
  std::array<node::NodeView, 3> views;

 private:
  void ready(std::uint32_t node, const raft::Ready& ready) {
    timelines.on_ready({}, views[node], ready);
  }

  std::uint64_t incarnations_ = 0;
};

TEST_CASE("a revision may not go back across a restart of the same directory") {
  RevisionChecker checker(1, {});
  node::NodeView view{.cluster = ClusterId(1), .incarnation = Incarnation(1)};
  checker.on_directory(view);
  checker.on_shown({}, view.id, 5, "a read", RequestId(1));
  kv::Revision shown = 4;
  std::string expected = "none";
  SUBCASE("it goes back") {
    expected = "revision-goes-back";
  }
  SUBCASE("it stays") {
    shown = 5;
  }
  SUBCASE("the disk was damaged") {
    checker.on_damage({}, view.id);
  }
  SUBCASE("another directory") {
    view.incarnation = Incarnation(2);
  }
  SUBCASE("another cluster") {
    view.cluster = ClusterId(2);
  }

  checker.on_start({}, view.id, 2);
  checker.on_directory(view);
  checker.on_shown({}, view.id, shown, "a read", RequestId(2));

  CHECK(broken(checker) == expected);
}

TEST_CASE("two restores of one backup may go different ways, but not mix") {
  Machines all;
  all.work(0, 2, "first");
  all.restore(0);
  all.restore(1);
  all.work(1, 0, "second");
  CHECK(broken(all.timelines) == "none");

  all.follow(2, 1);

  CHECK(broken(all.timelines) == "lineages-mix");
}

TEST_CASE("a directory that has never run may join an earlier restore") {
  Machines all;
  all.work(0, 2);
  all.restore(1);

  all.follow(1, 0);
  all.apply(1);

  CHECK(broken(all.timelines) == "none");
}

TEST_CASE("a leader takes no second directory of a node, and none of another cluster") {
  Machines all;
  all.work(0, 2);
  SUBCASE("a second directory") {
    all.restore(2);
    all.follow(2, 0);
  }
  SUBCASE("another cluster") {
    all.restore(1, ClusterId(8));
    all.follow(1, 0);
  }
  CHECK(broken(all.timelines) == "lineages-mix");
}

TEST_CASE("an altered store excuses different states only in its own cluster") {
  Machines all;
  const auto finds_difference = [&](std::uint32_t node) {
    all.timelines.on_node_event({}, {.body = node::StateDiffers{}, .view = all.views[node]});
    return broken(all.timelines);
  };
  all.restore(2, ClusterId(8));
  all.timelines.on_altered({}, NodeId(0));
  CHECK(finds_difference(1) == "none");
  all.views[0].cluster = ClusterId(9);  // forced, so the new cluster keeps the altered store
  all.timelines.on_recovered({}, all.views[0], kBackup);
  CHECK(finds_difference(0) == "none");
  CHECK(finds_difference(2) == "lineages-mix");
}

TEST_CASE("a restored directory begins with the backup's contents and the bumped revision") {
  for (const StoreContents found : {StoreContents{10, 98}, StoreContents{9, 99}}) {
    Machines all;
    all.restore(0, kRestored, found);
    CHECK(broken(all.timelines) == "restored-state");
  }
}

TEST_CASE("a member of a quorum does not stop, and a stale one may") {
  Machines all;
  all.work(0, 2);
  all.restore(0);
  all.restore(1);
  all.work(1, 0);
  std::vector<Group> groups = all.quorums.groups();
  std::erase_if(groups, [&](const Group& each) { return !has_quorum(each, all.works); });
  REQUIRE(groups.size() == 1);
  CHECK(groups[0].nodes == std::vector{NodeId(0), NodeId(1)});
  std::string expected = "none";
  SUBCASE("a member of the quorum") {
    all.stop(0);
    expected = "quorum-stops";
  }
  SUBCASE("one that believes in a removal that its timeline has not made") {
    all.stop(0, ErrorCode::kRemoved);
    expected = "quorum-stops";
  }
  SUBCASE("the stale one") {
    all.stop(2);
  }
  SUBCASE("one that is cut off") {
    all.are_connected = false;
    all.stop(0);
  }
  SUBCASE("one whose disk has failed") {
    all.has_disk_error = true;
    all.stop(0, ErrorCode::kIo);
  }

  CHECK(broken(all.quorums) == expected);
}

TEST_CASE("a restored directory that has had no leader waits, unless its token was used before") {
  Machines all;
  std::string expected = "quorum-stops";
  SUBCASE("the first restore") {}
  SUBCASE("the second") {
    all.restore(0);
    expected = "none";
  }
  all.crash(1);
  all.crash(2);

  all.stop(0);

  CHECK(broken(all.quorums) == expected);
}

}  // namespace
}  // namespace vesper::sim::check_timelines_test
