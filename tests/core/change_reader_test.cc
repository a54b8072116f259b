// What it costs to read changes. The simulator's model checks which ones are read.
#include "core/store/change_reader.h"

#include <doctest/doctest.h>

#include <set>

#include "core/base/limits.h"

namespace vesper::kv::change_reader_test {
namespace {

std::string name(int key) {
  return std::to_string(10'000 + key);
}

// One revision, which writes the keys from `first` up to `end`.
void write(Table& table, int first, int end, const std::string& value = "v") {
  const Revision at = table.revision() + 1;
  for (int key = first; key < end; ++key)
    table.add(table.tree().find(name(key)), Record({name(key), value, Form::kText, at, at, 1}));
  table.commit();
}

// How many events one turn with this much work finds for the keys from `first` up to `end`.
std::size_t found_with(std::uint64_t keys, const Table& table, int first, int end) {
  ChangeReader reader(2);
  Work work(keys);
  reader.run(table, {{name(first), name(end)}}, work);
  return reader.take_events().size();
}

TEST_CASE("a reader of a few keys jumps over the changes of others") {
  Table table;
  for (int key = 0; key < 1000; ++key) write(table, key, key + 1);
  CHECK(found_with(20, table, 990, 993) == 3);
  CHECK(found_with(100, table, 980, 990) == 10);
}

TEST_CASE("a reader of a few keys does not walk through a large revision") {
  Table table;
  write(table, 0, 1000);
  CHECK(found_with(20, table, 990, 1000) == 10);
}

TEST_CASE("a reader walks while the changes are its own") {
  Table table;
  for (int change = 0; change < 90; ++change) write(table, change % 3, change % 3 + 1);
  CHECK(found_with(90, table, 0, 3) == 90);
  CHECK(found_with(40, table, 0, 3) == 40);
}

TEST_CASE("a reader stops when it has enough for one message") {
  Table many, large;
  for (std::size_t i = 0; i <= limits::kWatchEvents; ++i) write(many, 0, 1);
  CHECK(found_with(UINT64_MAX, many, 0, 1) == limits::kWatchEvents);
  for (int i = 0; i < 3; ++i) write(large, 0, 1, std::string(limits::kWatchBytes / 2, 'v'));
  CHECK(found_with(UINT64_MAX, large, 0, 1) == 2);
}

TEST_CASE("each reader gets the previous record of its own key and revision") {
  constexpr int kRevisions = 5000;  // more than the table caches
  Table table;
  for (Revision at = 2; at < kRevisions; ++at) {
    for (const int key : {0, 1}) {
      const std::string value = std::to_string(at);
      table.add(table.tree().find(name(key)),
                Record({name(key), value, Form::kText, 2, at, at - 1}));
    }
    table.commit();
  }
  for (const int key : {0, 1, 1, 0}) {
    const std::string wanted = name(key);
    std::size_t right = 0;
    Work work = Work::unlimited();
    for (ChangeReader reader(3); reader.next() < kRevisions;) {
      reader.run(table, {.keys = {wanted}, .wants_previous = true}, work);
      for (const Event& event : reader.take_events()) {
        if (event.previous.key() == wanted && event.previous.revision() == event.revision() - 1)
          ++right;
      }
    }
    CHECK(right == kRevisions - 3);
  }
  // The cache must let go of the records that a compaction frees.
  table.compact(kRevisions - 10);
  Work work = Work::unlimited();
  table.free(kLatest, work);
  table.verify();
}

TEST_CASE("a search finds its key after any earlier search, while the tree grows and shrinks") {
  constexpr int kKeys = 3001;  // a prime, so that each step visits all keys
  for (const int step : {1, kKeys - 1, 37}) {
    KeyTree tree;
    std::set<std::string> keys;
    const auto check_near = [&](int key) {
      for (const int sought : {key, key + 1, key + 16, key - 1, key - 16, key}) {
        const Versions* const found = tree.find(name(sought)).get();
        const auto expected = keys.lower_bound(name(sought));
        REQUIRE((found ? found->key() : "") == (expected == keys.end() ? "" : *expected));
      }
    };
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = name(i * step % kKeys);
      tree.insert(tree.find(key), Record({key, "v", Form::kText, 2, 2, 1}));
      keys.insert(key);
      check_near(i * step % kKeys);
    }
    tree.verify();
    tree.forget_before(2);
    for (int i = 0; i < kKeys; ++i) {
      tree.erase(tree.find(name(i * step % kKeys)));
      keys.erase(name(i * step % kKeys));
      check_near(i * step % kKeys);
    }
    tree.verify();
  }
}

}  // namespace
}  // namespace vesper::kv::change_reader_test
