// Every limit of Raft (limits.h, RaftConfig), and what happens when it is reached.
#include <doctest/doctest.h>

#include "tests/raft/bench.h"

namespace vesper::raft::testing::limits_test {
namespace {

// A leader of three nodes. Peers 1 and 2 have its no-op.
Bench replicating_leader(const RaftConfig& config) {
  Bench node({}, config);
  node.elect();
  for (const std::uint32_t peer : {1U, 2U}) node.receive(peer, 1, accepted(1));
  node.settle();
  REQUIRE(node.commit() == 1);
  return node;
}

TEST_CASE("an append has a limit of entries; the rest goes into the next one") {
  RaftConfig config;
  config.append_entries_max = 3;
  Bench node = replicating_leader(config);
  for (int i = 0; i < 7; ++i) REQUIRE(node.propose());

  const auto sent = node.settle();

  std::vector<std::size_t> sizes;
  for (const Message& message : sent) {
    const auto* request = std::get_if<AppendRequest>(&message.body);
    if (request && message.to == NodeId(1)) sizes.push_back(request->entries.size());
  }
  CHECK(sizes == std::vector<std::size_t>{3, 3, 1});
}

TEST_CASE("an append has a limit of bytes, but always carries at least one entry") {
  RaftConfig config;
  config.append_bytes_max = 100;
  Bench node = replicating_leader(config);
  for (const std::size_t size : {18U, 18U, 19U, 500U, 1U}) {
    REQUIRE(node.propose(std::string(size, 'x')));
  }

  const auto sent = node.settle();

  std::vector<std::size_t> sizes;
  for (const Message& message : sent) {
    const auto* request = std::get_if<AppendRequest>(&message.body);
    if (request && message.to == NodeId(1)) sizes.push_back(request->entries.size());
  }
  CHECK(sizes == std::vector<std::size_t>{2, 1, 1, 1});  // 2 * (32 + 18) bytes are exactly 100
}

TEST_CASE("a full window delays only its own peer") {
  RaftConfig config;
  config.inflight_appends_max = 2;
  Bench node = replicating_leader(config);

  std::size_t to_slow = 0;
  std::size_t to_fast = 0;
  for (std::uint64_t i = 2; i < 8; ++i) {
    REQUIRE(node.propose());
    const auto sent = node.settle();
    if (find<AppendRequest>(sent, 1)) ++to_slow;
    if (find<AppendRequest>(sent, 2)) ++to_fast;
    node.receive(2, 1, accepted(i));
  }
  CHECK(to_slow == 2);
  CHECK(to_fast == 6);
  CHECK(node.commit() == 7);

  node.receive(1, 1, accepted(2));  // one answer makes room for one request
  const auto sent = node.settle();
  const auto* request = find<AppendRequest>(sent, 1);
  REQUIRE(request != nullptr);
  CHECK(request->previous == at(1, 3));
  CHECK(request->entries.size() == 4);
}

TEST_CASE("a peer's window also has a limit of bytes, and its answers make room") {
  Bench node = replicating_leader({});
  const std::string large(1'000'000, 'x');
  const auto bytes_to_slow = [&node] {
    std::size_t bytes = 0;
    for (const Message& message : node.settle()) {
      const auto* request = std::get_if<AppendRequest>(&message.body);
      if (request == nullptr || message.to != NodeId(1)) continue;
      for (const Entry& entry : request->entries) bytes += entry.record().size();
    }
    return bytes;
  };
  std::size_t sent = 0;
  for (std::uint64_t i = 2; i < 12; ++i) {
    REQUIRE(node.propose(large));
    sent += bytes_to_slow();
    node.receive(2, 1, accepted(i));
  }
  // A request that begins below the limit may exceed it.
  CHECK(sent >= limits::kInflightBytes / 2);
  CHECK(sent < limits::kInflightBytes + 2 * large.size());
  CHECK(node.commit() == 11);

  node.receive(1, 1, accepted(2));
  CHECK(bytes_to_slow() >= large.size());
}

TEST_CASE("a peer that is probed gets one request until it answers") {
  Bench node;
  node.elect();
  for (int i = 0; i < 3; ++i) {
    REQUIRE(node.propose());
    CHECK(find<AppendRequest>(node.settle(), 1) == nullptr);
  }
}

TEST_CASE("an unanswered probe is repeated without its entries; they follow after the answer") {
  Bench node;
  node.elect();
  REQUIRE(node.propose());
  node.settle();
  node.elapse(Duration::milliseconds(60));
  node.settle();
  node.receive(1, 1, HeartbeatReply{Round(1)});

  const auto messages = node.settle();
  const auto* ask = find<AppendRequest>(messages, 1);
  REQUIRE(ask != nullptr);
  CHECK(ask->entries.empty());
  CHECK(ask->previous == at(0, 0));

  node.receive(1, 1, accepted(0));
  const auto answered = node.settle();
  const auto* request = find<AppendRequest>(answered, 1);
  REQUIRE(request != nullptr);
  CHECK(request->entries.size() == 2);
}

TEST_CASE("proposals are refused while too many bytes are uncommitted") {
  RaftConfig config;
  config.uncommitted_bytes_max = 10;
  Bench node = replicating_leader(config);
  CHECK(node.propose("123456"));
  CHECK(node.propose("1234"));

  const auto refused = node.raft().propose(as_bytes("1"));
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ErrorCode::kLimit);
  node.settle();
  node.receive(1, 1, accepted(2));
  REQUIRE(node.commit() == 2);
  CHECK(node.propose("123456"));
  CHECK_FALSE(node.propose("1"));
}

TEST_CASE("short proposals in flight do not starve a long one") {
  RaftConfig config;
  config.uncommitted_bytes_max = 10;
  Bench node = replicating_leader(config);

  CHECK(node.propose("123456789"));
  CHECK(node.propose(std::string(3 * limits::kAppendBytes, 'x')));
  CHECK_FALSE(node.propose("1"));
}

TEST_CASE("a single proposal may exceed the limit, or it would be refused forever") {
  RaftConfig config;
  config.uncommitted_bytes_max = 10;
  Bench node = replicating_leader(config);

  CHECK(node.propose(std::string(11, 'x')));
  CHECK_FALSE(node.propose("1"));
}

TEST_CASE("the longest command that fits into an entry is accepted, a longer one is refused") {
  Bench node = replicating_leader({});

  CHECK(node.propose(std::string(limits::kEntryPayloadBytes, 'x')));
  const std::string too_long(limits::kEntryPayloadBytes + 1, 'x');
  const auto refused = node.raft().propose(as_bytes(too_long));
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ErrorCode::kLimit);
}

TEST_CASE("a leader does not count the bytes of an earlier leader's entries") {
  RaftConfig config;
  config.uncommitted_bytes_max = 10;
  Bench node({.term = 1, .log = {1, 1, 1}}, config);
  node.elect();
  node.receive(1, 2, accepted(4));  // commits all three, and the no-op
  node.settle();
  REQUIRE(node.commit() == 4);

  CHECK(node.propose("1234567890"));
  CHECK_FALSE(node.propose("1"));
}

TEST_CASE("a read is refused while too many wait, and accepted again once some are granted") {
  RaftConfig config;
  config.waiting_reads_max = 2;
  Bench node = replicating_leader(config);
  CHECK(node.raft().read_index(RequestId(1)).ok());
  CHECK(node.raft().read_index(RequestId(2)).ok());

  const Status refused = node.raft().read_index(RequestId(3));
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ErrorCode::kLimit);
  const auto sent = node.settle();
  const auto* beat = find<HeartbeatRequest>(sent, 1);
  REQUIRE(beat != nullptr);
  node.receive(1, 1, HeartbeatReply{beat->round});
  node.settle();
  CHECK(node.reads().size() == 2);
  CHECK(node.raft().read_index(RequestId(3)).ok());
}

TEST_CASE("a leader that refuses its own reads still has limited room for those of followers") {
  RaftConfig config;
  config.waiting_reads_max = 1;
  Bench node = replicating_leader(config);
  REQUIRE(node.raft().read_index(RequestId(1)).ok());
  REQUIRE_FALSE(node.raft().read_index(RequestId(2)).ok());

  const std::size_t members = node.raft().configuration().members().size();
  for (std::size_t batch = members; batch > 0; --batch)  // a later batch would need no more room
    node.receive(1, 1, ReadIndexRequest{ReadBatch(batch)});
  const auto sent = node.settle();
  REQUIRE(count_of<ReadIndexReply>(sent) == 1);
  CHECK_FALSE(find<ReadIndexReply>(sent, 1)->granted);
  CHECK(find<ReadIndexReply>(sent, 1)->batch == ReadBatch(1));

  node.receive(1, 1, HeartbeatReply{find<HeartbeatRequest>(sent, 1)->round});
  CHECK(count_of<ReadIndexReply>(node.settle()) == members - 1);

  // Nor do theirs take its own room.
  node.receive(1, 1, ReadIndexRequest{ReadBatch(members + 1)});
  CHECK(node.raft().read_index(RequestId(2)).ok());
}

TEST_CASE("if too many messages wait for the barrier, the oldest is dropped, as a network may do") {
  Bench node({.term = 3});
  node.receive(1, 4, HeartbeatRequest{Index(0), Round(1)});
  node.collect();
  const std::uint64_t sent = limits::kBarredMessages + 10;
  for (std::uint64_t round = 2; round <= sent; ++round) {
    node.receive(1, 4, HeartbeatRequest{Index(0), Round(round)});
  }
  CHECK(node.collect().send_now.empty());

  node.persist();
  const Ready& ready = node.collect();

  REQUIRE(ready.send_now.size() == limits::kBarredMessages);
  CHECK(std::get<HeartbeatReply>(ready.send_now.front().body).round == Round(11));
  CHECK(std::get<HeartbeatReply>(ready.send_now.back().body).round == Round(sent));
}

TEST_CASE("one Ready has a limit of committed entries; the rest comes with the next one") {
  const std::size_t count = limits::kCommittedEntries + 5;
  Bench node({.term = 1, .log = Terms(count, 1)});
  node.receive(1, 1, append(at(1, count), {}, count));

  CHECK(node.collect().committed.size() == limits::kCommittedEntries);
  const Ready& rest = node.collect();
  REQUIRE(rest.committed.size() == 5);
  CHECK(rest.committed.front().index() == Index(limits::kCommittedEntries + 1));
}

TEST_CASE("the leader asks for lost appends once per heartbeat interval, however many reads wait") {
  Bench node = replicating_leader({});
  REQUIRE(node.propose());
  node.settle();
  std::size_t asked = 0;
  for (std::uint64_t i = 1; i <= 20; ++i) {
    REQUIRE(node.raft().read_index(RequestId(i)).ok());
    const auto sent = node.settle();
    const auto* beat = find<HeartbeatRequest>(sent, 1);
    REQUIRE(beat != nullptr);
    node.receive(1, 1, HeartbeatReply{beat->round});
    asked += count_of<AppendRequest>(node.settle());
  }

  CHECK(asked == 1);
}

}  // namespace
}  // namespace vesper::raft::testing::limits_test
