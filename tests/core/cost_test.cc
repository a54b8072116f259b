// The limits on what one request scans and copies.
#include "core/store/cost.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "core/base/random.h"
#include "core/store/state_machine.h"

namespace vesper::kv::cost_test {

constexpr KeyRange kAll{kNoEnd, kNoEnd};
constexpr Compare kAllExist{.keys = kAll, .relation = Compare::Relation::kGreater};
constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;

std::string key(std::uint64_t number) {
  return fmt::format("k{:05}", number);
}

Store filled(std::uint64_t keys, const std::string& value = "v") {
  Store store;
  for (std::uint64_t i = 0; i < keys; ++i) store.put({.key = key(i), .value = value});
  store.commit();
  return store;
}

struct Ran {
  std::optional<Failure> failure;
  bool has_outcome = false;
  std::uint64_t work = 0;
};

Ran execute(const Operation& operation, Store& store, std::uint64_t history_max = 0) {
  Execution execution;
  execution.begin(operation, store);
  execution.limit_cost(store, history_max);
  Work work = Work::unlimited();
  REQUIRE(execution.run(store, work));
  return {execution.failure(), execution.has_outcome(), UINT64_MAX - work.left()};
}

Operation put_after(std::size_t compares, const Compare& each) {
  return {Transaction{.compares = std::vector(compares, each), .success = {{Put{"z", "1"}}}}};
}

Operation times(std::size_t count, const Operation& each) {
  return {Transaction{.success = std::vector(count, each)}};
}

TEST_CASE("a transaction may pass over the store once, and over a million keys more") {
  Store store = filled(10'000);
  const Ran refused = execute(put_after(102, kAllExist), store);
  CHECK(refused.failure == Failure::kScansTooMuch);
  CHECK(refused.work == 0);
  CHECK(store.get("z") == nullptr);
  CHECK(!execute(put_after(101, kAllExist), store).failure);
  CHECK(store.get("z") != nullptr);
}

TEST_CASE("nested parts, ranges and long operands count; counts and pages are cheap") {
  Store store = filled(10'000);
  const std::string operand(kMebibyte / 16, 'x');
  for (const Operation& costly :
       {times(11, put_after(10, kAllExist)), times(110, {Range{kAll}}),
        times(110, {Range{.keys = kAll, .limit = 1, .sort_by = Target::kCreated}}),
        times(110, {Range{.keys = kAll, .limit = 1, .modified = {.least = 9}}}),
        times(110, {Range{.keys = kAll, .revision = 1, .count_only = true}}),
        put_after(2, {.keys = kAll, .target = Target::kValue, .value = operand})}) {
    CHECK(execute(costly, store).failure == Failure::kScansTooMuch);
  }
  for (const Range& cheap : {Range{.keys = kAll, .limit = 5}, {.keys = kAll, .count_only = true}}) {
    const Ran ran = execute(times(110, {cheap}), store);
    CHECK(!ran.failure);
    CHECK(ran.work < 1000);
  }
}

TEST_CASE("passing a long key costs no more than passing a short one") {
  Store store;
  for (std::uint64_t i = 0; i < 8; ++i) store.put({.key = std::string(kMebibyte, 'k') + key(i)});
  store.commit();
  CHECK(execute(put_after(100, kAllExist), store).work < 1000);
}

TEST_CASE("deleted keys cost nothing, however far a member has swept them") {
  for (const std::uint64_t swept : {0U, 5'000U, 20'000U}) {
    Store store = filled(20'000);
    store.begin_sweep({"k00001", "l"}, 19'999);
    store.commit();
    Work work(swept);
    store.sweep(work);
    const Ran ran = execute(put_after(128, kAllExist), store);
    CHECK(!ran.failure);
    CHECK(ran.work < 1000);
    if (!store.keys().is_sweeping()) CHECK(execute(times(128, {Delete{kAll}}), store).work < 1000);
  }
}

TEST_CASE("counting and skipping agree with a walk over the keys") {
  constexpr std::uint64_t kKeys = 3000;
  for (std::uint64_t round = 0; round < 20; ++round) {
    const auto draw = [round](std::uint64_t which) { return mix64(round, which) % kKeys; };
    Store store = filled(kKeys);
    const Table& keys = store.keys();
    execute({Delete{{key(draw(0)), key(draw(1))}}}, store);
    if (const std::int64_t count = keys.count({key(draw(2)), key(draw(3))}); count > 0)
      store.begin_sweep({key(draw(2)), key(draw(3))}, count);
    store.commit();
    Work work(draw(4) / 4);
    store.sweep(work);
    std::int64_t live = 0;
    std::string next;
    for (std::uint64_t i = kKeys; i-- > 0;) {
      if (store.get(key(i)) != nullptr) std::tie(live, next) = std::pair(live + 1, key(i));
      REQUIRE(keys.count({key(i), kNoEnd}) == live);
      const Versions* const found =
          keys.skip_deleted(keys.tree().find(key(i)), kLatest, work).get();
      REQUIRE(std::string(found == nullptr ? "" : found->key()) == next);
    }
  }
}

TEST_CASE("ranges that take far longer than foreseen lose the answer, but not the write") {
  Store store;
  for (std::uint64_t i = 0; i < 64; ++i)
    store.put({.key = key(i), .value = key(i) + std::string(kMebibyte, 'v')});
  store.commit();
  Operation sorts = times(127, {Range{.keys = kAll, .sort_by = Target::kValue}});
  std::get<Transaction>(sorts.what).success.push_back({Put{"z", "1"}});
  const Ran ran = execute(sorts, store);
  CHECK(!ran.has_outcome);
  CHECK(ran.work < 5 * limits::kTransactionScan);
  CHECK(store.get("z") != nullptr);
}

TEST_CASE("puts that keep their values cannot outrun compaction") {
  constexpr std::uint64_t kHistory = 2 * kMebibyte;
  Store store = filled(6, std::string(kMebibyte, 'v'));
  const std::array names{key(0), key(1), key(2), key(3), key(4), key(5)};
  const auto keep = [&](std::size_t count) {
    Transaction puts;
    for (const std::string& name : std::span(names).first(count))
      puts.success.push_back({Put{.key = name, .keeps_value = true}});
    return execute({puts}, store, kHistory).failure;
  };
  CHECK(keep(6) == Failure::kCopiesTooMuch);
  CHECK(!keep(5));
  CHECK(keep(2) == Failure::kCompactionLags);
  store.compact(store.keys().revision());
  CHECK(!keep(5));
}

TEST_CASE("an entry of cluster version 2 keeps its result") {
  for (const ClusterVersion version : {migration::kVersion2, migration::kVersion3}) {
    StateMachine machine({}, version);
    std::uint64_t index = 0;
    const auto apply = [&](const Operation& operation) {
      std::vector<std::byte> bytes;
      std::vector<std::byte> payload;
      encode_operation(operation, bytes);
      encode_call({.operation = bytes}, payload);
      REQUIRE(machine.apply(Index(++index), SharedBytes::copy_of(payload)).ok());
    };
    for (std::uint64_t i = 0; i < 8000; ++i) apply({Put{key(i), "v"}});
    apply(put_after(127, kAllExist));
    CHECK((machine.store().get("z") != nullptr) == (version == migration::kVersion2));
  }
}

}  // namespace vesper::kv::cost_test
