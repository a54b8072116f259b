// Tests the parts of a node that serve clients. Each part runs on its own, without a Node.
#include <doctest/doctest.h>

#include "core/node/driver/auto_compactor.h"
#include "core/node/driver/reads.h"
#include "core/node/driver/watches.h"
#include "core/node/driver/writes.h"
#include "tests/storage/memory_disk.h"

namespace vesper::node::node_parts_test {
namespace {

constexpr Duration kTimeout = Duration::seconds(1);

// The dependencies of the part under test. The part runs at n0, a follower of the leader n1.
struct Ports : Clock, Proposer, FrameSink, Reporter {
  Ports() { follow(NodeId(1), Term(1)); }
  void follow(NodeId leader, Term term) {
    raft.step(now(), {leader, NodeId(0), term, raft::HeartbeatRequest{}});
  }
  template <class Kind>
  Kind take_answer(RequestId request) {
    const auto all = std::exchange(answers.list, {});
    REQUIRE(all.size() == 1);
    REQUIRE(all.front().first == request);
    REQUIRE(std::holds_alternative<Kind>(all.front().second));
    return std::get<Kind>(all.front().second);
  }

  Instant now() const override { return {}; }
  std::optional<Answer> propose(Proposal, Instant) override { return Rejected(); }
  void send_frame(NodeId to, FrameBody body) override {
    forwarded[to] = as_text(std::get<Forward>(body).command.view());
  }
  void emit(EventBody) override {}
  void emit_configuration(Index, const raft::Configuration&) override {}
  void ignore(std::string why) override { FAIL(why); }
  void stop(Error error) override { FAIL(error.message); }
  void stop_for_good(const std::string& why) override { FAIL(why); }

  StoreOptions options;
  raft::Raft raft{{.configuration = raft::Configuration::of_founders(std::vector<Incarnation>(3))},
                  {},
                  raft::Log({}, {}),
                  Instant()};
  kv::StateMachine machine;
  Answers answers;
  MemoryBudget budget{{options, raft, machine, [] { return std::uint64_t{0}; }, *this}};
  Index applied;
  std::map<NodeId, std::string> forwarded;
};

std::vector<std::byte> encoded(const kv::Operation& operation) {
  std::vector<std::byte> bytes;
  kv::encode_operation(operation, bytes);
  return bytes;
}

TEST_CASE_FIXTURE(Ports, "a poll waits until a watched key changes") {
  kv::Store store;
  const raft::RaftConfig times{.election_timeout_max = kTimeout};
  Watches watches({options, times, *this, store, answers});
  const RequestId stream(1);
  watches.take(stream, OpenStream());
  watches.take(RequestId(2), Watch{.stream = stream, .id = 7, .interest = {.keys = {"k", {}}}});
  watches.take(RequestId(3), Poll{stream});
  answers.list.clear();

  for (const char* key : {"other", "k"}) {
    CHECK(answers.list.empty());
    store.put({.key = key, .value = "v"});
    store.commit();
    watches.serve(now(), NodeId(1));
  }

  const auto news = take_answer<Polled>(RequestId(3));
  CHECK(news->deliveries.at(0).id == 7);
  CHECK(news->deliveries.at(0).events.size() == 1);
  CHECK(news->progress == store.keys().revision());
}

TEST_CASE_FIXTURE(Ports, "a quiet poll ends after the interval for progress notices") {
  options.progress_interval = Duration::seconds(2);
  const kv::Store store;
  const raft::RaftConfig times{.election_timeout_max = kTimeout};
  Watches watches({options, times, *this, store, answers});
  watches.take(RequestId(1), OpenStream());
  watches.take(RequestId(2), Poll{RequestId(1)});
  answers.list.clear();

  watches.expire(now() + Duration::seconds(1));
  CHECK(answers.list.empty());
  watches.expire(now() + Duration::seconds(2));
  take_answer<Polled>(RequestId(2));
}

TEST_CASE_FIXTURE(Ports, "a leader compacts to the kept number of revisions every five minutes") {
  struct Commands : Proposer {
    std::optional<Answer> propose(Proposal proposal, Instant) override {
      list.emplace_back(as_text(proposal.command));
      return std::nullopt;
    }
    std::vector<std::string> list;
  } proposed, expected;
  raft::Raft leader{
      {.configuration = raft::Configuration::of_founders(std::vector<Incarnation>(1))},
      {},
      raft::Log({}, {}),
      Instant()};
  const Instant elected = now() + Duration::seconds(10);
  raft::Ready ready;
  leader.tick(elected);
  REQUIRE(leader.collect(ready));
  leader.persisted(elected, ready.write);
  REQUIRE(leader.is_leader());
  kv::Store store;
  while (store.keys().revision() < 10) {
    store.put({.key = "k", .value = "v"});
    store.commit();
  }
  options.history_time = Duration();
  options.history_revisions = 3;
  AutoCompactor compactor({options, leader, store, applied, proposed, budget, *this});

  compactor.run_turn(elected);
  compactor.run_turn(elected + Duration::seconds(299));
  CHECK(proposed.list.empty());
  compactor.run_turn(elected + Duration::seconds(300));

  expected.propose_own({kv::Compact{7}}, elected);
  CHECK(proposed.list == expected.list);
}

TEST_CASE_FIXTURE(Ports, "each new leader gets the same command for a write, until its timeout") {
  Writes writes({options, *this, raft, machine, applied, *this, *this, answers, budget}, Random(1));
  writes.add(RequestId(1),
             {Writes::Kind::kCall, encoded({kv::Put{"k", "v"}}), options.call_timeout});

  writes.send(now());
  follow(NodeId(2), Term(2));
  writes.send(now());
  writes.expire(now() + options.call_timeout);

  CHECK(forwarded.at(NodeId(1)) == forwarded.at(NodeId(2)));
  take_answer<Unknown>(RequestId(1));
}

TEST_CASE_FIXTURE(Ports, "a small put of /request does not wait behind a full window of calls") {
  Writes writes({options, *this, raft, machine, applied, *this, *this, answers, budget}, Random(1));
  const auto large = encoded({kv::Put{"k", std::string(200'000, 'v')}});
  for (const RequestId call : {RequestId(1), RequestId(2)})
    writes.add(call, {Writes::Kind::kCall, large, options.call_timeout});

  writes.add(RequestId(3), {Writes::Kind::kPut, {}, kTimeout});
  writes.add(RequestId(4), {Writes::Kind::kCall, large, options.call_timeout});

  take_answer<Rejected>(RequestId(3));  // the put has reached Ports::propose()
  CHECK(writes.backlog() == 1);
}

TEST_CASE_FIXTURE(Ports, "a write whose client leaves the backlog has no effect") {
  options.forwarded_bytes_max = 1;
  Writes writes({options, *this, raft, machine, applied, *this, *this, answers, budget}, Random(1));
  for (const RequestId call : {RequestId(1), RequestId(2)})
    writes.add(call, {Writes::Kind::kCall, encoded({kv::Put{"k", "v"}}), options.call_timeout});
  writes.send(now());

  writes.cancel(RequestId(2));

  take_answer<Rejected>(RequestId(2));
  CHECK(writes.size() == 1);
}

TEST_CASE_FIXTURE(Ports, "only the limits of voters go into a call") {
  budget.on_limit(NodeId(2), {8000});
  budget.on_limit(NodeId(7), {80});
  CHECK(budget.with_limits({.memory_max = 5000}).memory_max == 1000);
  CHECK(budget.with_limits({.memory_max = 500}).memory_max == 500);
}

// Adds the dependencies of Reads: an empty WAL, and a fence at index 0. The fence lets the node
// serve local reads without asking a quorum first (core/node/log/freshness.h).
struct ReadPorts : Ports {
  storage::Wal empty_log() {
    const storage::WalOptions small{.segment_bytes = storage::kSegmentBytesMin};
    const storage::Identity identity{NodeId(0), Incarnation(1), ClusterId(1), {Incarnation(1)}};
    disk.submit({storage::DiskLane::kLog, 1, storage::Wal::format(identity, small)});
    while (disk.has_work(storage::DiskLane::kLog)) disk.step(storage::DiskLane::kLog);
    return std::move(storage::Wal::recover(disk, identity, small).value().wal);
  }

  testing::MemoryDisk disk;
  storage::Wal wal = empty_log();
  Waiters waiters{answers};
  ReadIndex read_index{raft};
  Freshness freshness{{raft, wal, applied, machine, read_index, waiters}, {.is_fence = true}};
};

TEST_CASE_FIXTURE(ReadPorts, "without a fence, a local read waits until a read index is applied") {
  Freshness crashed({raft, wal, applied, machine, read_index, waiters}, {});
  Reads reads({options, kTimeout, *this, machine, applied, crashed, read_index, answers});
  reads.add(RequestId(1), encoded({kv::Range{{"k", {}}}}), kv::Access::kLocalRead, {});

  reads.serve();
  crashed.on_granted({read_index.next_id(), Index(5)});
  reads.serve();
  CHECK(answers.list.empty());

  applied = Index(5);
  reads.serve();
  take_answer<Called>(RequestId(1));
}

TEST_CASE_FIXTURE(ReadPorts, "while long reads are delayed, short ones go on") {
  for (char key = 'a'; key <= 'z'; ++key) {
    std::vector<std::byte> put;
    kv::encode_put(as_bytes(std::string(1, key)), as_bytes("1"), put);
    REQUIRE(machine.begin(applied = applied.next(), SharedBytes::copy_of(put)).ok());
  }
  options.slice_keys = 8;
  Reads reads({options, kTimeout, *this, machine, applied, freshness, read_index, answers});
  reads.delay_long_reads(true);
  reads.add(RequestId(1), encoded({kv::Range{{"a", "z"}}}), kv::Access::kLocalRead, {});
  reads.add(RequestId(2), encoded({kv::Range{{"a", "f"}}}), kv::Access::kLocalRead, {});
  while (reads.serve()) continue;
  take_answer<Called>(RequestId(2));
  reads.delay_long_reads(false);
  while (reads.serve()) continue;
  take_answer<Called>(RequestId(1));
}

TEST_CASE_FIXTURE(ReadPorts, "a read without retry is rejected, while a call goes on") {
  Reads reads({options, kTimeout, *this, machine, applied, freshness, read_index, answers});
  const kv::Operation range{kv::Range{{"k", {}}}};
  const RequestId first = read_index.next_id();
  reads.add(RequestId(1), encoded(range), kv::Access::kRead, {});
  reads.add_without_retry(RequestId(2), range, {}, kTimeout, answer_of);
  reads.ask(now());

  SUBCASE("if Raft loses it") {
    reads.on_lost(first);
    reads.expire(now());
  }
  SUBCASE("if its index is not applied in time") {
    reads.on_granted({first, Index(5)});
    reads.serve();
    reads.expire(now() + kTimeout);
  }
  take_answer<Rejected>(RequestId(2));

  applied = Index(5);
  reads.on_granted({first.next(), applied});
  reads.serve();
  CHECK(take_answer<Called>(RequestId(1)).applied == applied);
}

}  // namespace
}  // namespace vesper::node::node_parts_test
