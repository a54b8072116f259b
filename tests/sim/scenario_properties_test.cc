// Properties of the scenario language itself. Each case is a generated file that combines actions,
// words for nodes, repetition and a change of members. The actions and their keys come from the
// parser's own table, so a new action is covered without a change here.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <rapidcheck.h>

#include <set>

#include "core/base/text.h"
#include "sim/faults/quorum_guard.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/rewriter.h"
#include "sim/serve/remote_clients.h"
#include "sim/serve/served_scenario.h"
#include "sim/service/cluster.h"
#include "sim/shrink/shrink.h"
#include "tests/sim/key_list.h"

namespace vesper::sim::scenario_properties_test {
namespace {

// The members change at 2 s, and the first fault comes after that change is complete.
constexpr int kFirstFaultSecond = 6;
constexpr int kDefaultSeconds = 10;

int between(int least, int most) {
  return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange(least, most + 1));
}

bool chance(int percent) {
  return between(1, 100) > 100 - percent;
}

template <class Item>
Item one_of(const std::vector<Item>& items) {
  return items[static_cast<std::size_t>(between(0, static_cast<int>(items.size()) - 1))];
}

std::set<std::string> keys_of(Action action) {
  key_list::KeyList list{"[[step]]"};
  std::visit([&](auto& each) { each.keys(list); }, action);
  std::set<std::string> names;
  for (const key_list::Key& key : list.keys) names.insert(key.name);
  return names;
}

// The faults that aim at nodes or links, end by themselves, and leave the members as they are.
std::vector<Action> passing_faults() {
  std::vector<Action> faults;
  for (const Action& action : all_actions()) {
    if (is_fault(action) && can_end(action) && !touches_everything(action) &&
        traits_of(action).in_nemesis == InNemesis::kByDefault)
      faults.push_back(action);
  }
  return faults;
}

struct RepeatedFault {
  std::string text;
  std::string word;  // of its key `node`; empty if it has none, or several to choose from
  int at = kFirstFaultSecond;
  int every = 0;  // 0: once
  std::optional<int> until;
  std::optional<int> times;

  // The number of rounds in a run that is asked to last for `seconds`.
  int rounds(int seconds) const {
    if (every == 0 || times) return times.value_or(1);
    return std::max((until.value_or(seconds) - at + every - 1) / every, 1);
  }
};

// The lines of the action's example that do not select nodes.
std::string other_keys_of(const Action& action) {
  std::string text;
  for (const std::string& line : split(word_of(action).example, '\n')) {
    const std::string key = line.substr(0, line.find(' '));
    if (key != "node" && key != "from" && key != "to" && key != "groups" && key != "for")
      text += line + '\n';
  }
  return text;
}

void draw_targets(const Action& action, RepeatedFault& fault) {
  const std::vector<std::string> singles{"random", "follower[random]", "leader", "follower[0]"};
  const std::vector<std::string> words{"majority", "minority", "random", "follower[random]",
                                       "follower[0]"};
  const std::set<std::string> keys = keys_of(action);
  if (keys.contains("from")) {
    fault.text += fmt::format("from = '{}'\n", one_of(singles));
    fault.text += fmt::format("to = '{}'\n", one_of<std::string>({"random", "minority", "rest"}));
  } else if (keys.contains("groups") && chance(30)) {
    fault.text += fmt::format("groups = [['{}', 'random'], ['rest']]\n", one_of(singles));
  } else if (keys.contains("shape") && chance(50)) {
    fault.text += "shape = ['isolated', 'minority', 'bridge', 'ring', 'one-way']\n";
  } else if (chance(15)) {
    fault.text += "node = [['random'], ['minority'], ['majority']]\n";
  } else {
    fault.word = one_of(words);
    fault.text += fmt::format("node = '{}'\n", fault.word);
  }
}

RepeatedFault draw_fault(const std::string& name) {
  const Action action = one_of(passing_faults());
  RepeatedFault fault{.at = kFirstFaultSecond + between(0, 2)};
  fault.text =
      fmt::format("[[step]]\nname = '{}'\nat = '{}s'\ndo = '{}'\nfor = '{}ms'\n{}", name, fault.at,
                  word_of(action).name, between(1, 9) * 100, other_keys_of(action));
  draw_targets(action, fault);
  if (chance(20)) fault.text += "keep_quorum = true\n";
  if (chance(15)) return fault;
  fault.every = between(1, 3);
  fault.text += fmt::format("every = '{}s'\n", fault.every);
  if (chance(50)) {
    fault.until = between(9, 16);
    fault.text += fmt::format("until = '{}s'\n", *fault.until);
  } else if (chance(30)) {
    fault.times = between(1, 3);
    fault.text += fmt::format("times = {}\n", *fault.times);
  }
  return fault;
}

struct File {
  std::string text;
  std::set<NodeId> voters;  // after the change of members
  std::vector<RepeatedFault> faults;
};

File draw_file() {
  const int nodes = one_of<int>({3, 5});
  const bool changes = chance(60);
  const int first = changes ? between(0, 3) : 0;
  const int count = changes ? one_of<int>({3, 5}) : nodes;
  File file;
  std::vector<std::string> names;
  for (int id = first; id < first + count; ++id) {
    file.voters.emplace(static_cast<std::uint32_t>(id));
    names.push_back(fmt::format("'n{}'", id));
  }
  file.text = fmt::format(
      "version = 1\nname = 'generated'\nseed = {}\n[cluster]\nnodes = {}\nspares = {}\n",
      between(1, 1000), nodes, std::max(first + count - nodes, 0));
  if (changes) {
    file.text += fmt::format("[[step]]\nat = '2s'\ndo = 'members'\nnode = [{}]\noptional = true\n",
                             fmt::join(names, ", "));
  }
  for (int left = between(1, 2); left > 0; --left) {
    file.faults.push_back(draw_fault(fmt::format("fault number {}", file.faults.size())));
    file.text += file.faults.back().text;
  }
  return file;
}

Scenario accepted(const std::string& text) {
  const Result<Scenario> parsed = parse_scenario(text, "generated");
  if (!parsed.ok()) RC_FAIL(parsed.error().message + '\n' + text);
  return parsed.value();
}

void check_nodes(const File& file, const RepeatedFault& fault, const StepMoment& step) {
  if (fault.word.empty()) return;
  for (const NodeId node : step.nodes) RC_ASSERT(file.voters.contains(node));
  const std::size_t majority = file.voters.size() / 2 + 1;
  const std::size_t size = fault.word == "majority"   ? majority
                           : fault.word == "minority" ? file.voters.size() - majority
                                                      : 1;
  RC_ASSERT(step.nodes.size() == size);
}

// Each round that the file asks for has hit the members that its word means, or a remark names the
// step. A round that waits for a node, or that `keep_quorum` skips, is not in the story.
void check_faults(const File& file, const Scenario& scenario, const RunResult& result,
                  int seconds) {
  for (std::size_t i = 0; i < file.faults.size(); ++i) {
    const Step& listed = scenario.steps[scenario.steps.size() - file.faults.size() + i];
    int struck = 0;
    for (const StepMoment& step : result.story.steps) {
      if (step.name != listed.name) continue;
      check_nodes(file, file.faults[i], step);
      struck += step.has_effect ? 1 : 0;
    }
    const bool is_named = std::ranges::count(result.remarks, listed.line.value, &Remark::line) != 0;
    if (!is_named) RC_ASSERT(struck == file.faults[i].rounds(seconds));
  }
}

// Stands for a served program that makes no call, and exits after some time.
class IdleProgram final : public Driver {
 public:
  IdleProgram(World& world, Duration length) : world_(world), end_(Instant() + length) {}
  std::optional<Violation> after_event() override { return std::nullopt; }
  bool is_done() const override { return world_.now() >= end_; }

 private:
  World& world_;
  Instant end_;
};

RunResult run_once(const Scenario& scenario) {
  return run_scenario(scenario, {.seed = scenario.seed, .tells_story = true});
}

// Shrinks as the command does, but counts runs instead of seconds.
Scenario shrunk_within(int runs, const Scenario& large, const RunResult& failed) {
  const auto run = [&](const std::vector<Scenario>& all, const auto& go_on) {
    std::vector<RunResult> results;
    for (const Scenario& each : all) {
      if (runs-- <= 0 || !go_on(results.emplace_back(run_once(each)))) break;
    }
    return results;
  };
  SameFailure same(failed, run, [&] { return runs <= 0; });
  const FindFailed find = [&](const std::vector<Scenario>& all) { return same.find(all); };
  return shrink_own_rule(drop_steps_after_failure(large, failed, find).scenario, same).scenario;
}

TEST_CASE("each requested fault strikes the members that it names, or gets a remark") {
  CHECK(rc::check([] {
    const File file = draw_file();
    RC_LOG() << file.text;
    const Scenario scenario = accepted(file.text);
    const RunResult result = run_once(scenario);
    if (!result.passed) RC_FAIL(result.violation + ": " + result.detail);
    check_faults(file, scenario, result, kDefaultSeconds);
  }));
}

TEST_CASE("under serve, the faults go on for as long as the program runs") {
  CHECK(rc::check([] {
    const File file = draw_file();
    RC_LOG() << file.text;
    const int seconds = between(17, 20);
    const MakeDriver program = [&](Cluster& cluster, const StoreModel& /*model*/) {
      return std::make_unique<IdleProgram>(cluster.world,
                                           Duration::milliseconds(seconds * 1000 - 500));
    };
    const Scenario scenario = accepted(file.text);
    const RunResult result = run_for_remote_clients(
        ServedScenario(scenario, Duration::seconds(60)).drawn(scenario.seed),
        {.seed = scenario.seed, .make_driver = program, .tells_story = true});
    if (!result.passed) RC_FAIL(result.violation + ": " + result.detail);
    check_faults(file, scenario, result, seconds);
  }));
}

TEST_CASE("a file that is written out replays with the same hash") {
  CHECK(rc::check([] {
    const std::string text = draw_file().text + (chance(30) ? "[nemesis]\nuntil = '5s'\n" : "");
    RC_LOG() << text;
    const Scenario scenario = accepted(text);
    const Scenario written = accepted(rewrite_scenario(drawn(scenario, scenario.seed)));
    RC_ASSERT(drawn(written, written.seed) == written);
    RC_ASSERT(run_once(written).hash == run_once(scenario).hash);
  }));
}

TEST_CASE("a shrunk file is no longer than its original, and fails at the same expectation") {
  CHECK(rc::check([] {
    const std::string text =
        draw_file().text +
        "[[expect]]\nnever = 'leaders > 2'\n[[expect]]\nafter = 'fault number 0'\n" +
        fmt::format("never = 'faults > faults at fault number 0 + {}'\n", between(0, 3));
    RC_LOG() << text;
    const Scenario parsed = accepted(text);
    const Scenario large = drawn(parsed, parsed.seed);
    const RunResult failed = run_once(large);
    RC_PRE(failed.violation == "expectation");
    const std::string small = rewrite_scenario(shrunk_within(between(1, 8), large, failed));
    RC_ASSERT(count_content_lines(small) <= count_content_lines(rewrite_scenario(large)));
    const RunResult again = run_once(accepted(small));
    RC_ASSERT(again.detail == failed.detail);
    // Each fault ends by itself, so at most the first round of each step has a name to keep.
    RC_ASSERT(again.steps_to_come.size() <= 2U);
  }));
}

}  // namespace
}  // namespace vesper::sim::scenario_properties_test
