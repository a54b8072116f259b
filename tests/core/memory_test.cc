// The limit of a process, and what unread replies may hold of it.
#include <doctest/doctest.h>

#include <fstream>

#include "apps/vesperd/memory_limit.h"
#include "core/base/memory_plan.h"
#include "core/service/unread_events.h"
#include "core/service/unread_results.h"
#include "tests/net/temporary_directory.h"

namespace vesper::service::memory_test {
namespace {

TEST_CASE("the shares fit into the limit, and the rule for sizing is their inverse") {
  for (std::uint64_t limit = 128 << 20; limit < std::uint64_t{1} << 40; limit *= 2) {
    const MemoryPlan plan(limit);
    CHECK(plan.store(plan.keys()) + 5 * plan.buffers() < limit / 6 * 5);
    CHECK(MemoryPlan::limit_for(plan.keys()) == limit);
  }
}

TEST_CASE("the limit of a cgroup is the smallest on its way to the root") {
  const net_test::TemporaryDirectory root;
  const auto write = [&](const std::string& name, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root.path() + name).parent_path());
    std::ofstream(root.path() + name) << text;
  };
  write("/proc/self/cgroup", "5:cpu:/other\n4:blkio,memory:/pod/one\n0::/a/b:c\n");
  write("/proc/self/mountinfo",
        "1 0 0:1 / /two rw shared:4 - cgroup2 cgroup2 rw\n"
        "2 0 0:2 /pod /one rw - cgroup cgroup rw,blkio,memory\n");
  write("/two/a/b:c/memory.max", "max\n");
  CHECK(!cgroup_memory_limit(root.path()));
  int limit = 900;
  for (const char* const file : {"/two/a/memory.max", "/two/a/b:c/memory.high", "/two/memory.max",
                                 "/one/one/memory.limit_in_bytes", "/one/memory.limit_in_bytes"}) {
    write(file, std::to_string(--limit).c_str());
    CHECK(cgroup_memory_limit(root.path()).value_or(0) == limit);
  }
  write("/one/memory.stat", "cache 1\nhierarchical_memory_limit 50\n");
  CHECK(cgroup_memory_limit(root.path()).value_or(0) == 50);
}

// Three versions of one key, at the revisions 2 to 4. Each counts 100 bytes.
struct ThreeVersions {
  ThreeVersions() {
    for (kv::Revision at = 2; at <= 4; ++at) {
      table.add(table.tree().find("k"), kv::Record({"k", "abc", kv::Form::kText, 2, at, at - 1}));
      table.commit();
    }
  }
  kv::Table table;
  kv::Work work = kv::Work::unlimited();
};

TEST_CASE_FIXTURE(ThreeVersions, "compacted versions count until they are freed") {
  table.compact(4);
  CHECK(table.compacted_memory() == 200);
  table.free(3, work);
  CHECK(table.compacted_memory() == 100);
  table.free(INT64_MAX, work);
  CHECK(table.compacted_memory() == 0);
}

TEST_CASE_FIXTURE(ThreeVersions, "a deletion makes no second copy of its key") {
  table.erase(table.tree().find("k"));
  table.commit();
  SUBCASE("when its revision is compacted") {
    table.compact(5);
    table.free(INT64_MAX, work);
    const kv::Record& listed = table.changes().back().record;
    CHECK(listed.is_tombstone());
    CHECK(listed.encoded().data() == table.tree().find("k").get()->newest().encoded().data());
  }
  SUBCASE("when it is loaded from a snapshot") {
    std::vector<std::byte> bytes;
    table.begin_capture();
    REQUIRE(!table.capture_next(4096, bytes));
    kv::Table loaded;
    ByteView rest = bytes;
    REQUIRE(loaded.load(rest, [](auto /*place*/, const kv::Record& /*next*/) {}).ok());
    CHECK(loaded.state_hash() == table.state_hash());
    CHECK(loaded.history_memory() == table.history_memory());
    CHECK(loaded.changes().back().deleted_at == 5);
  }
}

TEST_CASE_FIXTURE(ThreeVersions, "only cached events outlast a compaction") {
  const auto interest = std::make_shared<kv::Interest>(kv::Interest{{"k", {}}, true});
  const auto cache = std::make_shared<EventCache>(EventCache{500});
  kv::ChangeReader reader(3);
  reader.run(table, *interest, work);
  const std::vector<kv::Event> events = reader.take_events();
  {
    const UnreadEvents older(table, interest, events, cache);
    const UnreadEvents newer(table, interest, events, cache);
    CHECK(cache->bytes == 400);
    CHECK(!older.is_lost());
    table.compact(3);
    table.free(INT64_MAX, work);
    CHECK(older.is_lost());
    CHECK(!newer.is_lost());
  }
  CHECK(cache->bytes == 0);
}

struct List final : UnreadResults::Result {
  explicit List(UnreadResults& all) : Result(all, {}) { read(); }
  void read() { on_progress(10, 5000); }
  void drop() override { is_dropped = true; }
  bool is_dropped = false;
};

struct SetClock : node::Clock {
  Instant now() const override { return time; }
  Instant time;
};

TEST_CASE_FIXTURE(SetClock, "results count what the store has freed, and stalled ones go first") {
  UnreadResults all(*this, 100);
  List reading(all);
  List stalled(all);
  time = time + Duration::seconds(2);
  reading.read();
  CHECK(all.memory({.bytes = 80}) == 100);
  CHECK(all.memory({.restored = 1}) == 10'020);
  all.shed({.bytes = 80}, 0);
  CHECK(!stalled.is_dropped);
  all.shed({.bytes = 1000}, 1000);
  CHECK(stalled.is_dropped);
  CHECK(!reading.is_dropped);
  all.shed({.bytes = 1000}, 0);
  CHECK(reading.is_dropped);
  CHECK(all.memory({}) == 0);
}

TEST_CASE_FIXTURE(SetClock, "a slow reader delays other long reads only for a while") {
  UnreadResults all(*this, 9);
  List slow(all);
  for (int second = 1; second <= 8; ++second) {
    time = time + Duration::seconds(1);
    slow.read();
    all.shed({}, 0, second > 5);
    REQUIRE(slow.is_dropped == (second == 8));
  }
}

}  // namespace
}  // namespace vesper::service::memory_test
