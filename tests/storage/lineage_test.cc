// Tests how members that were restored from a backup decide whether they belong to one cluster.
#include "core/node/members/lineage.h"

#include <doctest/doctest.h>

#include "tests/storage/log_history.h"

namespace vesper::node::lineage_test {
namespace {

using Kinship = Lineage::Kinship;
constexpr ClusterId kCluster(77);

storage::Founders list(std::initializer_list<std::uint64_t> incarnations) {
  storage::Founders founders;
  for (const std::uint64_t each : incarnations) founders.emplace_back(each);
  return founders;
}

struct Restored {
  explicit Restored(std::initializer_list<std::uint64_t> known) : lineage(identity, list(known)) {}

  Kinship hear(std::uint32_t from, std::initializer_list<std::uint64_t> theirs,
               ClusterId cluster = kCluster) {
    return lineage.on_form({.cluster = cluster, .from = NodeId(from)}, {.lineage = list(theirs)});
  }
  void write() {
    lineage.run_turn(disk);
    while (disk.has_work(storage::DiskLane::kBackground)) {
      if (const auto done = disk.step(storage::DiskLane::kBackground))
        REQUIRE(lineage.on_written(done->status).ok());
    }
  }

  storage::Identity identity{.cluster = kCluster, .founders = list({0, 0, 0})};
  testing::MemoryDisk disk;
  Lineage lineage;
};

TEST_CASE("two members of one restore use one cluster id, once their merged lists are durable") {
  Restored a({1, 0, 0});
  Restored b({0, 2, 0});
  const ClusterId alone = a.lineage.frame_cluster();

  CHECK(a.hear(1, {0, 2, 0}) == Kinship::kBehind);
  CHECK(b.hear(0, {1, 0, 0}) == Kinship::kBehind);
  CHECK(a.lineage.frame_cluster() == alone);
  a.write();
  b.write();

  CHECK(a.lineage.frame_cluster() == b.lineage.frame_cluster());
  CHECK_FALSE(a.lineage.is_open());
  CHECK(storage::read_lineage(a.disk, a.identity).value() == list({1, 2, 0}));
}

TEST_CASE("a member of another restore is foreign, even if it never met this id") {
  Restored b({4, 5, 0});

  CHECK(b.hear(2, {1, 0, 3}) == Kinship::kForeign);
  CHECK(b.hear(2, {0, 0, 6}, ClusterId(78)) == Kinship::kForeign);
  b.write();

  CHECK(b.lineage.founders() == list({4, 5, 0}));
}

TEST_CASE("a new member joins the founders that are up before it believes a stale one") {
  Restored b({0, 5, 0});

  b.hear(2, {1, 0, 3});
  b.hear(0, {4, 0, 0});
  b.write();

  CHECK(b.lineage.founders() == list({4, 5, 0}));
}

TEST_CASE("a late member joins a restore of which one founder is left") {
  Restored b({0, 2, 0});

  for (int i = 0; i < 10; ++i) b.lineage.on_announced();
  b.hear(2, {1, 0, 3});
  b.write();

  CHECK(b.lineage.founders() == list({1, 2, 3}));
}

}  // namespace
}  // namespace vesper::node::lineage_test
