// A node takes over the directories of earlier releases, and never skips what it cannot read. The
// test plays the other members of the fixtures' cluster (fixture.h).
#include <doctest/doctest.h>

#include "core/migration/plain_pairs.h"
#include "core/offline/survivor.h"
#include "core/raft/raft.h"
#include "tests/storage/fixture.h"

namespace vesper::storage::upgrade_test {
namespace {

using testing::MemoryDisk;
using Bytes = std::vector<std::byte>;

constexpr LogPosition kFixtureEnd{Term(5), Index(64)};

Bytes raise_to(ClusterVersion version) {
  Bytes bytes;
  kv::encode_raise({version}, bytes);
  return bytes;
}

Bytes put_of(std::string_view key, std::string_view json,
             std::optional<kv::IdempotencyKey> once = {}) {
  Bytes bytes;
  kv::encode_put(as_bytes(key), as_bytes(json), bytes, once);
  return bytes;
}

// Runs the node n1 on the given data directory. The test sends it messages as n2.
class Member final : node::Clock, node::Network, node::Clients, node::Observer {
 public:
  explicit Member(MemoryDisk directory) : disk(std::move(directory)) { REQUIRE(node.open().ok()); }

  void hear(node::FrameBody body) {
    Bytes bytes;
    node::encode_frame({node.view().cluster, Incarnation(0xc0c1c2c3c4c5c6c7), NodeId(2), NodeId(1),
                        std::move(body)},
                       bytes);
    node.on_message(SharedBytes::copy_of(bytes));
    node.run_turn();
  }
  void hear_in_next_term(raft::MessageBody body) {
    hear(raft::Message{NodeId(2), NodeId(1), Term(6), std::move(body)});
  }
  void commit(const std::vector<Bytes>& commands) {
    raft::AppendRequest append{kFixtureEnd, kFixtureEnd.index};
    for (const Bytes& command : commands) {
      append.commit = append.commit.next();
      append.entries.push_back(
          raft::Entry::make({Term(6), append.commit}, raft::EntryKind::kCommand, command));
    }
    hear_in_next_term(std::move(append));
  }
  // Runs one pending disk operation. Returns false if none is pending.
  bool step() {
    const DiskLane lane = disk.has_work(DiskLane::kLog) ? DiskLane::kLog : DiskLane::kBackground;
    if (!disk.has_work(lane)) return false;
    if (auto done = disk.step(lane)) node.on_disk_done(std::move(*done));
    node.run_turn();
    return true;
  }
  void settle() {
    node.run_turn();
    while (step()) continue;
  }
  void lead() {
    time_ = time_ + Duration::seconds(10);
    settle();
    hear_in_next_term(raft::PreVoteReply{true});
    settle();
    hear_in_next_term(raft::VoteReply{true});
    REQUIRE(node.view().role == node::Role::kLeader);
  }
  // Lets the leader commit up to `match`, and confirms its reads.
  void acknowledge(Index match) {
    hear_in_next_term(raft::AppendReply{.accepted = true, .match = match});
    settle();
    time_ = time_ + node.config().raft.heartbeat_interval;
    settle();
    hear_in_next_term(raft::HeartbeatReply{std::get<raft::Leader>(node.raft()->role()).last_round});
    settle();
  }

 private:
  Instant now() const override { return time_; }
  void send(NodeId /*to*/, ByteView /*frame*/) override {}
  void meet(const node::AddressRecord& /*members*/) override {}
  void answer(RequestId /*request*/, const node::Answer& /*answer*/) override {}
  Instant time_ = Instant::from_nanoseconds(1);

 public:
  MemoryDisk disk;
  node::Node node{{.id = NodeId(1),
                   .cluster_size = 3,
                   .wal = {.segment_bytes = kSegmentBytesMin},
                   .check_interval = Duration()},
                  {*this, *this, disk, *this, *this, Random(1)}};
};

void check_whole(const node::Node& node) {
  CHECK(node.view().applied == Index(66));
  CHECK_FALSE(node.view().doubt);
  CHECK(node.view().sessions == 2);
  CHECK(node.view().configuration == Index(55));
  CHECK(node.versions().cluster == kOldestLiveVersion);
  for (std::uint64_t index = 58; index < 65; ++index) {
    const kv::Record* record =
        node.machine()->store().get(testing::fixture_key(index % testing::kFixtureKeys));
    REQUIRE(record != nullptr);
    CHECK(record->value() == testing::fixture_value(index));
  }
}

TEST_CASE("a directory of each release is whole after a crash at any step of its upgrade") {
  const std::vector<Bytes> commands{raise_to(kOldestLiveVersion), put_of("new", "1")};
  for (const std::string directory : {"../format-1/member", "member"}) {
    CAPTURE(directory);
    Member first(testing::fixture_directory(directory));
    first.commit(commands);
    do {
      CAPTURE(first.disk.steps());
      // The bits of `kept` say which of the first four unsynced changes survive the crash. Later
      // changes repeat that pattern.
      for (unsigned kept = 0; kept < 16; ++kept) {
        Member again(
            first.disk.after_crash([&](std::size_t i) { return (kept >> i % 4 & 1) != 0; }));
        const bool has_raise = again.node.view().last > kFixtureEnd.index;
        if (has_raise) CHECK(read_identity(again.disk).value()->format == kOldestLiveVersion);
        again.settle();
        again.commit(commands);
        again.settle();
        check_whole(again.node);
      }
    } while (first.step());
    check_whole(first.node);
    CHECK(read_identity(first.disk).value()->format == kOldestLiveVersion);
  }
}

TEST_CASE("the first leader appends the raise, and serves nobody until that entry is applied") {
  for (const std::string directory : {"../format-1/member", "member"}) {
    CAPTURE(directory);
    Member member(testing::fixture_directory(directory));
    member.lead();
    member.node.on_request(RequestId(1), node::Put{"k", "1"});
    member.settle();
    REQUIRE(member.node.view().last == Index(66));
    CHECK(kv::raises_to(member.node.raft()->log().at(Index(66)).payload()) == kOldestLiveVersion);

    member.acknowledge(Index(65));
    CHECK(member.node.view().applied == Index(65));
    CHECK_FALSE(member.node.view().is_current);
    member.node.on_request(RequestId(2), node::Put{"k", "1"});
    CHECK(member.node.view().last == Index(66));

    member.acknowledge(Index(66));
    CHECK(member.node.view().is_current);
    member.node.on_request(RequestId(3), node::Put{"k", "1"});
    CHECK(member.node.view().last == Index(67));
  }
}

TEST_CASE("a node continues a doubt of format 1") {
  MemoryDisk disk = testing::fixture_directory("../format-1/doubtful");
  const testing::Started started = testing::start_on(disk, NodeId(2));
  REQUIRE(started.view.doubt);
  CHECK(started.view.doubt->last == Index(9));
}

TEST_CASE("a committed entry that cannot be read stops the node, and nothing after it is applied") {
  Bytes longer_put;
  kv::encode_call({.operation = as_bytes(std::string_view("\1\1k\1v\0\0\0\0\0", 10))}, longer_put);
  for (const Bytes& unreadable :
       {Bytes{std::byte{99}}, longer_put, raise_to(kNewestVersion.next())}) {
    Member member(testing::fixture_directory("member"));
    member.commit({unreadable, put_of("later", "1")});
    member.settle();

    REQUIRE(member.node.stopped());
    CHECK(member.node.stop_reason().message.starts_with("entry 65 of term 6 cannot be applied"));
    CHECK(member.node.view().applied == kFixtureEnd.index);
  }
}

TEST_CASE("recovery from a directory does not skip an entry that cannot be read") {
  Member member(testing::fixture_directory("member"));
  member.settle();
  member.commit({Bytes{std::byte{99}}, put_of("later", "1")});
  member.settle();

  const auto refused = node::read_survivor(member.disk, node::IfDamaged::kRefuse);
  const auto accepted = node::read_survivor(member.disk, node::IfDamaged::kTakeIntactPrefix);

  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().message.starts_with("entry 65 of term 6"));
  REQUIRE(accepted.ok());
  CHECK(accepted.value().last == kFixtureEnd);
}

TEST_CASE("a leader appends no operation that it cannot read, from a client or from a member") {
  Member member(testing::fixture_directory("member"));
  member.lead();
  member.settle();
  member.acknowledge(Index(66));
  const auto offer = [&](std::string_view operation, std::uint64_t number) {
    Bytes call;
    kv::encode_call({kv::Origin{NodeId(2), 1, number}, 0, as_bytes(operation)}, call);
    member.node.on_request(RequestId(number), node::Call{operation});
    member.hear(node::Forward{SharedBytes::copy_of(call)});
    return member.node.view().last;
  };
  CHECK(offer("\77", 1) == Index(66));
  CHECK(offer("\4\2", 2) == Index(68));  // a compaction
}

TEST_CASE("in version 1, the state depends on the pairs and not on their history") {
  const auto after = [](const std::vector<Bytes>& commands) {
    kv::StateMachine machine({}, migration::kVersion1);
    Index index;
    for (const Bytes& each : commands) {
      index = index.next();
      REQUIRE(machine.apply(index, SharedBytes::copy_of(each)).ok());
    }
    const kv::Table& keys = machine.store().keys();
    return std::tuple(machine.state_hash(), keys.revision(), keys.live_memory(),
                      keys.history_memory(), keys.capture_bytes());
  };
  const Bytes raise = raise_to(kOldestLiveVersion);
  const auto direct = after({put_of("b", "2"), put_of("a", "3"), raise, put_of("a", "4")});
  CHECK(after({put_of("a", "100"), put_of("b", "2"), put_of("a", "3"), raise, put_of("a", "4")}) ==
        direct);
  CHECK(after({put_of("b", "5"), put_of("a", "3"), raise, put_of("a", "4")}) != direct);
}

TEST_CASE("a string of version 1 becomes its text, and other values stay JSON") {
  CHECK(migration::text_of_json_string(R"("")") == "");
  CHECK(migration::text_of_json_string(R"("a\"\\\/\b\f\n\r\t")") == "a\"\\/\b\f\n\r\t");
  CHECK(migration::text_of_json_string(R"("\u0041\u00e9\u20AC\ud83d\ude00")") ==
        "A\u00e9\u20ac\U0001f600");
  for (const char* other : {"1", "\"", R"(["a"])", R"("\ud83d")", R"("\ude00\ude00")", R"("\x")"})
    CHECK_FALSE(migration::text_of_json_string(other).has_value());
}

}  // namespace
}  // namespace vesper::storage::upgrade_test
