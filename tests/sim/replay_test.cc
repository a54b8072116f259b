// Records one of three nodes in a small simulated cluster. Its replay does the same, and every
// difference is reported with its turn.
#include "sim/replay/replay.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/hash.h"
#include "core/node/node.h"
#include "core/record/recorder.h"
#include "tests/core/properties.h"
#include "tests/sim/recorded_cluster.h"

namespace vesper::sim::replay_test {
namespace {

using recorded_cluster::kProgram;
using recorded_cluster::kSources;
using recorded_cluster::World;

Replayed replay_well(ByteView file, ReplayOptions options = {}) {
  options.program = kProgram;
  const auto result = replay(file, options);
  CAPTURE(result.ok() ? "" : result.error().message);
  REQUIRE(result.ok());
  return result.value();
}

std::string what_differs(const Replayed& replayed) {
  return replayed.difference ? replayed.difference->what : "nothing";
}

class Lines final : public TraceSink {
 public:
  void write(std::string_view line) override { lines.emplace_back(line); }
  std::vector<std::string> lines;
};

// The world that most tests use: two seconds of node 0's first life.
const World& sample() {
  static const World& world = []() -> const World& {
    static World made;
    made.run(2000);
    made.recorded().end();
    return made;
  }();
  return world;
}

TEST_CASE("the replay of a node does the same as the node, from its first start on") {
  World world;
  world.run(2000);
  world.recorded().end();
  const node::NodeView view = world.recorded().view();

  const Replayed replayed = replay_well(world.file());

  CHECK(what_differs(replayed) == "nothing");
  CHECK(replayed.turns == world.recorded().turns());
  CHECK(replayed.has_ended);
  CHECK(replayed.sources == kSources);
  CHECK_FALSE(replayed.is_cut);
  CHECK_FALSE(replayed.damage.has_value());
  CHECK(replayed.view.state_hash == view.state_hash);
  CHECK(replayed.view.applied == view.applied);
  CHECK(replayed.view.snapshot > Index(0));
  CHECK(view.applied > Index(80));
  CHECK(world.recorded().answers() > 300);
  CHECK(replayed.requests > 300);
  CHECK(replayed.frames > 300);
  CHECK(replayed.completions > 100);
  vesper::testing::count("turns replayed", replayed.turns);
}

TEST_CASE("the recording of a later life contains what the node read from its directory") {
  World world;
  world.run(2000);
  world.recorded().end();
  world.start(0);
  world.run(1500);
  world.recorded().end();
  const node::NodeView view = world.recorded().view();

  const Replayed replayed = replay_well(world.file());

  CHECK(what_differs(replayed) == "nothing");
  CHECK(replayed.turns == world.recorded().turns());
  CHECK(replayed.view.applied == view.applied);
  CHECK(replayed.view.state_hash == view.state_hash);
  CHECK(view.snapshot > Index(0));
}

TEST_CASE("a node whose recording has no more room behaves as it does without one") {
  World other;
  other.run(2000);
  bool was_cut = false;  // the room may also end between two turns
  for (std::size_t room = 50'000; room < 51'000; room += 125) {
    World full(room);
    full.run(2000);
    full.recorded().end();

    const Replayed replayed = replay_well(full.file());

    CHECK(full.recorded().view().state_hash == other.recorded().view().state_hash);
    CHECK(full.recorded().view().applied == other.recorded().view().applied);
    CHECK(what_differs(replayed) == "nothing");
    CHECK_FALSE(replayed.has_ended);
    CHECK(replayed.turns > 100);
    CHECK(replayed.turns < 2000);
    was_cut |= replayed.is_cut;
  }
  CHECK(was_cut);
}

TEST_CASE("a changed byte of an input is reported with its turn") {
  World world;
  world.run(1500);
  world.recorded().alter_frame_from = world.recorded().turns();
  world.run(300);
  world.recorded().end();

  const Replayed replayed = replay_well(world.file());

  REQUIRE(replayed.difference.has_value());
  CHECK(world.recorded().altered_in > 1500);
  CHECK(replayed.difference->turn == world.recorded().altered_in);
  CHECK(replayed.turns + 1 == replayed.difference->turn);
  CAPTURE(replayed.difference->what);
  CHECK(replayed.difference->what.find("ignores") != std::string::npos);
}

TEST_CASE("a changed answer is reported with its turn") {
  World world;
  world.recorded().alter_answer_from = 1500;
  world.run(1800);
  world.recorded().end();

  const Replayed replayed = replay_well(world.file());

  REQUIRE(world.recorded().altered_in >= 1500);
  REQUIRE(replayed.difference.has_value());
  CHECK(replayed.difference->turn == world.recorded().altered_in);
  CHECK(replayed.turns + 1 == replayed.difference->turn);
  CAPTURE(replayed.difference->what);
  CHECK(replayed.difference->what.find("an answer differs in the replay") == 0);
}

TEST_CASE("a recording that is cut off anywhere replays up to its last complete turn") {
  const ByteView file = sample().file();
  RandomStream cuts(Random(1), {Purpose::kTest});
  std::uint64_t most = 0;
  for (int i = 0; i < 60; ++i) {
    const std::size_t cut = 1000 + cuts.below(file.size() - 1000);
    CAPTURE(cut);
    const auto result = replay(file.first(cut), {.program = kProgram, .unfinished = i % 2 == 1});
    // Before its first turn has ended, there is nothing to replay.
    if (!result.ok()) {
      CHECK(result.error().message.find("ends in its first turn") != std::string::npos);
      continue;
    }
    CHECK(what_differs(result.value()) == "nothing");
    CHECK_FALSE(result.value().damage.has_value());
    CHECK_FALSE(result.value().has_ended);
    most = std::max(most, result.value().turns);
    vesper::testing::count("cuts replayed", 1);
  }
  CHECK(most > 1000);
}

TEST_CASE("a damaged recording replays up to the damage, and the error says where it is") {
  const ByteView file = sample().file();
  RandomStream places(Random(2), {Purpose::kTest});
  for (int i = 0; i < 60; ++i) {
    std::vector<std::byte> bytes(file.begin(), file.end());
    const std::size_t at = places.below(bytes.size());
    bytes[at] ^= std::byte{0x10};
    CAPTURE(at);
    const auto result = replay(bytes, {.program = kProgram});
    if (!result.ok()) {
      CHECK(result.error().message.find(" offset ") != std::string::npos);
      continue;
    }
    CHECK(what_differs(result.value()) == "nothing");
    // Damage to bytes that only fill up a block is not noticed.
    if (result.value().damage) {
      CHECK(result.value().damage->message.find(" offset ") != std::string::npos);
      CHECK_FALSE(result.value().has_ended);
    } else {
      CHECK(result.value().has_ended);
    }
  }
}

TEST_CASE("a recording of another program version is refused, and the error names both") {
  const auto result = replay(sample().file(), {.program = "other"});

  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == ErrorCode::kMismatch);
  CHECK(result.error().message.find("recorded by version test, this program is other") !=
        std::string::npos);
}

TEST_CASE("a replay can stop at a given turn or event") {
  const ByteView file = sample().file();
  Lines lines;

  const Replayed by_turn = replay_well(file, {.until_turn = 700});
  CHECK(by_turn.is_stopped);
  CHECK(by_turn.turns == 700);

  const Replayed by_event = replay_well(file, {.until_event = by_turn.events - 3, .trace = &lines});
  CHECK(by_event.is_stopped);
  CHECK(by_event.events == by_turn.events - 3);
  CHECK(by_event.turns == 699);
  REQUIRE_FALSE(lines.lines.empty());
  CHECK(lines.lines.back().find(std::to_string(by_event.events)) != std::string::npos);
  CHECK_FALSE(by_event.difference.has_value());

  const Replayed beyond = replay_well(file, {.until_turn = 1'000'000});
  CHECK_FALSE(beyond.is_stopped);
}

TEST_CASE("the trace has a line for each input and output") {
  Lines lines;

  const Replayed replayed = replay_well(sample().file(), {.trace = &lines});

  CHECK(lines.lines.size() + 1000 > replayed.events);
  for (const char* what : {"< from n1 AppendRequest", "> to n1 ", "< request ", "> answer to ",
                           "< clock", "< batch ", "> batch ", "> turn ends:", "> recovered"}) {
    CAPTURE(what);
    CHECK(std::any_of(lines.lines.begin(), lines.lines.end(), [what](const std::string& line) {
      return line.find(what) != std::string::npos;
    }));
  }
}

TEST_CASE("an incomplete last turn is replayed only on request") {
  World world;
  world.run(1000);
  // As if the process had died before the turn that handles this request.
  world.recorded().ask(node::ListMembers());

  const Replayed whole = replay_well(world.file());
  const Replayed all = replay_well(world.file(), {.unfinished = true});

  CHECK(whole.is_cut);
  CHECK(whole.turns == all.turns);
  CHECK(all.requests == whole.requests + 1);
  CHECK(what_differs(all) == "nothing");
}

}  // namespace
}  // namespace vesper::sim::replay_test
