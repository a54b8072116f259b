// Scenarios that list the turns of their random clients, and how they shrink.
#include <doctest/doctest.h>

#include "sim/picture/operation_log.h"
#include "sim/picture/turn_words.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"
#include "sim/shrink/shrink.h"
#include "sim/shrink/shrink_parts.h"

namespace vesper::sim::turns_test {
namespace {

Result<Scenario> with_tables(const std::string& tables) {
  return parse_scenario(
      "version = 1\nname = 'turns'\nduration = '4s'\n[final]\nprogress = false\n[cluster]\nnodes = "
      "1\npreformed = true\n" +
          tables,
      "turns");
}

Scenario listed(const Scenario& scenario) {
  return with_listed_turns(scenario, {.seed = scenario.seed});
}

std::vector<std::string> operations_of(const Scenario& scenario) {
  OperationLog log(0);
  run_scenario(scenario, {.seed = scenario.seed, .observers = {&log}});
  std::vector<std::string> all;
  for (const OperationLog::Logged& each : log.operations()) {
    if (each.is_internal || each.asked.topic == Summary::Topic::kMark) continue;
    all.push_back(each.client + std::to_string(each.start.at.nanoseconds()) + each.asked.text +
                  each.answer);
  }
  return all;
}

TEST_CASE("a file that lists all turns has the same operations at the same times") {
  const Scenario random = with_tables(R"(
    [[clients]]
    count = 2
    rate = "10/s"
    sessions = true
    [[clients]]
    rate = "10/s"
    calls = true
    [service]
    writers = 1
    watchers = 1
    lease_holders = 1
    candidates = 2
    users = true
    fault_every = "2s")")
                              .value();

  const Scenario read = parse_scenario(serialize_scenario(listed(random)), "listed").value();

  CHECK(count_listed(read, Grain::kClient) == 9);
  CHECK(operations_of(read) == operations_of(random));
}

TEST_CASE("a comment says what each listed turn does") {
  const Scenario scenario = with_tables(R"(
    [[clients]]
    rate = "10/s"
    only = [{ client = 0, at = "2s", draw = 1 }, { client = 0, at = "9s", draw = 2 }]
    [service]
    writers = 1
    only = [{ client = 100, at = "3s", draw = 0 }])")
                                .value();
  std::vector<TurnDeed> deeds;
  TurnWords words(scenario, [&](const TurnDeed& deed) { deeds.push_back(deed); });
  OperationLog log(0);
  run_scenario(scenario, {.seed = scenario.seed, .observers = {&words, &log}});

  const std::string text = with_turn_comments(serialize_scenario(scenario), scenario, deeds);

  CAPTURE(text);
  const auto asked_at = [&](std::int64_t seconds) {
    const auto found = std::ranges::find(log.operations(), Instant() + Duration::seconds(seconds),
                                         [](const auto& each) { return each.start.at; });
    REQUIRE(found != log.operations().end());
    return found->asked.text;
  };
  CHECK(text.find("draw = 1 },  # does: " + asked_at(2) + " at n0\n") != std::string::npos);
  CHECK(text.find("draw = 0 },  # does: " + asked_at(3)) != std::string::npos);
  CHECK(text.find("draw = 2 },  # does: sends no request\n") != std::string::npos);
  CHECK(parse_scenario(text, "commented").value() == scenario);
  CHECK(with_turn_comments(text, scenario, deeds) == text);
}

TEST_CASE("shrinking leaves only the operations that a failure needs") {
  const char* tables = "[[clients]]\ncount = 3\nrate = '30/s'\ncalls = true";
  SUBCASE("of a group of clients") {}
  SUBCASE("of the service's clients") {
    tables = "[service]\nwriters = 3\nthink_time = '100ms'";
  }
  const FindFailed deletes_twice =
      [](const std::vector<Scenario>& all) -> std::optional<FailedCandidate> {
    for (std::size_t i = 0; i < all.size(); ++i) {
      const std::vector<std::string> made = operations_of(all[i]);
      const auto deletes = [](const std::string& each) {
        return each.find("erase") != std::string::npos;
      };
      if (std::count_if(made.begin(), made.end(), deletes) >= 2)
        return FailedCandidate{i, Instant() + all[i].duration};
    }
    return std::nullopt;
  };
  const Scenario large = with_tables(tables).value();

  const Shrunk small = shrink_scenario(large, {Instant() + large.duration}, deletes_twice, listed);

  CHECK(count_listed(small.scenario, Grain::kTurn) > 0);
  CHECK(operations_of(small.scenario).size() == 2);
}

TEST_CASE("a named client goes as a whole") {
  std::string steps;
  for (const char* client : {"ann", "bob", "ann", "bob"})
    steps += std::string("[[step]]\ndo = 'delete'\nkey = 'k'\nclient = '") + client + "'\n";
  const Scenario large =
      with_tables(steps + "[[step]]\ndo = 'get'\nkey = 'k'\nclient = 'eve'").value();
  const FindFailed in_pairs =
      [](const std::vector<Scenario>& all) -> std::optional<FailedCandidate> {
    for (std::size_t i = 0; i < all.size(); ++i) {
      std::map<std::string, int> counts;
      for (const Step& step : all[i].steps)
        ++counts[std::get<actions::ByClient>(step.action).client];
      if (counts["bob"] == 2 && counts["ann"] != 1) return FailedCandidate{i};
    }
    return std::nullopt;
  };

  CHECK(shrink_scenario(large, {}, in_pairs).scenario.steps.size() == 2);
}

TEST_CASE("a wrong list of turns is refused with its reason") {
  const std::pair<const char*, const char*> cases[] = {
      {"[[clients]]\nonly = 3", "a list such as"},
      {"[[clients]]\nonly = [{client = 0, at = '1s'}]", "\"draw\""},
      {"[[clients]]\nonly = [{client = 1, at = '1s', draw = 0}]", "no client 1"},
      {"[[clients]]\nonly = [{client = 0, at = '1s', draw = 0, calls = [1]}]", "calls"},
      {"[[clients]]\nonly = [{client=0, at='2s', draw=0}, {client=0, at='1s', draw=1}]",
       "no earlier"},
      {"[service]\nwriters = 1\nonly = [{client = 200, at = '1s', draw = 0}]", "no client 200"},
      {"[service]\nwriters = 1\nonly = [{client = 100, at = '1s', draw = 99999999}]", "from 0 to"}};
  for (const auto& each : cases) {
    const Result<Scenario> read = with_tables(each.first);
    REQUIRE(!read.ok());
    CHECK_MESSAGE(read.error().message.find(each.second) != std::string::npos,
                  read.error().message);
  }
}

}  // namespace
}  // namespace vesper::sim::turns_test
