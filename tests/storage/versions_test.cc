// Every file and every frame contains its format version. If the version is unknown and the
// checksum matches, it is refused with an error that names the file and both versions. If the
// checksum does not match, it is damage like any other.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "core/base/hash.h"
#include "core/node/api/wire.h"
#include "core/storage/snapshot_format.h"
#include "core/storage/wal_format.h"
#include "tests/storage/fixture.h"

namespace vesper::storage::versions_test {
namespace {

using testing::MemoryDisk;
using Bytes = std::vector<std::byte>;

constexpr std::size_t kVersionOffset = 8;
constexpr const char* kSays = "format version 8, this program reads 1 to 7";

constexpr const char* kSaysFromTwo = "format version 3, this program reads 1 to 2";

void set_version(Bytes& bytes, std::size_t start, std::uint32_t version) {
  REQUIRE(load_little<std::uint32_t>(bytes.data() + start + kVersionOffset) == 2);
  store_little(bytes.data() + start + kVersionOffset, version);
}

// --- The checksum of each kind of file, implemented again ---

void sum_at_end(Bytes& bytes) {
  const std::size_t size = bytes.size() - sizeof(std::uint32_t);
  store_little(bytes.data() + size, crc32c(ByteView(bytes).first(size)));
}

void sum_headers(Bytes& bytes) {
  for (const std::size_t copy : {std::size_t{0}, std::size_t{kSectorBytes}}) {
    store_little(bytes.data() + copy + 64, crc32c(ByteView(bytes).subspan(copy, 64)));
  }
}

// The checksum of a snapshot's block starts from cluster, term, index and the block's number.
void sum_first_block(Bytes& bytes) {
  std::byte place[32] = {};
  std::copy_n(bytes.begin() + 16, 24, place);
  const std::size_t size = kSnapshotBlockBytes - sizeof(std::uint32_t);
  store_little(bytes.data() + size, crc32c(ByteView(bytes).first(size), crc32c(place)));
}

struct Kind {
  std::string directory;
  NodeId node;
  std::string file;
  std::uint32_t next;               // the version that this program does not know yet
  std::string message;              // the complete error
  std::vector<std::size_t> copies;  // where each copy of its header begins
  std::function<void(Bytes&)> sum;
};

std::vector<Kind> kinds() {
  const std::string first = format::segment_name(1);
  const std::string snapshot = snapshot_name(testing::kFixtureSnapshot.index);
  std::string ready;
  for (const std::string& file : testing::fixture_directory("member").names()) {
    if (format::segment_of(file)) ready = file;
  }
  return {
      {"member", NodeId(1), "identity", 8, std::string("identity: ") + kSays, {0}, sum_at_end},
      {"member", NodeId(1), first, 8, first + ": " + kSays, {0, kSectorBytes}, sum_headers},
      {"member", NodeId(1), ready, 8, ready + ": " + kSays, {0, kSectorBytes}, sum_headers},
      {"member", NodeId(1), snapshot, 8, snapshot + " at offset 0: " + kSays, {0}, sum_first_block},
      {"doubtful", NodeId(2), "doubt", 3, std::string("doubt: ") + kSaysFromTwo, {0}, sum_at_end},
  };
}

TEST_CASE("a file of the next format version is refused; the error names the file and versions") {
  for (const Kind& kind : kinds()) {
    CAPTURE(kind.file);
    MemoryDisk disk = testing::fixture_directory(kind.directory);
    Bytes bytes = disk.contents(kind.file);
    for (const std::size_t copy : kind.copies) set_version(bytes, copy, kind.next);
    kind.sum(bytes);
    disk.put(kind.file, bytes);
    const std::size_t steps = disk.steps();

    const testing::Started started = testing::start_on(disk, kind.node);

    REQUIRE_FALSE(started.status.ok());
    CHECK(started.status.error().code == ErrorCode::kMismatch);
    CHECK(started.status.error().message == kind.message);
    CHECK(disk.steps() == steps);
    CHECK_FALSE(disk.has_work(DiskLane::kLog));
    CHECK_FALSE(disk.has_work(DiskLane::kBackground));
  }
}

TEST_CASE("a changed version whose checksum does not match is damage, not another version") {
  for (const Kind& kind : kinds()) {
    CAPTURE(kind.file);
    MemoryDisk disk = testing::fixture_directory(kind.directory);
    Bytes bytes = disk.contents(kind.file);
    for (const std::size_t copy : kind.copies) set_version(bytes, copy, kind.next);
    disk.put(kind.file, bytes);

    const testing::Started started = testing::start_on(disk, kind.node);

    if (!started.status.ok()) {
      CHECK(started.status.error().code == ErrorCode::kCorruption);
      CHECK(started.status.error().message.starts_with(kind.file + " at offset 0: "));
    } else if (started.view.doubt) {
      CHECK(started.view.doubt->where.starts_with(kind.file + " at offset 0: "));
    } else {
      // An unused segment is created again.
      CHECK(kind.file == kinds()[2].file);
    }
  }
}

TEST_CASE("a note that the node diverged prevents its start, whatever the note's version") {
  const std::string unknown = "the file gives no reason; replace this node";
  struct {
    std::string note;
    ErrorCode code;
    std::string message;
  } const rows[] = {
      {"diverged, format version 1\nwhy", ErrorCode::kDiverged, "diverged: why"},
      {"diverged, format version 2\nwhy", ErrorCode::kMismatch,
       "diverged: format version 2, this program reads 1"},
      // The node crashed before the note was complete.
      {"", ErrorCode::kDiverged, "diverged: " + unknown},
      {"diverged, form", ErrorCode::kDiverged, "diverged: diverged, form"},
      {"diverged, format version 1", ErrorCode::kDiverged, "diverged: " + unknown},
  };
  for (const auto& row : rows) {
    CAPTURE(row.note);
    MemoryDisk disk = testing::fixture_directory("member");
    const ByteView note = as_bytes(row.note);
    disk.put("diverged", {note.begin(), note.end()});

    const testing::Started started = testing::start_on(disk, NodeId(1));

    REQUIRE_FALSE(started.status.ok());
    CHECK(started.status.error().code == row.code);
    CHECK(started.status.error().message == row.message);
  }
}

TEST_CASE("a frame of another format version is refused; the error names both versions") {
  const node::Frame frames[] = {
      {ClusterId(1), Incarnation(2), NodeId(0), NodeId(1), node::Hello{3, Incarnation(4)}},
      {ClusterId(1), Incarnation(2), NodeId(0), NodeId(1), node::Form{{Incarnation(1)}}},
      {ClusterId(1), Incarnation(2), NodeId(0), NodeId(1), node::Refusal{}},
      {ClusterId(1), Incarnation(2), NodeId(0), NodeId(1), node::Fingerprint{Index(1), 2}},
      {ClusterId(1), Incarnation(2), NodeId(0), NodeId(1),
       raft::Message{NodeId(0), NodeId(1), Term(3), raft::AppendRequest{}}},
  };
  for (const node::Frame& frame : frames) {
    CAPTURE(frame.body.index());
    Bytes bytes;
    node::encode_frame(frame, bytes);
    REQUIRE(node::decode_frame(SharedBytes::copy_of(bytes)).ok());
    REQUIRE(as_text(ByteView(bytes).first(4)) == "VSP5");
    bytes[3] = std::byte{'8'};
    store_little(bytes.data() + 12,
                 crc32c(ByteView(bytes).subspan(16), crc32c(ByteView(bytes).first(12))));

    for (const std::size_t size : {bytes.size(), std::size_t{12}}) {
      const auto decoded = node::decode_frame(SharedBytes::copy_of(ByteView(bytes).first(size)));
      REQUIRE_FALSE(decoded.ok());
      CHECK(decoded.error().code == ErrorCode::kMismatch);
      CHECK(decoded.error().message ==
            "frame: format version 8, this program reads none above 7; upgrade this node");
    }
  }
}

}  // namespace
}  // namespace vesper::storage::versions_test
