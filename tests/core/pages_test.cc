// Tests paginated reads and counts of a key range at earlier revisions: the results must be
// correct, and must take little work.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include "core/base/random.h"
#include "core/store/execution.h"

namespace vesper::kv::pages_test {

constexpr KeyRange kAll{kNoEnd, kNoEnd};

std::string key(std::uint64_t number) {
  return fmt::format("k{:06}", number);
}

// Deletes the key if it exists, and creates it otherwise.
void toggle(Store& store, const std::string& name) {
  if (store.get(name) != nullptr) {
    store.erase(store.keys().tree().find(name));
  } else {
    store.put({.key = name});
  }
  store.commit();
}

struct Page : Ranged {
  std::uint64_t work = 0;
};

Page read_page(const Range& range, Store& store) {
  Execution execution;
  execution.begin({range}, store);
  Work work = Work::unlimited();
  REQUIRE(execution.run(store, work));
  REQUIRE(!execution.failure());
  return {std::get<Ranged>(execution.take_outcome().parts.front()), UINT64_MAX - work.left()};
}

void check_against_walk(const Range& range, Store& store) {
  const Table& table = store.keys();
  std::vector<std::string_view> all;
  for (auto place = table.tree().find(range.keys.key);
       place.get() != nullptr && range.keys.reaches(place.get()->key()); place.advance()) {
    if (table.get(*place.get(), range.revision) != nullptr) all.push_back(place.get()->key());
  }
  if (range.descending) std::ranges::reverse(all);
  const Page page = read_page(range, store);
  REQUIRE(page.count == std::ssize(all));
  REQUIRE(page.has_more == (page.count > range.limit));
  if (page.has_more) all.resize(static_cast<std::size_t>(range.limit));
  REQUIRE(std::ranges::equal(page.records, all, {}, &Record::key));
}

Store restored(Store& store) {
  std::vector<std::byte> bytes;
  store.begin_capture();
  REQUIRE(!store.capture_next(SIZE_MAX, bytes));
  Store copy;
  ByteView rest = bytes;
  REQUIRE(copy.load(rest).ok());
  return copy;
}

// Changes a store at random. The store's background work (sweeping deleted ranges and freeing
// compacted history) gets only a small budget, so it lags behind.
struct Churn {
  std::uint64_t below(std::uint64_t end) { return mix64(keys, ++draws) % end; }
  Revision any_revision() {
    const Revision oldest = std::max<Revision>(table.compacted(), 1);
    const auto span = static_cast<std::uint64_t>(table.revision() - oldest);
    return table.revision() - static_cast<Revision>(below((span >> below(3) * 4) + 1));
  }

  void change() {
    const std::uint64_t number = below(keys);
    const std::string name = key(number);
    if (table.is_swept(name)) return;
    if (!table.is_sweeping() && below(500) == 0) {
      const std::string end = key(number + below(200));
      if (const std::int64_t count = table.count({name, end}))
        store.begin_sweep({name, end}, count);
    } else if (below(3) == 0) {
      toggle(store, name);
    } else {
      store.put({.key = name});
      if (below(20) == 0) store.erase(table.tree().find(name));
    }
    store.commit();
  }

  void step() {
    change();
    Work sweeping(1);
    store.sweep(sweeping);
    Work freeing(4);
    store.free(table.compacted(), freeing);
    if (below(15'000) == 0) store.compact(std::min(any_revision(), table.listed()));
  }

  void check_any_page() {
    const std::string first = key(below(keys));
    const std::string end = below(2) == 0 ? std::string(kNoEnd) : key(below(keys));
    check_against_walk({.keys = {first, end},
                        .limit = static_cast<std::int64_t>(1 + below(60)),
                        .revision = any_revision(),
                        .descending = below(2) == 0},
                       store);
  }

  std::uint64_t keys = 0;
  std::uint64_t draws = 0;
  Store store;
  const Table& table = store.keys();
};

TEST_CASE("a page and its count agree with a walk over the keys, at any revision") {
  for (const std::uint64_t keys : {100U, 1'500U, 60'000U}) {  // trees of two to four levels
    CAPTURE(keys);
    Churn churn{keys};
    for (std::uint64_t step = 1; step <= 60'000; ++step) {
      churn.step();
      if (step % (20 + keys / 300) == 0) churn.check_any_page();
      if (step % 6'000 != 0) continue;
      churn.store.verify();
      if (step % 18'000 == 0 && !churn.table.is_sweeping()) churn.store = restored(churn.store);
    }
  }
}

TEST_CASE("the work of a page follows neither the range nor the changes since its revision") {
  constexpr std::uint64_t kKeys = 50'000;
  Store store;
  const auto toggle_keys = [&](std::uint64_t first, std::uint64_t count, std::uint64_t stride) {
    for (std::uint64_t i = 0; i < count; ++i) toggle(store, key(first + i * stride % count));
    return store.keys().revision();
  };
  struct {
    Revision revision;
    std::int64_t count;
    const char* why;
  } const rows[] = {
      {toggle_keys(kKeys, 600, 1), 600, "most keys are created later"},
      {toggle_keys(0, kKeys, 7919), kKeys + 600, "most keys are deleted later"},
      {toggle_keys(0, kKeys, 7907), 600, "most keys are deleted, and return later"},
      {toggle_keys(0, kKeys, 7901) - 25'000, 25'600, "every other key returns later"},
  };
  for (const auto& row : rows) {
    INFO(std::string(row.why));
    for (Range range :
         {Range{.limit = 500}, {.count_only = true}, {.limit = 1, .descending = true}}) {
      range.keys = kAll;
      range.revision = row.revision;
      const Page page = read_page(range, store);
      CHECK(page.count == row.count);
      CHECK(page.work < 2'000);
    }
  }
}

TEST_CASE("counts stay exact when a history is too long to rewrite") {
  for (const std::uint64_t busy : {20U, 300U, 700U}) {  // trees of one to three levels
    Store store;
    for (std::uint64_t i = 0; i < busy; ++i) toggle(store, key(i * 100));
    for (std::uint64_t i = 0; i < 150'000; ++i)
      toggle(store, key(i % std::min<std::uint64_t>(busy, 200) * 100));
    for (std::uint64_t i = 0; i < 3'000; ++i) toggle(store, key(i * 7919 % 20'000));
    store.verify();
    for (Revision back = 1; back < store.keys().revision(); back = back * 3 / 2 + 1)
      check_against_walk({.keys = kAll, .limit = 5, .revision = store.keys().revision() - back},
                         store);
  }
}

TEST_CASE("the search for the owner of a lock compares each waiter once") {
  Store store;
  for (std::uint64_t i = 0; i < 1'000; ++i) toggle(store, key(i * 7919 % 1'000));
  CHECK(read_page({.keys = kAll, .limit = 1, .sort_by = Target::kCreated}, store).work < 2'100);
}

TEST_CASE("the history of a count is small, and compaction frees it") {
  CountHistory history;
  for (Revision i = 1; i <= 10'000; ++i) history.add({i * 1'000, 1});
  CHECK(history.blocks() < 450);

  history.forget_through(9'000'000);
  CHECK(history.blocks() < 50);
  CHECK(history.sum_after(9'000'000) == 1'000);

  history.forget_through(10'000'000);
  CHECK(history.blocks() == 0);
}

}  // namespace vesper::kv::pages_test
