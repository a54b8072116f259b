#include "core/offline/external_sort.h"

#include <doctest/doctest.h>

#include <string>

#include "core/base/hash.h"
#include "tests/storage/memory_scratch.h"

namespace vesper::node::external_sort_test {
namespace {

using Entries = std::vector<std::pair<std::uint64_t, std::string>>;

// Many ranks are equal, and a few entries are long.
Entries shuffled(std::uint64_t count) {
  Entries all;
  for (std::uint64_t i = 1; i <= count; ++i)
    all.emplace_back(mix64(1, i) << 58,
                     std::to_string(i) + std::string(i % 97 ? i % 9 : 5000, '.'));
  return all;
}

Status add_all(ExternalSort& sort, const Entries& entries) {
  for (const auto& [rank, text] : entries) VESPER_TRY(sort.add(rank, as_bytes(text)));
  return sort.finish();
}

Result<std::vector<std::string>> take_all(ExternalSort& sort) {
  std::vector<std::string> all;
  while (true) {
    const auto next = sort.next();
    if (!next.ok()) return next.error();
    if (!next.value()) return all;
    all.emplace_back(as_text(*next.value()));
  }
}

TEST_CASE("an external sort is stable, and reads each entry at most once with any memory") {
  for (const std::size_t memory : {0U, 100U, 3000U, 20'000U, 1'000'000U}) {
    CAPTURE(memory);
    Entries entries = shuffled(1000);
    MemoryScratch file;
    ExternalSort sort(memory, file);

    REQUIRE(add_all(sort, entries).ok());
    const auto sorted = take_all(sort);

    std::stable_sort(entries.begin(), entries.end(),
                     [](const auto& a, const auto& b) { return a.first < b.first; });
    std::vector<std::string> expected;
    std::size_t bytes = 0;
    for (const auto& each : entries) bytes += 16 + expected.emplace_back(each.second).size();
    CHECK(sorted.value() == expected);
    CHECK(file.content.size() == (memory > bytes ? 0 : bytes));
    CHECK(file.bytes_read == file.content.size());
  }
}

TEST_CASE("an external sort notices each damaged byte of its file") {
  const Entries entries = shuffled(30);
  for (std::size_t at = 0; at < 400; ++at) {
    CAPTURE(at);
    MemoryScratch file;
    ExternalSort sort(300, file);
    for (const auto& [rank, text] : entries) REQUIRE(sort.add(rank, as_bytes(text)).ok());

    file.content.at(at) ^= std::byte{1};

    const Status finished = sort.finish();
    CHECK((finished.ok() ? take_all(sort).error() : finished.error()).code == ErrorCode::kIo);
  }
}

TEST_CASE("an external sort fails when its disk is full") {
  MemoryScratch file;
  file.capacity = 500;
  ExternalSort sort(300, file);

  CHECK(add_all(sort, shuffled(30)).error().code == ErrorCode::kNoSpace);
}

}  // namespace
}  // namespace vesper::node::external_sort_test
