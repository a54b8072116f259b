#include "apps/vesperctl/backup/part_file.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/net/temporary_directory.h"

namespace vesper::ctl_test {

namespace {

std::string text_of(const std::string& file) {
  std::ostringstream text;
  text << std::ifstream(file).rdbuf();
  return text.str();
}

std::vector<std::string> names_in(const std::string& directory) {
  std::vector<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    names.push_back(entry.path().filename().string());
  }
  return names;
}

}  // namespace

TEST_CASE("a second writer of the same file that gives up does not disturb the first") {
  const net_test::TemporaryDirectory place;
  const std::string name = place.path() + "/backup";
  ctl::PartFile first(name);
  REQUIRE(first.begin().ok());
  REQUIRE(first.append("the first ").ok());

  {
    ctl::PartFile second(name);
    REQUIRE(second.begin().ok());
    REQUIRE(second.append("other").ok());
  }
  REQUIRE(first.append("and all of it").ok());
  REQUIRE(first.finish().ok());

  CHECK(text_of(name) == "the first and all of it");
  CHECK(names_in(place.path()) == std::vector<std::string>{"backup"});
}

TEST_CASE("if two writers write the same file, the last one to finish wins") {
  const net_test::TemporaryDirectory place;
  const std::string name = place.path() + "/backup";
  ctl::PartFile first(name);
  ctl::PartFile second(name);
  REQUIRE(first.begin().ok());
  REQUIRE(first.append("the first ").ok());
  REQUIRE(second.begin().ok());
  REQUIRE(second.append("the second").ok());

  REQUIRE(second.finish().ok());
  CHECK(text_of(name) == "the second");
  REQUIRE(first.append("and all of it").ok());
  REQUIRE(first.finish().ok());

  CHECK(text_of(name) == "the first and all of it");
  CHECK(names_in(place.path()) == std::vector<std::string>{"backup"});
}

}  // namespace vesper::ctl_test
