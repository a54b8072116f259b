// How a damaged log is cut and continues. The doubt is on disk before anything is cut, wherever a
// crash interrupts this.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/storage/wal_format.h"
#include "tests/core/properties.h"
#include "tests/storage/sample_log.h"

namespace vesper::storage::wal_repair_test {
namespace {

using testing::FrozenDisk;
using testing::MemoryDisk;
using testing::SampleGroup;
using testing::start_log;

struct Strike {
  std::string file;
  std::uint64_t offset;
};

// Two places in each segment: its first group, and its middle.
std::vector<Strike> strikes(const MemoryDisk& disk, const std::string& last) {
  std::vector<Strike> places;
  for (const std::string& file : disk.names()) {
    if (file == "identity" || file > last) continue;
    places.push_back({file, 1'024 + 50});
    places.push_back({file, 5'000});
  }
  return places;
}

MemoryDisk struck(const MemoryDisk& disk, const Strike& strike) {
  MemoryDisk result = disk;
  std::vector<std::byte> bytes = result.contents(strike.file);
  const auto sector = static_cast<std::ptrdiff_t>(strike.offset / 512 * 512);
  std::fill(bytes.begin() + sector, bytes.begin() + sector + 512, kUnreadable);
  result.put(strike.file, std::move(bytes));
  return result;
}

// Runs the log on this disk until nothing is left to do, or `operations` are done.
void run(MemoryDisk& disk, Wal& wal, std::uint64_t operations = UINT64_MAX) {
  wal.flush();
  for (std::uint64_t i = 0; i < operations; ++i) {
    const DiskLane lane = disk.has_work(DiskLane::kLog) ? DiskLane::kLog : DiskLane::kBackground;
    if (!disk.has_work(lane)) return;
    if (auto done = disk.step(lane)) {
      const auto durable = wal.on_disk_done(std::move(*done));
      REQUIRE_MESSAGE(durable.ok(), durable.error().message);
      wal.flush();
    }
  }
}

TEST_CASE("a crash at any point of the cut keeps the doubt, the term and the vote") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  const raft::HardState hard_state = groups.back().after.hard_state;
  std::uint64_t crashes = 0;
  for (const Strike& strike : strikes(groups.back().disk, groups.back().file)) {
    const MemoryDisk damaged = struck(groups.back().disk, strike);
    MemoryDisk first_disk = damaged;
    const auto first = start_log(first_disk);
    REQUIRE(first.ok());
    if (!first.value().doubt) continue;  // only a mark is damaged, so nothing is lost
    const std::size_t kept = first.value().entries.size();

    for (std::uint64_t operations = 0;; ++operations) {
      MemoryDisk disk = damaged;
      auto life = start_log(disk);
      REQUIRE(life.ok());
      run(disk, life.value().wal, operations);
      const bool is_over = !life.value().wal.is_cutting();
      for (std::uint64_t choice = 0; choice < 4; ++choice) {
        MemoryDisk after = disk.after_crash([&](std::size_t i) {
          return choice == 0 ? false : choice == 1 ? true : (i + choice) % 2 == 0;
        });
        ++crashes;
        auto again = start_log(after);
        INFO(strike.file << " at " << strike.offset << ", " << operations << " operations, choice "
                         << choice);
        REQUIRE(again.ok());
        REQUIRE(again.value().doubt.has_value());
        CHECK(again.value().doubt->hard_state == hard_state);
        CHECK(again.value().hard_state == hard_state);
        CHECK(again.value().entries.size() == kept);
        // The cut can be finished after the crash.
        run(after, again.value().wal);
        const auto end = Wal::recover(after, testing::formed_identity(), testing::small_segments());
        REQUIRE(end.ok());
        CHECK(end.value().entries.size() == kept);
        CHECK(end.value().hard_state == hard_state);
      }
      if (is_over) break;
    }
  }
  CHECK(crashes > 100);
  testing::count("crashes in a cut", crashes);
}

// A node starts on this damaged disk, writes, is repaired, and starts again. False: there is
// nothing to repair, or the log is refused.
bool goes_on_after_repair(MemoryDisk disk) {
  auto life = start_log(disk);
  if (!life.ok() || !life.value().doubt) return false;
  const raft::HardState hard_state = life.value().doubt->hard_state;
  const std::uint64_t kept = life.value().entries.size();
  raft::Ready ready;
  ready.write = WriteId(1);
  ready.hard_state = raft::HardState{hard_state.term.next(), {}};
  for (std::uint64_t i = 1; i <= 30; ++i) {
    ready.entries.push_back(testing::entry_of(hard_state.term.next(), Index(kept + i), 900));
  }
  life.value().wal.append(ready);
  run(disk, life.value().wal);

  auto next = start_log(disk);
  REQUIRE(next.ok());
  REQUIRE(next.value().doubt.has_value());
  CHECK(next.value().doubt->hard_state == hard_state);  // not the new term, which repairs it
  CHECK(next.value().hard_state == *ready.hard_state);
  CHECK(next.value().entries.size() == kept + 30);
  next.value().wal.end_doubt();
  run(disk, next.value().wal);

  const auto last = start_log(disk);
  REQUIRE(last.ok());
  CHECK_FALSE(last.value().doubt.has_value());
  CHECK(last.value().entries.size() == kept + 30);
  CHECK_FALSE(disk.has("doubt"));
  return true;
}

TEST_CASE("writes after a cut are recovered, and the doubt stays until it is ended") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  std::size_t repaired = 0;
  for (const Strike& strike : strikes(groups.back().disk, groups.back().file)) {
    CAPTURE(strike.file);
    if (goes_on_after_repair(struck(groups.back().disk, strike))) ++repaired;
  }
  CHECK(repaired > 3);
}

TEST_CASE("writes after a cut are recovered even if two segments were damaged") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  const MemoryDisk& whole = groups.back().disk;
  const std::vector<std::byte> last = whole.contents(groups.back().file);
  std::size_t repaired = 0;
  for (const std::string& zeroed : whole.names()) {
    for (const std::string& other : whole.names()) {
      if (zeroed == "identity" || other == "identity" || zeroed == other) continue;
      for (const std::uint64_t from : {1'024U, 4'096U}) {
        for (const std::size_t size : {std::size_t{0}, std::size_t{5'000}, last.size()}) {
          CAPTURE(zeroed);
          CAPTURE(other);
          MemoryDisk disk = whole;
          std::vector<std::byte> bytes = disk.contents(zeroed);
          std::fill(bytes.begin() + static_cast<std::ptrdiff_t>(from), bytes.end(), std::byte{0});
          disk.put(zeroed, bytes);
          bytes = disk.contents(other);
          bytes.resize(size);
          disk.put(other, bytes);
          if (goes_on_after_repair(disk)) ++repaired;
        }
      }
    }
  }
  CHECK(repaired > 10);
}

TEST_CASE("an old segment that reappears changes neither term nor vote") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  const std::string old_name = groups.back().file;
  const std::vector<std::byte> old_segment = groups.back().disk.contents(old_name);
  // The log is lost and starts again.
  MemoryDisk disk = struck(groups.back().disk, {"segment-0000000000000001.log", 1'024});
  {
    auto log = start_log(disk);
    REQUIRE(log.ok());
    run(disk, log.value().wal);
    raft::Ready ready;
    ready.write = WriteId(1);
    ready.hard_state = raft::HardState{Term(1'000), NodeId(2)};
    log.value().wal.append(ready);
    run(disk, log.value().wal);
    log.value().wal.end_doubt();
    run(disk, log.value().wal);
  }
  REQUIRE_FALSE(disk.has("doubt"));
  REQUIRE_FALSE(disk.has(old_name));

  disk.put(old_name, old_segment);

  const auto log = start_log(disk);
  REQUIRE(log.ok());
  REQUIRE(log.value().doubt);
  CHECK(log.value().hard_state == raft::HardState{Term(1'000), NodeId(2)});
  // The doubt covers everything that the node promised, not only what the old segment shows.
  CHECK(log.value().doubt->hard_state == log.value().hard_state);
}

TEST_CASE("a doubt is read as it was written, and a damaged doubt file is refused by its name") {
  const Doubt doubt{.hard_state = {Term(7), NodeId(2)},
                    .first = Index(20),
                    .last = Index(41),
                    .where = "segment-0000000000000002.log at offset 1024: a test",
                    .cut = LogCut{.segment = 2, .offset = 1024},
                    .may_lack_votes = true};
  MemoryDisk disk;
  testing::run_to_end(disk, write_doubt(doubt, testing::formed_identity().incarnation));
  REQUIRE(read_doubt(disk, testing::formed_identity().incarnation).ok());
  CHECK(read_doubt(disk, testing::formed_identity().incarnation).value() == doubt);
  CHECK(read_doubt(disk, Incarnation(5)).error().code == ErrorCode::kMismatch);

  FrozenDisk frozen(disk);
  const std::size_t size = frozen.bytes("doubt").size();
  for (std::size_t bit = 0; bit < 8 * size; ++bit) {
    frozen.bytes("doubt")[bit / 8] ^= std::byte{1} << (bit % 8);
    const auto read = read_doubt(frozen, testing::formed_identity().incarnation);
    frozen.bytes("doubt")[bit / 8] ^= std::byte{1} << (bit % 8);
    REQUIRE_FALSE(read.ok());
    CHECK(read.error().message.starts_with("doubt at offset 0: "));
  }
  for (std::size_t end = 0; end < size; ++end) {
    frozen.cut("doubt", end);
    REQUIRE_FALSE(read_doubt(frozen, testing::formed_identity().incarnation).ok());
  }
  testing::run_to_end(disk, remove_doubt());
  CHECK_FALSE(read_doubt(disk, testing::formed_identity().incarnation).value().has_value());
}

// Found by hunt, seed 887491746443: the segment after it stood there already.
TEST_CASE("a crash while a damaged empty segment is made again leaves no gap") {
  const std::string ready = "segment-0000000000000004.log";
  const auto recover = [](Disk& disk) {
    return Wal::recover(disk, testing::formed_identity(), testing::small_segments());
  };
  MemoryDisk disk = testing::sample_log().back().disk;
  std::vector<DiskOp> ops;
  format::add_create_segment(testing::formed_identity(), 5, kSegmentBytesMin, ops);
  testing::run_to_end(disk, std::move(ops));
  std::vector<std::byte> damaged = disk.contents(ready);
  damaged.back() = std::byte{1};
  disk.put(ready, std::move(damaged));
  auto recovered = recover(disk);
  REQUIRE(recovered.ok());

  recovered.value().wal.flush();

  while (disk.has_work(DiskLane::kBackground)) {
    disk.step(DiskLane::kBackground);
    REQUIRE(disk.unsynced() < 10);
    for (std::size_t kept = 0; kept < std::size_t{1} << disk.unsynced(); ++kept) {
      MemoryDisk crashed = disk.after_crash([&](std::size_t i) { return (kept >> i & 1) != 0; });
      CHECK(recover(crashed).ok());
    }
  }
}

}  // namespace
}  // namespace vesper::storage::wal_repair_test
