// Tests how a process finds its memory limit, and how much memory unread replies may hold.
#include <doctest/doctest.h>

#include <fstream>

#include "apps/cgroup.h"
#include "apps/vesperd/io_threads.h"
#include "apps/vesperd/memory_limit.h"
#include "core/base/memory_plan.h"
#include "core/node/api/steady.h"
#include "core/service/unread_events.h"
#include "core/service/unread_results.h"
#include "tests/net/temporary_directory.h"

namespace vesper::service::memory_test {
namespace {

TEST_CASE("a data directory on tmpfs shares the memory with its process") {
  const ProcessLimit whole = system_memory_limit("/proc");
  const ProcessLimit shared = system_memory_limit("/dev/shm/not/made/yet");

  CHECK(whole.files == 0);
  CHECK(shared.files > 0);
  CHECK(shared.bytes + shared.files == whole.bytes);
  CHECK(shared.bytes >= whole.bytes / 2);
  CHECK(system_memory_limit("/dev/shm", whole.bytes).bytes == shared.bytes);
}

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
        "2 0 0:2 /pod /one rw - cgroup cgroup rw,blkio,memory\n"
        "3 0 0:3 / /cpu rw - cgroup cgroup rw,cpu\n");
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

  write("/two/a/b:c/cpu.max", "max 100000\n");
  write("/cpu/other/cpu.cfs_quota_us", "-1\n");
  write("/cpu/other/cpu.cfs_period_us", "50000\n");
  CHECK(!cgroup_cpu_limit(root.path()));
  write("/two/a/cpu.max", "650000 100000\n");
  CHECK(cgroup_cpu_limit(root.path()).value_or(0) == 6);
  write("/cpu/other/cpu.cfs_quota_us", "200000\n");
  CHECK(cgroup_cpu_limit(root.path()).value_or(0) == 4);
}

TEST_CASE("the default number of I/O threads follows the cores and the memory") {
  constexpr std::uint64_t kAmple = std::uint64_t{16} << 30;
  CHECK(default_io_threads(0, kAmple) == 0);
  CHECK(default_io_threads(2, kAmple) == 0);
  CHECK(default_io_threads(3, kAmple) == 1);
  CHECK(default_io_threads(8, kAmple) == 4);
  CHECK(default_io_threads(96, kAmple) == 8);
  CHECK(default_io_threads(96, 512 << 20) == 2);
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
  SUBCASE("when a watcher reads it") {
    kv::ChangeReader reader(5);
    reader.run(table, {{"k", {}}}, work);
    CHECK(reader.take_events().at(0).key().data() == table.get("k", 4)->key().data());
    CHECK(table.tombstone_memory(5) == 97);
    CHECK(table.tombstone_memory(4) == 0);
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
  List(UnreadResults& all, std::shared_ptr<kv::Outcome> outcome, std::uint64_t own_bytes = 0)
      : Result(all, {}, std::move(outcome)), own(own_bytes) {
    read();
  }
  void read() { on_progress(own, 10'000); }
  void drop() override { is_dropped = true; }
  const std::uint64_t own;
  bool is_dropped = false;
};

// The memory budget for unread results is 1,050 bytes. `outcome` holds the record of the key "a",
// and each record counts as 10,000 bytes.
struct Results : node::Clock {
  Results() {
    put("a");
    outcome->parts.emplace_back(kv::Ranged{.records = {*table.get("a", 2)}});
  }
  Instant now() const override { return time; }
  void put(std::string_view key) {
    const kv::Revision at = table.revision() + 1;
    table.add(table.tree().find(key),
              kv::Record({key, std::string(9903, 'v'), kv::Form::kText, 2, at, 1}));
    table.commit();
    table.compact(at);
    kv::Work work = kv::Work::unlimited();
    table.free(INT64_MAX, work);
  }
  node::MemoryPressure limit(node::MemoryUse use = {}, std::uint64_t restored = 0) {
    return all.limit({.restored = restored, .bytes = table.freed_memory()}, table, use);
  }

  Instant time;
  kv::Table table;
  std::shared_ptr<kv::Outcome> outcome = std::make_shared<kv::Outcome>();
  UnreadResults all{*this, MemoryPlan(25'600)};
};

TEST_CASE_FIXTURE(Results, "a result pins only its own records") {
  const List list(all, outcome);
  for (int i = 0; i < 5; ++i) put("b");
  CHECK(limit().pinned == 0);
  put("a");
  CHECK(limit().pinned > 8800);
}

TEST_CASE_FIXTURE(Results, "a stalled result is dropped, and writes wait for a steady one") {
  List steady(all, outcome);
  List stalled(all, outcome);
  time = time + node::kStallTime.real;
  steady.read();
  limit();
  CHECK(!stalled.is_dropped);
  put("a");
  CHECK(limit({.shortage = node::Shortage::kBrief}).pinned > 8800);
  CHECK(stalled.is_dropped);
  CHECK(!steady.is_dropped);
  SUBCASE("but not for ever") {
    limit({.shortage = node::Shortage::kLasting});
  }
  SUBCASE("but a leader's snapshot does not") {
    limit({}, 1);
  }
  CHECK(steady.is_dropped);
  CHECK(all.memory({}) == 0);
}

TEST_CASE_FIXTURE(Results, "among too many results, that of a delete stays") {
  const auto of_delete = std::make_shared<kv::Outcome>();
  of_delete->parts.emplace_back(kv::Deleted());
  List deleted(all, of_delete, 4000);
  List list(all, outcome, 4000);
  limit();
  CHECK(!deleted.is_dropped);
  CHECK(list.is_dropped);
}

TEST_CASE_FIXTURE(Results, "a slow reader delays other long reads for at most a minute") {
  List slow(all, outcome, 1100);
  for (int second = 1; second <= 65; ++second) {
    time = time + Duration::seconds(1);
    slow.read();
    limit({.reads = second > 5 ? 1U : 0U});
    REQUIRE(slow.is_dropped == (second == 65));
  }
}

}  // namespace
}  // namespace vesper::service::memory_test
