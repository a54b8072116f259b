// The contract of ready.h, with a disk whose completions the test controls.
#include <doctest/doctest.h>

#include "tests/raft/bench.h"

namespace vesper::raft::testing::durability_test {
namespace {

TEST_CASE("a candidate's own vote counts only when it is durable") {
  Bench node({.nodes = 1});
  node.time_out();

  const Ready& ready = node.collect();
  REQUIRE(ready.hard_state);
  CHECK(*ready.hard_state == HardState{Term(1), NodeId(0)});
  CHECK(node.is_candidate());

  node.persist();
  CHECK(node.raft().is_leader());
}

TEST_CASE("vote requests wait for the candidate's own hard state") {
  Bench node;
  node.time_out();
  node.settle();
  node.receive(1, 1, PreVoteReply{true});

  const Ready& ready = node.collect();

  CHECK(ready.hard_state);
  CHECK(ready.send_now.empty());
  CHECK(count_of<VoteRequest>(ready.send_after_durable) == 2);
}

TEST_CASE("a vote is sent only after the hard state that contains it is durable") {
  Bench node({.term = 3});
  node.receive(1, 4, VoteRequest{});

  const Ready& ready = node.collect();

  REQUIRE(ready.hard_state);
  CHECK(ready.hard_state->vote == NodeId(1));
  CHECK(ready.send_now.empty());
  CHECK(find<VoteReply>(ready.send_after_durable, 1) != nullptr);
}

TEST_CASE("a vote in a term that is already durable is written before it is sent") {
  Bench node({.term = 3});
  node.receive(1, 3, VoteRequest{});

  const Ready& ready = node.collect();

  REQUIRE(ready.hard_state);
  CHECK(*ready.hard_state == HardState{Term(3), NodeId(1)});
  CHECK(find<VoteReply>(ready.send_after_durable, 1) != nullptr);
}

TEST_CASE("entries that were not safe at the start are acknowledged only once they are persisted") {
  Bench node({.term = 3, .log = {1, 3, 3}, .safe = 2});
  CHECK(node.raft().durable() == Index(2));

  node.receive(1, 3, append(at(3, 3), {}));
  const Ready& accepts = node.collect();
  CHECK(accepts.send_now.empty());
  CHECK(find<AppendReply>(accepts.send_after_durable, 1) != nullptr);
  node.receive(1, 3, HeartbeatRequest{});
  CHECK(node.collect().send_now.empty());  // its term may be lost as well

  node.persist();
  CHECK(node.raft().durable() == Index(3));
  CHECK(find<HeartbeatReply>(node.collect().send_now, 1) != nullptr);
}

TEST_CASE("a write after unsafe entries has a later id and makes them durable too") {
  Bench node({.term = 3, .log = {1, 3, 3}, .safe = 1});
  node.receive(1, 3, append(at(3, 3), {3}));
  CHECK(node.collect().write == WriteId(2));
  node.persist();
  CHECK(node.raft().durable() == Index(4));
}

TEST_CASE("a snapshot is durable even if the log after it is unsafe") {
  const SnapshotId snapshot{at(3, 3), 1, 1};
  Bench node({.term = 3, .log = {3, 3}, .snapshot = snapshot, .safe = 1});
  CHECK(node.raft().durable() == Index(3));
}

TEST_CASE("an acknowledgement waits for its entries' write, a rejection does not") {
  Bench node({.term = 3, .log = {1}});

  node.receive(1, 3, append(at(1, 1), {3}));
  const Ready& accepts = node.collect();
  CHECK(accepts.entries.size() == 1);
  CHECK(accepts.send_now.empty());
  CHECK(find<AppendReply>(accepts.send_after_durable, 1) != nullptr);

  node.receive(1, 3, append(at(3, 9), {}));
  CHECK(find<AppendReply>(node.collect().send_now, 1) != nullptr);
}

TEST_CASE("an acknowledgement of entries that are still being written waits for their write") {
  Bench node({.term = 3, .log = {1}});
  node.receive(1, 3, append(at(1, 1), {3}));
  node.collect();

  node.receive(1, 3, append(at(1, 1), {3}));  // again, and nothing is left to write
  const Ready& ready = node.collect();

  CHECK(ready.write == WriteId());
  CHECK(ready.send_now.empty());
  CHECK(find<AppendReply>(ready.send_after_durable, 1) != nullptr);
}

TEST_CASE("a heartbeat's reply does not wait for entries") {
  Bench node({.term = 3, .log = {1}});
  node.receive(1, 3, append(at(1, 1), {3}));
  REQUIRE(node.collect().entries.size() == 1);

  node.receive(1, 3, HeartbeatRequest{Index(0), Round(5)});

  CHECK(find<HeartbeatReply>(node.collect().send_now, 1) != nullptr);
}

TEST_CASE("a leader sends appends during its own write, but counts its own copy only after it") {
  Bench node;
  node.elect();
  node.receive(1, 1, accepted(1));
  node.settle();
  REQUIRE(node.commit() == 1);
  REQUIRE(node.propose());

  const Ready& ready = node.collect();
  CHECK(ready.entries.size() == 1);
  CHECK(find<AppendRequest>(ready.send_now, 1) != nullptr);

  node.receive(1, 1, accepted(2));
  CHECK(node.commit() == 1);  // one durable copy of three
  node.persist();
  CHECK(node.commit() == 2);
}

TEST_CASE("a majority of peers commits without the leader's own copy") {
  Bench node;
  node.elect();
  REQUIRE(node.propose());
  node.collect();

  node.receive(1, 1, accepted(2));
  node.receive(2, 1, accepted(2));

  CHECK(node.commit() == 2);
  CHECK(node.raft().durable() == Index(1));
  CHECK(node.collect().committed.size() == 2);
}

TEST_CASE("reporting the last write id of a group makes the whole group durable") {
  Bench node;
  node.elect();
  for (int i = 0; i < 3; ++i) {
    REQUIRE(node.propose());
    CHECK(node.collect().entries.size() == 1);
  }
  CHECK(node.raft().durable() == Index(1));

  node.persist();

  CHECK(node.raft().durable() == Index(4));
}

TEST_CASE("an earlier write id does not make a later write durable") {
  Bench node;
  node.elect();
  REQUIRE(node.propose());
  const WriteId first = node.collect().write;
  REQUIRE(node.propose());
  node.collect();

  node.receive(1, 1, accepted(3));
  node.raft().persisted(node.now(), first);
  CHECK(node.commit() == 2);  // its own copy of entry 3 is not on disk
  CHECK(node.raft().durable() == Index(2));
  node.raft().persisted(node.now(), first);  // a repeated completion changes nothing
  CHECK(node.raft().durable() == Index(2));
}

TEST_CASE("an old completion does not make an index durable that was rewritten since") {
  Bench node({.term = 3, .log = {1}});
  node.receive(1, 3, append(at(1, 1), {3, 3}));
  const WriteId first = node.collect().write;
  node.receive(2, 4, append(at(1, 1), {4, 4}));  // another leader rewrites 2 and 3
  const Ready& rewrite = node.collect();
  CHECK(rewrite.truncate_from == Index(2));
  CHECK(rewrite.entries.size() == 2);
  const WriteId second = rewrite.write;

  node.raft().persisted(node.now(), first);
  CHECK(node.raft().durable() == Index(1));
  node.raft().persisted(node.now(), second);
  CHECK(node.raft().durable() == Index(3));
}

TEST_CASE("an old completion does not count after two rewrites to the same length (ABA)") {
  Bench node({.term = 3, .log = {1}});
  node.receive(1, 3, append(at(1, 1), {2, 2}));
  const WriteId first = node.collect().write;
  node.receive(2, 4, append(at(1, 1), {3}));
  const WriteId second = node.collect().write;
  node.receive(1, 5, append(at(1, 1), {5, 5}));
  const WriteId third = node.collect().write;

  node.raft().persisted(node.now(), first);
  CHECK(node.raft().durable() == Index(1));
  node.raft().persisted(node.now(), second);
  CHECK(node.raft().durable() == Index(1));
  node.raft().persisted(node.now(), third);
  CHECK(node.raft().durable() == Index(3));
}

TEST_CASE("a truncated entry is no longer durable, even before the truncation is written") {
  Bench node({.term = 3, .log = {1, 2, 2}});
  REQUIRE(node.raft().durable() == Index(3));

  node.receive(1, 3, append(at(1, 1), {3}));

  CHECK(node.raft().durable() == Index(1));
  CHECK(node.collect().truncate_from == Index(2));
}

TEST_CASE("two truncations in one turn become one, from the lower index") {
  Bench node({.term = 3, .log = {1, 2, 2}});
  node.receive(1, 3, append(at(2, 2), {3}));
  node.receive(2, 4, append(at(1, 1), {4}));

  const Ready& ready = node.collect();

  CHECK(ready.truncate_from == Index(2));
  REQUIRE(ready.entries.size() == 1);
  CHECK(ready.entries[0].position() == at(4, 2));
}

TEST_CASE("truncating entries that were never handed out needs no truncation on disk") {
  Bench node({.term = 3, .log = {1}});
  node.receive(1, 3, append(at(1, 1), {3}));
  node.receive(2, 4, append(at(1, 1), {4}));

  const Ready& ready = node.collect();

  CHECK(ready.truncate_from == std::nullopt);
  REQUIRE(ready.entries.size() == 1);
  CHECK(ready.entries[0].position() == at(4, 2));
}

TEST_CASE("truncating entries whose write is still in flight needs a truncation on disk") {
  Bench node({.term = 3, .log = {1, 2, 2}});
  node.receive(1, 3, append(at(2, 2), {3, 3}));
  node.collect();

  node.receive(2, 4, append(at(1, 1), {4}));
  const Ready& ready = node.collect();

  CHECK(ready.write != WriteId());
  CHECK(ready.truncate_from == Index(2));
}

TEST_CASE("committed entries are handed out before this node's own copy is durable") {
  Bench node({.term = 3, .log = {1}});
  node.receive(1, 3, append(at(1, 1), {3}, 2));

  const Ready& ready = node.collect();

  CHECK(ready.committed.size() == 2);
  CHECK(node.raft().durable() == Index(1));
}

TEST_CASE("the hard-state barrier stays up until the latest term is durable") {
  Bench node({.term = 3});
  node.receive(1, 4, HeartbeatRequest{Index(0), Round(1)});
  const WriteId first = node.collect().write;
  node.receive(2, 5, HeartbeatRequest{Index(0), Round(1)});
  node.collect();

  node.raft().persisted(node.now(), first);
  CHECK(node.collect().send_now.empty());

  node.persist();
  const Ready& ready = node.collect();
  REQUIRE(ready.send_now.size() == 1);  // the reply of term 4 is useless by now
  CHECK(ready.send_now[0].term == Term(5));
  CHECK(ready.send_now[0].to == NodeId(2));
}

TEST_CASE("a slow disk does not restart an election whose vote requests are not sent yet") {
  Bench node;
  node.time_out();
  node.settle();
  node.receive(1, 1, PreVoteReply{true});
  node.collect();

  for (int i = 0; i < 5; ++i) node.time_out();
  CHECK(node.term() == 1);
  CHECK(node.collect().write == WriteId());

  const Instant before = node.now();
  node.persist();
  CHECK(node.raft().next_deadline() >= before + Duration::milliseconds(500));
}

TEST_CASE("an election's timeout begins when its vote requests are sent, after a slow write too") {
  Bench node;
  node.time_out();
  node.settle();
  node.receive(1, 1, PreVoteReply{true});
  const WriteId write = node.collect().write;

  const Instant done = node.now() + Duration::milliseconds(900);
  node.raft().persisted(done, write);
  node.raft().tick(done);

  CHECK(node.raft().next_deadline() >= done + Duration::milliseconds(500));
  CHECK(count_of<VoteRequest>(node.collect().send_after_durable) == 0);  // sent with the write
  node.receive(1, 1, VoteReply{true});
  CHECK(node.raft().is_leader());
}

TEST_CASE("a voter's election timeout begins when its vote is durable, even on a slow disk") {
  Bench node;
  node.receive(1, 1, VoteRequest{at(0, 0)});
  const WriteId write = node.collect().write;

  const Instant done = node.now() + Duration::milliseconds(900);
  node.raft().persisted(done, write);
  node.raft().tick(done);

  CHECK(node.is_follower());
  CHECK(node.raft().next_deadline() >= done + Duration::milliseconds(500));
}

TEST_CASE("a write that completes after leadership was lost commits nothing") {
  Bench node;
  node.elect();
  REQUIRE(node.propose());
  node.collect();
  node.receive(1, 1, accepted(2));
  node.receive(2, 2, append(at(1, 1), {2}));

  node.persist();
  node.settle();

  CHECK(node.commit() == 1);
  CHECK(terms_of(node.raft().log()) == Terms{1, 2});
}

// What could happen if only replies waited for the disk, with three nodes: A wins term 2 with the
// votes of B and C, sends its no-op and X to B, and crashes with nothing durable. It restarts in
// term 1, wins term 2 again with the vote of C, and writes Y where B has X: one index and term, two
// contents.
TEST_CASE("a node sends nothing in a term that is not durable, so it may lead it after a crash") {
  Bench first({.term = 1});
  first.time_out();
  first.settle();
  first.receive(1, 2, PreVoteReply{true});
  CHECK(first.collect().send_now.empty());
  // No vote can arrive before the node asked for it. If one does, it does not count.
  first.receive(1, 2, VoteReply{true});
  first.receive(2, 2, VoteReply{true});
  CHECK(first.is_candidate());
  CHECK_FALSE(first.propose("X"));
  CHECK(first.collect().send_now.empty());

  Bench second({.term = 1});  // the crash lost the write
  second.elect();
  CHECK(second.propose("Y"));
  CHECK(second.term() == 2);
}

TEST_CASE("a node whose term was durable does not lead that term after a restart") {
  Bench second({.term = 2, .vote = 0});

  second.receive(1, 2, VoteReply{true});  // late votes, from before the restart
  second.receive(2, 2, VoteReply{true});
  CHECK(second.is_follower());

  second.elect();
  CHECK(second.term() == 3);
}

TEST_CASE("a leader sends only messages of its durable term") {
  Bench node;
  node.stand();
  node.receive(1, 1, VoteReply{true});
  REQUIRE(node.raft().is_leader());

  const Ready& ready = node.collect();
  CHECK(count_of<AppendRequest>(ready.send_now) == 2);
  for (const Message& message : ready.send_now) CHECK(message.term == Term(1));
  CHECK(ready.hard_state == std::nullopt);
}

}  // namespace
}  // namespace vesper::raft::testing::durability_test
