// Tests the layout of the WAL's groups, and the migration from the old layout. A group holds the
// records of one fsync, between a head and a mark with checksums (core/storage/wal.h).
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "core/base/hash.h"
#include "core/migration/versions.h"
#include "core/storage/wal_format.h"
#include "tests/storage/log_history.h"
#include "tests/storage/old_groups.h"

namespace vesper::storage::wal_layout_test {
namespace {

using migration::kVersion2;
using migration::kVersion3;
using testing::MemoryDisk;
using Bytes = std::vector<std::byte>;

constexpr const char* kFirst = "segment-0000000000000001.log";
constexpr WalOptions kOptions{.segment_bytes = 256 * 1024};
// The offset of the second group, which has the entry under test. The first group has only a term.
constexpr std::size_t kGroup = format::kGroupsBegin + 2 * kSectorBytes;
constexpr std::size_t kBeforePayload = format::kHeadBytes + 1 + raft::Entry::kHeaderBytes;
// The polynomial of CRC-32C. Writing these bits anywhere into a run of zeros leaves the checksum
// unchanged.
constexpr std::uint64_t kPolynomial = 0x1'05ec'76f1;

ClusterVersion format_of(MemoryDisk disk) {
  return read_identity(disk).value()->format;
}

Result<RecoveredLog> recover(MemoryDisk& disk) {
  return Wal::recover(disk, *read_identity(disk).value(), kOptions);
}

bool step(MemoryDisk& disk, Wal& wal) {
  wal.flush();
  const DiskLane lane = disk.has_work(DiskLane::kLog) ? DiskLane::kLog : DiskLane::kBackground;
  if (!disk.has_work(lane)) return false;
  if (auto done = disk.step(lane)) REQUIRE(wal.on_disk_done(std::move(*done)).ok());
  return true;
}

struct Log {
  Log() : disk(testing::formatted_disk(testing::formed_identity(), kOptions)) {
    wal.emplace(std::move(recover(disk).value().wal));
    enter(Term(1));
    settle();
  }
  // Opens the log again, as a release of format 2 would have left it.
  void make_old() {
    settle();
    Identity identity = testing::formed_identity();
    identity.format = identity.founding_version = kVersion2;
    disk.put(kIdentityFile, encode_identity(identity));
    testing::make_groups_old(disk, identity.incarnation);
    wal.emplace(std::move(recover(disk).value().wal));
  }
  void enter(Term term) {
    raft::Ready ready;
    ready.write = write = write.next();
    ready.hard_state = raft::HardState{term, {}};
    wal->append(ready);
  }
  void append(ByteView payload) {
    raft::Ready ready;
    ready.write = write = write.next();
    last = last.next();
    ready.entries.push_back(raft::Entry::make({Term(1), last}, raft::EntryKind::kCommand, payload));
    wal->append(ready);
  }
  void settle() {
    while (step(disk, *wal)) continue;
  }
  std::string magic_at(std::size_t offset) const {
    const Bytes bytes = disk.contents(kFirst);
    return std::string(as_text(ByteView(bytes).subspan(offset, 4)));
  }

  MemoryDisk disk;
  std::optional<Wal> wal;
  WriteId write;
  Index last;
};

MemoryDisk disk_with(const Bytes& payload, bool is_old = false) {
  Log log;
  log.append(payload);
  log.settle();
  if (is_old) log.make_old();
  return log.disk;
}

std::byte* in_sector(Bytes& payload, std::size_t sector) {
  return payload.data() + sector * kSectorBytes - kBeforePayload;
}

// Returns a payload of zeros that ends in the group's fifth sector. `words` maps the number of a
// sector of the group to a word that is stored at the start of that sector.
Bytes sparse(const std::map<std::size_t, std::uint64_t>& words) {
  Bytes payload(4 * kSectorBytes);
  for (const auto& [sector, word] : words) store_little(in_sector(payload, sector), word);
  return payload;
}

// Returns a payload that imitates the head and the mark of a later group, with valid checksums.
Bytes forged(bool is_old) {
  const Incarnation incarnation = testing::formed_identity().incarnation;
  Bytes group(kSectorBytes);
  format::write_head({1, 3}, incarnation, group);
  format::append_mark({.place = {1, 3}}, incarnation, group);
  if (is_old) group = testing::as_old_group(group, incarnation);
  Bytes payload = sparse({{1, 0xff}});
  std::copy(group.begin(), group.end(), in_sector(payload, 2));
  return payload;
}

std::map<std::string, Bytes> hard_payloads() {
  return {{"zeros", sparse({})},
          {"one bit", sparse({{2, 0x10}})},
          {"one bit in each sector", sparse({{1, 1}, {2, 1ULL << 63}, {3, 0x100}, {4, 2}})},
          {"two bits", sparse({{2, 0x11}})},
          {"the checksum of zeros", sparse({{2, kPolynomial}, {4, kPolynomial}})},
          {"the checksum of one bit", sparse({{1, 1}, {2, kPolynomial ^ 1}})},
          {"an old group", forged(true)},
          {"a group", forged(false)},
          {"a magic under the first masks", sparse({{1, 0x33524756}, {2, 0x33524757}})}};
}

void lose_sector(MemoryDisk& disk, std::size_t sector) {
  Bytes bytes = disk.contents(kFirst);
  std::fill_n(bytes.data() + kGroup + sector * kSectorBytes, kSectorBytes, std::byte{0});
  disk.put(kFirst, std::move(bytes));
}

bool has_only(const RecoveredLog& log, const Bytes& payload) {
  return log.entries.size() == 1 &&
         log.entries[0].record().text().substr(raft::Entry::kHeaderBytes) == as_text(payload);
}

TEST_CASE("a torn write is never damage and never changes an entry, whatever the value") {
  REQUIRE(crc32c(sparse({{2, kPolynomial}})) == crc32c(sparse({})));
  constexpr std::size_t kSectors = 6;
  for (const auto& each : hard_payloads()) {
    CAPTURE(each.first);
    const MemoryDisk whole = disk_with(each.second);
    for (unsigned lost = 0; lost < 1U << kSectors; ++lost) {
      CAPTURE(lost);
      MemoryDisk disk = whole;
      for (std::size_t i = 0; i < kSectors; ++i) {
        if ((lost >> i & 1) != 0) lose_sector(disk, i);
      }

      const auto log = recover(disk);

      REQUIRE(log.ok());
      if (lost == 0 || !log.value().entries.empty()) REQUIRE(has_only(log.value(), each.second));
    }
  }
}

TEST_CASE("a cleared bit of such a value is reported or restored, and never cuts the log") {
  for (const auto& each : hard_payloads()) {
    CAPTURE(each.first);
    testing::FrozenDisk disk(disk_with(each.second));
    for (std::byte& byte :
         disk.bytes(kFirst).subspan(kGroup, kBeforePayload + each.second.size())) {
      const std::byte written = byte;
      for (unsigned bit = 0; bit < 8; ++bit) {
        byte = written & ~(std::byte{1} << bit);
        if (byte == written) continue;

        const auto log = Wal::recover(disk, testing::formed_identity(), kOptions);

        REQUIRE((log.ok() ? has_only(log.value(), each.second) && !log.value().notes.empty()
                          : log.error().code == ErrorCode::kCorruption));
      }
      byte = written;
    }
  }
}

TEST_CASE("a restored bit is written again before the node relies on its group") {
  const MemoryDisk whole = disk_with(sparse({{2, 0x10}}));
  MemoryDisk disk = whole;
  lose_sector(disk, 2);

  auto log = recover(disk);
  REQUIRE(log.ok());
  while (step(disk, log.value().wal)) continue;

  CHECK(log.value().unmarked_after == Index(0));
  CHECK(disk.contents(kFirst) == whole.contents(kFirst));
}

TEST_CASE("an old mark restores no bit, because another sector may have the same checksum") {
  MemoryDisk disk = disk_with(sparse({{2, kPolynomial ^ 1}}), /*is_old=*/true);
  lose_sector(disk, 2);

  CHECK_FALSE(recover(disk).ok());
}

TEST_CASE("a mark with an unwritten sector is invalid, even if its checksum matches") {
  const Incarnation incarnation(7);
  Bytes bytes(200 * kSectorBytes);
  format::append_mark({}, incarnation, bytes);
  const auto mark = std::span(bytes).subspan(200 * kSectorBytes);
  const auto sum_again = [&] {
    store_little(mark.data() + 4, format::body_sum(mark.subspan(8), incarnation));
  };
  sum_again();
  REQUIRE(format::decode_mark(mark, incarnation));

  std::fill_n(mark.data() + kSectorBytes, kSectorBytes, std::byte{0});
  sum_again();

  CHECK_FALSE(format::decode_mark(mark, incarnation));
}

// Returns `bytes` in hexadecimal. A run of more than eight equal bytes is written as (count*byte).
std::string spell(ByteView bytes) {
  std::string text;
  while (!bytes.empty()) {
    std::size_t run = 1;
    while (run < bytes.size() && bytes[run] == bytes[0]) ++run;
    const auto byte = static_cast<unsigned>(bytes[0]);
    text += run > 8 ? fmt::format("({}*{:02x})", run, byte) : fmt::format("{:02x}", byte);
    bytes = bytes.subspan(run > 8 ? run : 1);
  }
  return text;
}

TEST_CASE("the bytes of a header and a group never change") {
  struct {
    ClusterVersion version;
    const char* header;
    const char* group;
  } const rows[] = {
      {kVersion2,
       "5650535253454731020000000300000001(9*00)040000000000127e05c100000000f0debc9a78563412(16*"
       "00)1f8ffb03(444*00)",
       "56475250c991054c0100000000000000020000000000000021080000cad65a80030008000023e9ad4a010000"
       "0000000000010000000000000001000000cb28bbad(447*00)56475233(508*00)01(511*00)0110(575*00)"
       "(447*ff)564d524b4877dac8010000000000000002000000000000000008000000000000000a000001(27*00"
       ")fe0b713ff1a800d0386c938d0cd97e5b3769831d(428*00)"},
      {kVersion3,
       "5650535253454731030000000300000001(9*00)040000000000127e05c100000000f0debc9a78563412(16*"
       "00)e752b19d(444*00)",
       "56475233bd1c39830100000000000100020000000000010021080000673d7f1c030008000023e9ad4a010000"
       "0000000000010000000000000001000000cb28bbad(447*00)57475233(1021*00)10(510*00)01(64*00)(4"
       "47*ff)564d5233572397be010000000000000002000000000000000008000000000000000a000001(27*00)f"
       "e0b71bf09296fed010000000e000000cfe8eca0(428*00)"},
  };
  for (const auto& row : rows) {
    const Bytes bytes =
        disk_with(sparse({{1, 0x33524756}, {2, 1}, {3, 0x1001}}), row.version == kVersion2)
            .contents(kFirst);
    format::SegmentHeader header = format::decode_header(bytes).value();
    header.format = row.version;

    CHECK(spell(ByteView(format::encode_header(header)).first(kSectorBytes)) == row.header);
    CHECK(spell(ByteView(bytes).subspan(kGroup, 6 * kSectorBytes)) == row.group);
  }
}

// --- Raising the format ---

TEST_CASE("an idle log of an old format raises its format once, and never lowers it") {
  Log log;
  log.make_old();

  log.wal->raise_format(kVersion3);
  CHECK(log.wal->format_version() == kVersion2);
  log.settle();

  CHECK(log.wal->format_version() == kOldestLiveVersion);
  CHECK(format_of(log.disk) == kOldestLiveVersion);
  CHECK(log.disk.unsynced() == 0);
  log.wal->raise_format(kOldestLiveVersion);
  CHECK_FALSE(step(log.disk, *log.wal));
}

TEST_CASE("one log has groups of both layouts") {
  Log log;
  log.append(Bytes(10));
  log.make_old();

  for (int i = 0; i < 6; ++i) log.append(Bytes(100'000));
  log.settle();

  CHECK(log.magic_at(kGroup) == "VGRP");
  CHECK(log.magic_at(kGroup + 2 * kSectorBytes) == "VGR3");
  CHECK(recover(log.disk).value().entries.size() == 7);
}

TEST_CASE("after a crash at any point, a directory with a new group has the new format") {
  Log log;
  log.make_old();
  log.enter(Term(2));

  while (step(log.disk, *log.wal)) {
    for (unsigned kept = 0; kept < 1U << log.disk.unsynced(); ++kept) {
      MemoryDisk disk = log.disk.after_crash([&](std::size_t i) { return (kept >> i & 1) != 0; });
      REQUIRE(recover(disk).ok());
      const Bytes bytes = disk.contents(kFirst);
      if (format_of(disk) == kVersion2) REQUIRE(is_zero(ByteView(bytes).subspan(kGroup)));
    }
  }
  CHECK(recover(log.disk).value().hard_state.term == Term(2));
}

TEST_CASE("on a full disk, a log of an old format stays unchanged until there is room") {
  Log log;
  log.make_old();
  const Bytes before = log.disk.contents(kFirst);
  log.disk.limit_files(true);
  log.enter(Term(2));
  log.settle();
  log.append(Bytes(10));
  log.wal->try_again();
  log.settle();

  CHECK(log.wal->is_full());
  CHECK_FALSE(log.wal->has_room(Wal::Use::kProtocolEntry, 1));
  CHECK(format_of(log.disk) == kVersion2);
  CHECK(log.disk.contents(kFirst) == before);

  log.disk.limit_files(false);
  log.wal->try_again();
  log.settle();

  CHECK_FALSE(log.wal->is_full());
  CHECK(format_of(log.disk) == kOldestLiveVersion);
  CHECK(recover(log.disk).value().entries.size() == 1);
}

}  // namespace
}  // namespace vesper::storage::wal_layout_test
