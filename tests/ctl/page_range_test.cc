// Tests the ranges of an import's pages against a model of etcd, which counts each range whole.
#include "apps/vesperctl/import/page_range.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <random>
#include <set>
#include <span>
#include <vector>

namespace vesper::ctl::importing {
namespace {

struct Effort {
  std::size_t requests = 0;
  std::size_t counted = 0;
};

// Also checks that the pages have each key once, in order.
Effort read_in_pages(const std::set<std::string>& store, std::size_t limit) {
  const std::vector<std::string> keys(store.begin(), store.end());
  std::vector<std::string> read;
  Effort effort;
  for (PageRange range; !range.is_done(); ++effort.requests) {
    const auto [begin, end] = range.next();
    REQUIRE((end == kv::kNoEnd || begin < end));
    const auto first = std::ranges::lower_bound(keys, begin);
    const auto last = end == kv::kNoEnd ? keys.end() : std::ranges::lower_bound(keys, end);
    const std::span all(first, last);
    const std::span page = all.first(std::min(limit, all.size()));
    effort.counted += all.size();
    read.insert(read.end(), page.begin(), page.end());
    all.size() > limit ? range.on_full_page(page.front(), page.back())
                       : range.on_last_page(all.empty());
  }
  CHECK(read == keys);
  return effort;
}

TEST_CASE("the pages of an import have every key once, whatever bytes the keys have") {
  const std::string letters("\0\1a\xfd\xfe\xff", 6);
  std::mt19937 random(1);
  for (std::size_t count = 0; count < 300; ++count) {
    std::set<std::string> store;
    while (store.size() < count) {
      std::string key(1 + random() % 6, ' ');
      for (char& each : key) each = letters[random() % letters.size()];
      store.insert(key);
    }
    read_in_pages(store, 1 + count % 7);
  }
}

TEST_CASE("etcd counts the keys of an import far less often than with open ranges") {
  constexpr std::size_t kKeys = 50'000;
  constexpr std::size_t kLimit = 100;  // open ranges would count each key 250 times
  std::mt19937 random(1);
  const std::function<std::string(std::size_t)> shapes[] = {
      [](std::size_t i) { return fmt::format("k/{:012}", i); },
      [](std::size_t i) { return fmt::format("{}{}", std::string(500, 'p'), i); },
      [&](std::size_t) { return fmt::format("{:08x}", random()); },
      [&](std::size_t) {
        return std::string{char(random()), char(random()), char(random())};
      },
      [&](std::size_t i) {
        return fmt::format("/registry/{}/team-{}/web-{:x}", i % 3 ? "pods" : "secrets", i % 70,
                           random());
      }};
  for (const auto& key_of : shapes) {
    std::set<std::string> store;
    for (std::size_t i = 0; i < kKeys; ++i) store.insert(key_of(i));
    INFO(*store.begin());

    const Effort effort = read_in_pages(store, kLimit);

    CHECK(effort.counted < 30 * kKeys);
    CHECK(effort.requests < 3 * kKeys / kLimit);
  }
}

}  // namespace
}  // namespace vesper::ctl::importing
