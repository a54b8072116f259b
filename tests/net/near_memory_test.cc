#include "net/http/near_memory.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vesper::net_test {

TEST_SUITE_BEGIN("near_memory");

TEST_CASE("what is allocated stays apart and survives a resize, in the block and beyond it") {
  net::NearMemory memory;
  std::vector<std::pair<char*, std::string>> all;
  for (std::size_t i = 1; i < 300; ++i) {
    const std::string text(i % 50 == 0 ? 5000 : i, static_cast<char>(i));
    auto* const given = static_cast<char*>(memory.allocate(text.size()));
    CHECK(reinterpret_cast<std::uintptr_t>(given) % alignof(std::max_align_t) == 0);
    text.copy(given, text.size());
    all.emplace_back(given, text);
  }

  for (auto& [given, text] : all) {
    if (text.size() % 2 == 0) given = static_cast<char*>(memory.resize(given, 9000));
    CHECK(std::string_view(given, text.size()) == text);
    memory.free(given);
  }
}

TEST_SUITE_END();

}  // namespace vesper::net_test
