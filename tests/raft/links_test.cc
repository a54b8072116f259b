// A leader and a follower at the ends of a link with a delay and a rate, in virtual time: how well
// entries and snapshots fill the link, how much data queues up in the link, and what is sent twice.
#include <doctest/doctest.h>

#include <map>

#include "core/raft/codec.h"
#include "tests/raft/bench.h"

namespace vesper::raft::testing::links_test {
namespace {

constexpr std::size_t kPiece = limits::kSnapshotChunkBytes;
constexpr Duration kStep = Duration::milliseconds(1);

struct Route {
  std::int64_t round_trip_ms;
  std::int64_t mbit;
  const char* why = "";
  Duration time_for(std::size_t bytes) const {
    return Duration::nanoseconds(static_cast<std::int64_t>(bytes) * 8000 / mbit);
  }
};

// Node 0 leads term 3. Node 1 is empty and far away; node 2 answers at once.
struct Pair {
  Pair(Route by, std::uint64_t pieces)
      : route(by),
        snapshot(pieces == 0 ? SnapshotId() : SnapshotId{at(2, 4), pieces * kPiece, 1}),
        leader({.term = 2, .snapshot = snapshot}) {
    leader.elect();
    while (!follower.raft().leader()) step();
  }

  void step() {
    leader.elapse(kStep);
    follower.elapse(kStep);
    use_disks();
    while (!on_the_way.empty() && on_the_way.begin()->first <= leader.now()) {
      const Message message = std::move(on_the_way.extract(on_the_way.begin()).mapped());
      if (drops_while_storing && stored < follower.chunks_received().size() &&
          std::holds_alternative<SnapshotRequest>(message.body))
        continue;
      Bench& to = message.to == NodeId(0) ? leader : follower;
      to.receive(message.from.value(), message.term.value(), message.body);
    }
    leader.receive(2, 3, accepted(leader.raft().log().last_index().value()));
    for (Bench* node : {&leader, &follower}) {
      for (const Message& message : node->settle()) send(message);
    }
  }
  void use_disks() {
    while (read < leader.chunks_wanted().size())
      leader.raft().chunk_read(leader.now(), leader.chunks_wanted()[read++], piece);
    if (stored == follower.chunks_received().size()) stored_at = leader.now() + storing;
    if (leader.now() < stored_at) return;
    stored_at = leader.now() + storing;
    const std::uint64_t next = follower.chunks_received()[stored++].offset + kPiece;
    if (next < snapshot.bytes) return follower.raft().chunk_stored(follower.now(), snapshot, next);
    REQUIRE(follower.raft().restore(follower.now(), snapshot, follower.raft().configuration()));
  }
  void send(const Message& message) {
    if (message.to == NodeId(2)) return;
    std::vector<std::byte> bytes;
    encode_message(message, bytes);
    pieces_sent += std::holds_alternative<SnapshotRequest>(message.body) ? 1U : 0U;
    Instant leaves = leader.now();
    if (carries_data(bytes.front()))
      leaves = free_at = std::max(free_at, leaves) + route.time_for(bytes.size());
    on_the_way.emplace(leaves + Duration::milliseconds(route.round_trip_ms / 2), message);
  }

  void write(std::size_t pieces) {
    for (std::size_t i = 0; i < 4 * pieces; ++i)
      REQUIRE(leader.propose(std::string(kPiece / 4, 'x')));
  }
  void run(Duration time) {
    for (const Instant end = leader.now() + time; leader.now() < end;) step();
  }
  bool has_caught_up() const { return follower.raft().log().last() == leader.raft().log().last(); }

  Route route;
  Duration storing = kStep * 2;
  bool drops_while_storing = false;  // as release 0.2.0 does
  const SnapshotId snapshot;
  const SharedBytes piece = SharedBytes::copy_of(std::vector<std::byte>(kPiece));
  Bench leader;
  Bench follower{{.term = 3}, {.id = NodeId(1)}};
  std::multimap<Instant, Message> on_the_way;
  Instant free_at;
  Instant stored_at;
  std::size_t read = 0;
  std::size_t stored = 0;
  std::size_t pieces_sent = 0;
};

TEST_CASE("a snapshot uses four fifths of its link, and no piece is sent twice") {
  const Route rows[] = {{100, 100, "between regions"}, {300, 20, "around the world"}};
  table(rows, [](const Route& route) {
    Pair pair(route, 120);
    pair.run(route.time_for(120 * kPiece) * 5 / 4);
    CHECK(pair.has_caught_up());
    CHECK(pair.pieces_sent == 120);
  });
}

TEST_CASE("pieces that take longer than an election timeout are not sent again") {
  Pair pair({100, 100}, 8);
  SUBCASE("on the link") {
    pair.route.mbit = 1;
  }
  SUBCASE("on the disk") {
    pair.storing = Duration::seconds(2);
  }
  pair.run(Duration::seconds(18));
  CHECK(pair.has_caught_up());
  CHECK(pair.pieces_sent == 8);
}

TEST_CASE("a snapshot goes on after a broken connection, and regains its speed") {
  Pair pair({100, 100}, 120);
  pair.run(Duration::seconds(1));
  pair.on_the_way.clear();
  pair.run(Duration::milliseconds(3500));
  CHECK(pair.has_caught_up());
  CHECK(pair.pieces_sent <= 120 + limits::kInflightChunks);
}

TEST_CASE("a follower that takes one piece at a time gets its snapshot") {
  Pair pair({10, 1000}, 120);
  pair.storing = kStep * 10;
  pair.drops_while_storing = true;
  pair.run(Duration::seconds(6));
  CHECK(pair.has_caught_up());
  CHECK(pair.pieces_sent <= 120 + 4 * limits::kInflightChunks);
}

TEST_CASE("a follower whose disk hangs keeps no more than a window of pieces") {
  Pair pair({10, 1000}, 120);
  for (std::size_t i = 0; i < 120; ++i)
    pair.follower.receive(0, 3, SnapshotRequest{pair.snapshot, i * kPiece, pair.piece});
  CHECK(pair.follower.raft().chunk_memory() == limits::kInflightBytes);
  CHECK(pair.follower.collect().chunks_received.size() == 1);
}

TEST_CASE("the window of entries follows the link") {
  Pair pair({2, 1000}, 0);
  pair.write(20);
  pair.run(Duration::seconds(1));
  SUBCASE("it fills one that has become longer") {
    pair.route = {100, 100};
    pair.write(120);
    pair.run(pair.route.time_for(120 * kPiece) + Duration::seconds(1));
    CHECK(pair.has_caught_up());
  }
  SUBCASE("little waits in one that has become slower") {
    pair.route = {100, 10};
    pair.write(60);
    pair.run(Duration::seconds(10));
    CHECK(pair.free_at > pair.leader.now());
    CHECK(pair.free_at < pair.leader.now() + Duration::seconds(1));
  }
}

TEST_CASE("small writes in every turn of a long round trip do not wait for the window") {
  Pair pair({300, 100}, 0);
  pair.run(Duration::seconds(1));
  for (int i = 0; i < 500; ++i) {
    REQUIRE(pair.leader.propose());
    pair.step();
  }
  pair.run(Duration::milliseconds(152));
  CHECK(pair.has_caught_up());
}

TEST_CASE("the entries after a snapshot are needed until its receiver has caught up") {
  Pair pair({100, 100}, 8);
  Raft& raft = pair.leader.raft();
  pair.write(40);
  while (pair.stored == 0) pair.step();
  const Index last = raft.log().last_index();
  raft.compact({raft.log().last(), kPiece, 2}, Index(4));
  CHECK(needed_after(raft, Index(4)) == Index(4));
  CHECK(needed_after(raft, Index(5)) == last);

  while (sends_snapshot(raft, pair.snapshot)) pair.step();
  CHECK(needed_after(raft, Index(0)) == Index(4));
  pair.run(Duration::milliseconds(400));
  CHECK(needed_after(raft, Index(0)) > Index(4));
  CHECK(needed_after(raft, Index(0)) < last);

  SUBCASE("it catches up") {}
  SUBCASE("it falls silent") {
    pair.route.round_trip_ms = 100'000;
  }
  pair.run(Duration::seconds(2));
  REQUIRE(pair.leader.propose());
  CHECK(needed_after(raft, Index(0)) == last.next());
}

TEST_CASE("a read does not wait for the round trip of an earlier round") {
  Pair pair({100, 100}, 0);
  for (std::uint64_t read = 1; read <= 7; ++read) {
    REQUIRE(pair.leader.raft().read_index(RequestId(read)).ok());
    pair.run(Duration::milliseconds(107));
    CHECK(pair.leader.reads().size() == read);
  }
}

}  // namespace
}  // namespace vesper::raft::testing::links_test
