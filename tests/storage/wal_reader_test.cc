// Tests reading entries back from the WAL after their eviction from memory. Also tests recovery,
// which reads the WAL in parts.
#include "core/storage/wal_reader.h"

#include <doctest/doctest.h>

#include "core/storage/wal_format.h"
#include "tests/storage/log_history.h"

namespace vesper::storage::wal_reader_test {
namespace {

// A log of random writes, with truncations.
struct Written {
  explicit Written(std::uint64_t seed, const WalOptions& given = {kSegmentBytesMin, 0})
      : options(given) {
    for (std::uint64_t i = 0; i < 60; ++i) {
      life->write(testing::any_ready(history.last(), 100 * seed + i));
      if (i % 3 == 2) life->settle();
    }
    REQUIRE_FALSE(history.last().entries.empty());
  }
  Result<std::vector<raft::Entry>> read(const raft::Entry& entry) {
    WalReader reader(disk, life->wal());
    reader.request(entry.position());
    return reader.on_disk_done(*disk.step(DiskLane::kBackground));
  }
  // Flips a bit in the part of the WAL that is read for `entry`. Returns the segment's file name.
  std::string damage(const raft::Entry& entry) {
    const WalIndex::Extent& extent = life->wal().index().find(entry.index());
    std::string name = format::segment_name(extent.segment);
    std::vector<std::byte> bytes = disk.contents(name);
    bytes[extent.range.offset + format::kHeadBytes] ^= std::byte{1};
    disk.put(name, bytes);
    return name;
  }

  WalOptions options;
  Identity identity = testing::formed_identity();
  testing::MemoryDisk disk = testing::formatted_disk(identity, options);
  testing::History history;
  std::string problem;
  std::optional<testing::Life> life = testing::Life::begin(disk, history, options, problem);
};

// A disk on which read_range() fails unless the range begins at the start of the file.
class FailingDisk final : public Disk {
 public:
  explicit FailingDisk(Disk& disk) : disk_(disk) {}
  Result<std::vector<FileInfo>> list() override { return disk_.list(); }
  Result<SharedBytes> read(const std::string& name) override { return disk_.read(name); }
  Result<SharedBytes> read_range(const std::string& name, FileRange range) override {
    if (range.offset > 0) return Error{ErrorCode::kIo, "too many open files"};
    return disk_.read_range(name, range);
  }
  void submit(DiskBatch /*batch*/) override { FAIL("the disk is changed"); }

 private:
  Disk& disk_;
};

TEST_CASE("each entry is read back as it was last written, also after a restart") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Written log(seed);
    for (const raft::Entry& entry : log.history.last().entries) {
      const auto run = log.read(entry);
      REQUIRE(run.ok());
      const std::size_t place = entry.index().value() - run.value().front().index().value();
      CHECK(run.value().at(place).checksum() == entry.checksum());
    }

    auto recovered = Wal::recover(log.disk, log.identity, log.options);
    RecoveredLog& found = recovered.value();
    CHECK(found.whole().memory() == 0);
    const auto keep = [&](const raft::Entry& entry) {
      found.entries.push_back(entry);
      return true;
    };
    REQUIRE(WalReader(log.disk, found.wal).scan(found.whole(), Index(), keep).ok());
    CHECK(log.history.last().is_in(found));
  }
}

TEST_CASE("entries that a snapshot has replaced, or that were truncated, are not loaded") {
  const auto entry = [](std::uint64_t term, std::uint64_t index) {
    return testing::entry_of(Term(term), Index(index), 1);
  };
  raft::Log log({Term(2), Index(15)}, {entry(2, 16), entry(3, 17)});
  log.evict(Index(17), 0);

  log.load({entry(1, 14), entry(1, 15), entry(2, 16), entry(2, 17)});

  CHECK(log.find(Index(16)) != nullptr);
  CHECK(log.find(Index(17)) == nullptr);
}

TEST_CASE("a damaged or failed read returns no entry") {
  Written log(1);
  const raft::Entry& entry = log.history.last().entries.front();

  log.disk.fail_after(0);
  CHECK(log.read(entry).error().code == ErrorCode::kIo);

  const std::string name = log.damage(entry);
  const Error error = log.read(entry).error();
  CHECK(error.code == ErrorCode::kCorruption);
  CHECK(error.message.starts_with(name + " at offset "));
}

TEST_CASE("an error in the middle of a segment is neither damage nor the end of the log") {
  Written log(1);
  FailingDisk disk(log.disk);

  CHECK(Wal::recover(disk, log.identity, log.options).error().code == ErrorCode::kIo);
  CHECK(Wal::salvage(disk, log.identity, log.options, {}, {}).error().code == ErrorCode::kIo);
}

TEST_CASE("a large damaged segment is cut in several batches") {
  Written log(1, {.segment_bytes = 9 * 1024 * 1024});
  log.damage(log.history.last().entries.front());
  auto salvaged = Wal::salvage(log.disk, log.identity, log.options, {}, {});
  Wal& wal = salvaged.value().wal;

  int batches = 0;
  while (wal.is_cutting()) {
    wal.flush();
    if (auto done = log.disk.step(DiskLane::kLog)) {
      REQUIRE(wal.on_disk_done(std::move(*done)).ok());
      ++batches;
    }
  }

  CHECK(batches == 3);
  CHECK(Wal::recover(log.disk, log.identity, log.options).value().notes.empty());
}

}  // namespace
}  // namespace vesper::storage::wal_reader_test
