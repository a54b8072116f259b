// Starts a node on a data directory in which any bit is flipped, or any file is cut at any byte. It
// must start with all its data, or start in doubt, so that its peers repair it, or refuse to start
// with an error that names the file. There are two directories: one with the log from its
// beginning, and one whose log begins where the snapshot ends.
#include <doctest/doctest.h>

#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/raft/configuration.h"
#include "core/snapshot/writer.h"
#include "core/storage/snapshot_format.h"
#include "core/store/command.h"
#include "core/store/state_machine.h"
#include "tests/core/properties.h"
#include "tests/storage/log_history.h"
#include "tests/storage/still_world.h"

namespace vesper::storage::data_directory_test {
namespace {

using testing::FrozenDisk;
using testing::MemoryDisk;

constexpr std::uint64_t kEntries = 30;
constexpr std::uint64_t kSnapshot = 12;
constexpr raft::HardState kHardState{Term(3), NodeId(1)};

raft::Entry put(std::uint64_t index) {
  std::vector<std::byte> payload;
  const std::string value = "\"" + std::string(1'000, static_cast<char>('a' + index % 26)) + "\"";
  kv::encode_put(as_bytes("key" + std::to_string(index)), as_bytes(value), payload);
  return raft::Entry::make({Term(2), Index(index)}, raft::EntryKind::kCommand, payload);
}

void add_snapshot(MemoryDisk& disk) {
  kv::StateMachine machine;
  std::uint64_t log_bytes = 0;
  for (std::uint64_t i = 1; i <= kSnapshot; ++i) {
    const raft::Entry entry = put(i);
    log_bytes += entry.record().size();
    REQUIRE(machine.apply(entry.index(), entry.shared_payload()).ok());
  }
  const SharedBytes file = node::whole_snapshot(
      {.cluster = testing::formed_identity().cluster,
       .last = {Term(2), Index(kSnapshot)},
       .log_bytes = log_bytes},
      raft::Configuration::of_founders(testing::formed_identity().founders), machine);
  disk.put(snapshot_name(Index(kSnapshot)), {file.view().begin(), file.view().end()});
}

MemoryDisk directory(bool is_compacted) {
  MemoryDisk disk = testing::formatted_disk(testing::formed_identity(), testing::small_segments());
  testing::History history;
  std::string problem;
  auto life = testing::Life::begin(disk, history, testing::small_segments(), problem);
  REQUIRE(life.has_value());
  for (std::uint64_t i = 1; i <= kEntries; ++i) {
    raft::Ready ready;
    if (i == 1) ready.hard_state = raft::HardState{Term(2), NodeId(0)};
    if (i == kEntries) ready.hard_state = kHardState;
    ready.entries.push_back(put(i));
    life->write(std::move(ready));
    life->settle();
  }
  add_snapshot(disk);
  if (is_compacted) life->wal().compact(Index(kSnapshot));
  life->settle();
  return disk.after_crash([](std::size_t) { return true; });
}

testing::Started start(Disk& disk, const std::optional<node::Frame>& frame = {}) {
  node::NodeConfig config;
  config.id = NodeId(3);
  config.cluster_size = 5;
  config.wal = testing::small_segments();
  return testing::start_on(disk, std::move(config), frame);
}

struct Counts {
  std::uint64_t whole = 0;
  std::uint64_t doubt = 0;
  std::uint64_t refused = 0;
};

// Returns what is wrong. Empty: nothing.
std::string judge(Disk& disk, const std::string& file, Counts& counts) {
  const testing::Started started = start(disk);
  if (!started.status.ok()) {
    ++counts.refused;
    const std::string& message = started.status.error().message;
    return message.find(file) == std::string::npos ? "refused without the file: " + message : "";
  }
  const node::NodeView& view = started.view;
  if (view.term != kHardState.term || view.vote != kHardState.vote) return "a vote is forgotten";
  if (view.doubt) {
    ++counts.doubt;
    return view.doubt->where.find(file) == std::string::npos ? "elsewhere: " + view.doubt->where
                                                             : "";
  }
  ++counts.whole;
  return view.last == Index(kEntries) ? "" : "entries are lost";
}

std::uint64_t step() {
  const char* given = std::getenv("VESPER_FLIP_STEP");
  return given == nullptr ? 1 : std::strtoull(given, nullptr, 10) | 1;
}

// "segment", "snapshot" or "identity".
std::string kind_of(const std::string& file) {
  return file.substr(0, file.find('-'));
}

void note(const std::string& label, const Counts& counts) {
  testing::count(label + ", whole", counts.whole);
  testing::count(label + ", doubt", counts.doubt);
  testing::count(label + ", refused", counts.refused);
}

TEST_CASE("any flipped bit of a data directory is harmless, leads to a doubt, or is reported") {
  for (const bool is_compacted : {false, true}) {
    const MemoryDisk whole = directory(is_compacted);
    FrozenDisk disk(whole);
    REQUIRE(start(disk).view.last == Index(kEntries));
    for (const std::string& file : whole.names()) {
      Counts counts;
      // wal_salvage_test flips every bit of the log, so fewer are enough here.
      const std::uint64_t stride = file.starts_with("segment") ? 7 * step() : step();
      for (std::uint64_t bit = 0; bit < 8 * disk.bytes(file).size(); bit += stride) {
        const auto flip = [&] { disk.bytes(file)[bit / 8] ^= std::byte{1} << (bit % 8); };
        flip();
        const std::string problem = judge(disk, file, counts);
        flip();
        if (!problem.empty()) FAIL(file << ": bit " << bit << ": " << problem);
      }
      note("flips of a directory's " + kind_of(file), counts);
    }
  }
}

TEST_CASE("any cut or missing file is harmless, leads to a doubt, or is reported") {
  for (const bool is_compacted : {false, true}) {
    const MemoryDisk whole = directory(is_compacted);
    for (const std::string& file : whole.names()) {
      FrozenDisk disk(whole);
      Counts counts;
      const std::uint64_t stride = file.starts_with("segment") ? 5 * step() : step();
      for (std::size_t size = 0; size < whole.contents(file).size(); size += stride) {
        disk.cut(file, size);
        const std::string problem = judge(disk, file, counts);
        if (!problem.empty()) FAIL(file << " cut at " << size << ": " << problem);
      }
      MemoryDisk without = whole;
      without.remove(file);
      const bool is_snapshot = snapshot_of(file).has_value();
      // A complete log needs no snapshot, and does not show that there was one.
      const std::string problem =
          judge(without, is_snapshot && is_compacted ? "segment-" : file, counts);
      if (!problem.empty()) FAIL(file << " removed: " << problem);
      note("cuts of a directory's " + kind_of(file), counts);
    }
  }
}

TEST_CASE("a node stops if its data directory is not the one in the list of members") {
  MemoryDisk disk = directory(false);
  disk.remove(snapshot_name(Index(kSnapshot)));
  Identity identity = testing::formed_identity();
  const node::Frame heartbeat{.cluster = identity.cluster,
                              .incarnation = identity.founders[1],
                              .from = NodeId(1),
                              .to = identity.node,
                              .body = raft::Message{NodeId(1), identity.node, kHardState.term,
                                                    raft::HeartbeatRequest{Index(0), Round(1)}}};
  CHECK(start(disk, heartbeat).view.phase == node::Phase::kRunning);

  identity.founders[identity.node.value()] = Incarnation(7);
  testing::run_to_end(disk, write_identity(identity));
  CHECK(start(disk, heartbeat).view.phase == node::Phase::kStopped);
}

TEST_CASE("a node in doubt votes for a leader that campaigns again, unless it may lack votes too") {
  const Identity identity = testing::formed_identity();
  const NodeId leader(1);
  const node::Frame request{
      .cluster = identity.cluster,
      .incarnation = identity.founders[leader.value()],
      .from = leader,
      .to = identity.node,
      .body = raft::Message{leader, identity.node, kHardState.term.next(),
                            raft::VoteRequest{{kHardState.term, Index(99)}, true, true}}};
  for (const bool may_lack_votes : {false, true}) {
    CAPTURE(may_lack_votes);
    MemoryDisk disk = directory(false);
    const Doubt doubt{.hard_state = kHardState,
                      .first = Index(kEntries + 1),
                      .last = Index(kEntries + 1),
                      .where = "a test",
                      .cut = {},
                      .may_lack_votes = may_lack_votes};
    testing::run_to_end(disk, write_doubt(doubt, identity.incarnation));

    const testing::Started started = start(disk, request);

    REQUIRE(started.status.ok());
    CHECK(started.view.term == kHardState.term.next());
    CHECK(started.view.vote == (may_lack_votes ? std::nullopt : std::optional(leader)));
  }
}

}  // namespace
}  // namespace vesper::storage::data_directory_test
