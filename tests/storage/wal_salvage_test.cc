// A log that its disk has damaged: what is salvaged, and what is known about the rest.
#include <doctest/doctest.h>

#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "core/storage/wal_format.h"
#include "tests/core/properties.h"
#include "tests/storage/sample_log.h"

namespace vesper::storage::wal_salvage_test {
namespace {

using testing::FrozenDisk;
using testing::LogState;
using testing::MemoryDisk;
using testing::SampleGroup;
using testing::start_log;

const Identity& identity() {
  static const Identity kIdentity = testing::formed_identity();
  return kIdentity;
}

// Whether this log existed at some moment. Its term and vote must be the last ones.
bool is_earlier_log(const RecoveredLog& log, const std::vector<SampleGroup>& groups,
                    const raft::HardState& last) {
  if (log.hard_state != last) return false;
  if (log.entries.empty() && log.base.index == Index(0)) return true;
  for (const SampleGroup& group : groups) {
    LogState state = group.after;
    state.hard_state = last;
    if (state.is_in(log)) return true;
  }
  return false;
}

struct Counts {
  std::uint64_t whole = 0;
  std::uint64_t doubt = 0;
  std::uint64_t refused = 0;
};

void note(const std::string& label, const Counts& counts) {
  testing::count(label + ": whole", counts.whole);
  testing::count(label + ": doubt", counts.doubt);
  testing::count(label + ": refused, naming the file", counts.refused);
}

// Returns what is wrong. Empty: nothing.
std::string judge(Disk& disk, const std::string& file, const std::vector<SampleGroup>& groups,
                  Counts& counts) {
  const LogState& last = groups.back().after;
  const auto log = start_log(disk);
  if (!log.ok()) {
    ++counts.refused;
    const std::string& message = log.error().message;
    return message.find(file) == std::string::npos ? "refused without the file: " + message : "";
  }
  const RecoveredLog& found = log.value();
  if (!found.doubt) {
    ++counts.whole;
    return last.is_in(found) ? "" : "whole, and not all that was synced";
  }
  ++counts.doubt;
  const Doubt& doubt = *found.doubt;
  if (!is_earlier_log(found, groups, last.hard_state)) return "a log that never was";
  if (doubt.hard_state != last.hard_state) return "another term or vote";
  if (doubt.first > found.base.index.plus(found.entries.size() + 1)) return "a hole too late";
  if (doubt.last.next() < doubt.first) return "a range that is none";
  return doubt.where.find(file) == std::string::npos ? "another place: " + doubt.where : "";
}

std::uint64_t step() {
  const char* given = std::getenv("VESPER_FLIP_STEP");
  return given == nullptr ? 1 : std::strtoull(given, nullptr, 10) | 1;
}

TEST_CASE("after any flipped bit the log is complete, or a doubt begins at the right place") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  FrozenDisk disk(groups.back().disk);
  Counts counts;
  for (const std::string& file : groups.back().disk.names()) {
    if (file == "identity") continue;
    const std::uint64_t stride = step() * (file > groups.back().file ? 9 : 1);
    for (std::uint64_t bit = 0; bit < 8 * disk.bytes(file).size(); bit += stride) {
      const auto flip = [&] { disk.bytes(file)[bit / 8] ^= std::byte{1} << (bit % 8); };
      flip();
      const std::string problem = judge(disk, file, groups, counts);
      flip();
      if (!problem.empty()) FAIL(file << ": bit " << bit << ": " << problem);
    }
  }
  CHECK(counts.whole > 0);
  CHECK(counts.doubt > 0);
  CHECK(counts.refused == 0);  // one bit never destroys both copies of term and vote
  note("log flips", counts);
}

TEST_CASE("a cut segment is created again, leads to a doubt, or has lost term and vote too") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  FrozenDisk disk(groups.back().disk);
  Counts counts;
  for (const std::string& file : groups.back().disk.names()) {
    if (file == "identity") continue;
    const std::size_t whole = disk.bytes(file).size();
    for (std::size_t size = 0; size < whole; size += step()) {
      disk.cut(file, size);
      const std::string problem = judge(disk, file, groups, counts);
      if (!problem.empty()) FAIL(file << " cut at " << size << ": " << problem);
    }
    disk.cut(file, whole);
  }
  CHECK(counts.whole > 0);
  CHECK(counts.doubt > 0);
  CHECK(counts.refused > 0);
  note("log cuts", counts);
}

TEST_CASE("a missing segment leads to a doubt, except the last one, which held term and vote") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  for (const std::string& file : groups.back().disk.names()) {
    if (file == "identity") continue;
    MemoryDisk disk = groups.back().disk;
    disk.remove(file);
    Counts counts;
    const std::string problem = judge(disk, file, groups, counts);
    CHECK_MESSAGE(problem.empty(), file << ": " << problem);
    const bool is_last = file == groups.back().file;
    CHECK(counts.refused == (is_last ? 1 : 0));
    CHECK(counts.whole == (file > groups.back().file ? 1 : 0));
  }
}

TEST_CASE("a segment of zeros leads to a doubt, except the last one, which held term and vote") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  const std::string& last = groups.back().file;
  for (const std::string& file : groups.back().disk.names()) {
    if (file == "identity" || file > last) continue;
    CAPTURE(file);
    MemoryDisk disk = groups.back().disk;
    disk.put(file, std::vector<std::byte>(disk.contents(file).size()));
    Counts counts;
    CHECK(judge(disk, file, groups, counts) == "");
    CHECK(counts.refused == (file == last ? 1 : 0));
  }
}

TEST_CASE("if the last segment and the closing before it are lost, the log's end is unknown") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  const std::string& last = groups.back().file;
  const std::vector<std::string> files = groups.back().disk.names();
  const std::string& before = *std::prev(std::find(files.begin(), files.end(), last));
  REQUIRE(before != "identity");
  for (const bool is_gone : {false, true}) {
    CAPTURE(is_gone);
    MemoryDisk disk = groups.back().disk;
    std::vector<std::byte> bytes = disk.contents(before);
    std::fill(bytes.end() - kSectorBytes, bytes.end(), std::byte{0xbd});
    disk.put(before, bytes);
    if (is_gone) {
      disk.remove(last);
    } else {
      disk.put(last, std::vector<std::byte>(bytes.size()));
    }

    const auto log = start_log(disk);

    REQUIRE_FALSE(log.ok());
    CHECK(log.error().message.find("does not show the term and vote") != std::string::npos);
  }
}

TEST_CASE("if the last segment and a much earlier closing are lost, the log's end is unknown") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  MemoryDisk disk = groups.back().disk;
  const std::string first = format::segment_name(format::kFirstSegment);
  REQUIRE(format::segment_name(format::kFirstSegment + 1) < groups.back().file);
  std::vector<std::byte> bytes = disk.contents(first);
  std::fill(bytes.end() - kSectorBytes, bytes.end(), std::byte{0});
  disk.put(first, bytes);
  disk.remove(groups.back().file);

  const auto log = start_log(disk);

  REQUIRE_FALSE(log.ok());
  CHECK(log.error().message.find("does not show the term and vote") != std::string::npos);
}

TEST_CASE("a segment without a header leads to a doubt: its groups contain term and vote") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  for (const std::string& file : groups.back().disk.names()) {
    if (file == "identity") continue;
    CAPTURE(file);
    MemoryDisk disk = groups.back().disk;
    std::vector<std::byte> bytes = disk.contents(file);
    std::fill_n(bytes.begin(), format::kGroupsBegin, std::byte{0});
    disk.put(file, bytes);
    Counts counts;
    CHECK(judge(disk, file, groups, counts) == "");
    CHECK(counts.refused == 0);
  }
}

// Moves the last group, with its mark, to another place in the log. What it overwrites is lost too.
// If recovery treated the group as never written, its term and vote would be forgotten.
MemoryDisk misdirected(const SampleGroup& group, const std::string& file, std::uint64_t offset) {
  MemoryDisk disk = group.disk;
  const auto at = [](std::vector<std::byte>& bytes, std::uint64_t place) {
    return bytes.begin() + static_cast<std::ptrdiff_t>(place);
  };
  std::vector<std::byte> own = disk.contents(group.file);
  const std::vector<std::byte> written(at(own, group.offset), at(own, group.offset + group.bytes));
  std::fill(at(own, group.offset), at(own, group.offset + group.bytes), std::byte{0});
  disk.put(group.file, own);
  std::vector<std::byte> other = disk.contents(file);
  std::copy(written.begin(), written.end(), at(other, offset));
  disk.put(file, other);
  return disk;
}

TEST_CASE("a last group that the disk wrote to a wrong place is noticed, with its term and vote") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  std::uint64_t doubts = 0;
  std::uint64_t refusals = 0;
  for (const SampleGroup& group : groups) {
    const raft::HardState& last = group.after.hard_state;
    for (const std::string& file : group.disk.names()) {
      if (file == "identity") continue;
      const std::uint64_t size = group.disk.contents(file).size();
      for (std::uint64_t offset = 0; offset + group.bytes <= size; offset += kSectorBytes) {
        const bool overlaps = file == group.file && offset < group.offset + group.bytes &&
                              group.offset < offset + group.bytes;
        if (overlaps) continue;
        MemoryDisk disk = misdirected(group, file, offset);
        CAPTURE(group.file);
        CAPTURE(group.offset);
        CAPTURE(file);
        CAPTURE(offset);

        const auto log = start_log(disk);

        if (!log.ok()) {
          ++refusals;
          CHECK(log.error().code == ErrorCode::kCorruption);
          CHECK(log.error().message.find("segment-") != std::string::npos);
          continue;
        }
        ++doubts;
        REQUIRE(log.value().doubt);
        CHECK(is_earlier_log(log.value(), groups, last));
        CHECK(log.value().doubt->hard_state == last);
      }
    }
  }
  // The log is refused if the group overwrote both copies of a header: its end is unknown.
  CHECK(doubts > 10 * refusals);
  testing::count("misdirected: doubt", doubts);
  testing::count("misdirected: refused", refusals);
}

TEST_CASE("a group in a segment that is not in use yet does not show the last term and vote") {
  const std::vector<SampleGroup> groups = testing::sample_log();
  const MemoryDisk& whole = groups.back().disk;
  const std::string ready = whole.names().back();
  REQUIRE(ready > groups.back().file);
  for (const SampleGroup& group : groups) {
    CAPTURE(group.offset);
    MemoryDisk disk = whole;
    const std::vector<std::byte> own = disk.contents(group.file);
    std::vector<std::byte> bytes = disk.contents(ready);
    const auto begin = own.begin() + static_cast<std::ptrdiff_t>(group.offset);
    std::copy(begin, begin + static_cast<std::ptrdiff_t>(group.bytes), bytes.begin() + 2'048);
    disk.put(ready, std::move(bytes));
    for (const std::string& file : whole.names()) {
      if (file != "identity" && file != ready) disk.remove(file);
    }

    const auto log = start_log(disk);

    REQUIRE_FALSE(log.ok());
    CHECK(log.error().message.find("does not show the term and vote") != std::string::npos);
  }
}

// Where the zeros at the end of the file begin, in whole sectors.
std::size_t end_of(const MemoryDisk& disk, const std::string& file) {
  const std::vector<std::byte> bytes = disk.contents(file);
  std::size_t end = bytes.size();
  while (end > 0 && bytes[end - 1] == std::byte{0}) --end;
  return (end + kSectorBytes - 1) / kSectorBytes * kSectorBytes;
}

TEST_CASE("if a truncation is lost, the old entries are not joined to a newer snapshot") {
  MemoryDisk disk = testing::formatted_disk(identity(), testing::small_segments());
  testing::History history;
  std::string problem;
  auto life = testing::Life::begin(disk, history, testing::small_segments(), problem);
  REQUIRE(life);
  const std::string second = format::segment_name(2);
  std::uint64_t last = 0;
  const auto write = [&](raft::Ready ready) {
    life->write(std::move(ready));
    life->settle();
  };
  write({.hard_state = raft::HardState{Term(1), {}}});
  // The second segment begins with entry `last`.
  while (end_of(disk, second) <= format::kGroupsBegin) {
    write({.entries = {testing::entry_of(Term(1), Index(++last), 1'200)}});
  }
  const std::size_t truncation = end_of(disk, second);
  const LogPosition snapshot{Term(2), Index(last - 1)};
  write({.hard_state = raft::HardState{Term(2), {}},
         .truncate_from = snapshot.index,
         .entries = {testing::entry_of(snapshot.term, snapshot.index, 100)}});
  life->wal().compact(snapshot.index);
  life->settle();
  REQUIRE(disk.names().front() != format::segment_name(1));
  std::vector<std::byte> bytes = disk.contents(second);
  bytes[truncation + 40] ^= std::byte{1};
  disk.put(second, std::move(bytes));

  const auto log = Wal::salvage(disk, identity(), testing::small_segments(), snapshot, {});

  REQUIRE_MESSAGE(log.ok(), log.error().message);
  CHECK(log.value().base == snapshot);
  CHECK(log.value().entries.empty());
}

}  // namespace
}  // namespace vesper::storage::wal_salvage_test
