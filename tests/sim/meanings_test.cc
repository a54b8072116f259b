// Generates the tables of apps/manual/reference/invariants.md and sim/CHECKERS.md from the meanings
// of the violations, and fails if a page is stale. tests/house/violations_test.py checks that no
// violation lacks a meaning.
#include "sim/check/meanings.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

namespace vesper::sim::meanings_test {
namespace {

using Area = Meaning::Area;

// The name of each area in the markers of the pages.
const std::map<Area, std::string> kAreaNames = {
    {Area::kScenario, "scenario"}, {Area::kProcess, "process"},   {Area::kLiveness, "liveness"},
    {Area::kLoad, "load"},         {Area::kRaft, "raft"},         {Area::kClients, "clients"},
    {Area::kCauses, "causes"},     {Area::kDisaster, "disaster"}, {Area::kService, "service"},
    {Area::kProperty, "property"}, {Area::kServe, "serve"}};

constexpr std::string_view kManualPage = "apps/manual/reference/invariants.md";
constexpr std::string_view kCheckersPage = "sim/CHECKERS.md";

// The manual lists what a user can cause.
std::string_view page_of(Area area) {
  const std::set<Area> of_users = {Area::kScenario, Area::kProcess, Area::kProperty, Area::kServe};
  return of_users.contains(area) ? kManualPage : kCheckersPage;
}

std::string with_new_tables(std::string_view name, std::string page) {
  std::map<Area, std::string> rows;
  for (const Meaning& each : all_meanings()) {
    if (page_of(each.area) == name)
      rows[each.area] += fmt::format("| `{}` | {} |\n", each.violation, each.text);
  }
  for (const auto& [area, table] : rows) {
    const std::string marker = fmt::format("<!-- generated: {} -->\n", kAreaNames.at(area));
    const std::size_t found = page.find(marker);
    REQUIRE_MESSAGE(found != std::string::npos, "the page lacks ", marker);
    const std::size_t begin = found + marker.size();
    page.replace(
        begin, page.find("<!-- end -->", begin) - begin,
        "| violation | what must hold, and what a failure means |\n|---|---|\n" + table + '\n');
  }
  return page;
}

TEST_CASE("each violation has one meaning, of one or two sentences") {
  std::set<std::string_view> names;
  for (const Meaning& each : all_meanings()) {
    CAPTURE(std::string(each.violation));
    CHECK(names.insert(each.violation).second);
    CHECK(meaning_of(each.violation) == &each);
    CHECK(each.text.ends_with('.'));
    CHECK(each.text.find(". ") == each.text.rfind(". "));
    CHECK(each.text.find_first_of("|\n") == std::string_view::npos);
  }
}

TEST_CASE("an unknown violation has no rule") {
  CHECK(meaning_of("") == nullptr);
  CHECK(rule_line("no-such-thing").empty());
}

TEST_CASE("the pages list every violation with its meaning") {
  const char* folder = std::getenv("VESPER_SCENARIOS");
  REQUIRE_MESSAGE(folder != nullptr, "VESPER_SCENARIOS names the folder of scenarios");
  for (const std::string_view name : {kManualPage, kCheckersPage}) {
    const std::string path = fmt::format("{}/../{}", folder, name);
    std::ostringstream saved;
    saved << std::ifstream(path).rdbuf();

    const std::string wanted = with_new_tables(name, saved.str());

    if (std::getenv("VESPER_WRITE_KEYS") != nullptr) {
      std::ofstream(path) << wanted;
    } else if (saved.str() != wanted) {
      FAIL(fmt::format("{} is stale. Run: VESPER_WRITE_KEYS=1 meson test -C BUILD_DIR sim_meanings",
                       path));
    }
  }
}

}  // namespace
}  // namespace vesper::sim::meanings_test
