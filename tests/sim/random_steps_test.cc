// Repeated steps, the seed's choices in a step, shapes of partitions, and the table [nemesis].
#include <doctest/doctest.h>

#include <set>

#include "sim/check/liveness/quorums.h"
#include "sim/clients/crowd.h"
#include "sim/run/script.h"
#include "sim/scenario/random/hunt_faults.h"
#include "sim/scenario/random/nemesis.h"
#include "sim/scenario/random/node_words.h"
#include "sim/scenario/rewriter.h"
#include "sim/scenario/serializer.h"
#include "tests/sim/written_scenario.h"

namespace vesper::sim::random_steps_test {
namespace {

using written::run;
using written::verdict;

std::vector<Step> steps_of(const std::string& body, std::uint64_t seed = 1) {
  return drawn(written::scenario(body), seed).steps;
}

std::vector<std::int64_t> seconds_of(const std::vector<Step>& steps) {
  std::vector<std::int64_t> all;
  for (const Step& step : steps) all.push_back(step.time.value().nanoseconds() / 1'000'000'000);
  return all;
}

TEST_CASE("a step repeats until the duration, a time, or a number of rounds") {
  const std::pair<const char*, std::vector<std::int64_t>> cases[] = {
      {"every = '3s'", {3, 6, 9}},
      {"every = '5s'", {5}},
      {"every = '2s', at = '1s', until = '7s'", {1, 3, 5}},
      {"every = '6s', times = 3", {6, 12, 18}},
      {"every = '2s', times = 9, until = '5s'", {2, 4}},
      {"after = '1s', every = '2s', times = 3", {1, 2, 2}},
  };
  for (const auto& [keys, seconds] : cases)
    CHECK(seconds_of(steps_of(std::string("step = [{do = 'note', ") + keys + "}]")) == seconds);
}

TEST_CASE("the steps that follow repeat too, up to one with a fixed time") {
  const auto steps = steps_of(
      "step = [{every = '4s', do = 'pause', node = 'n0'}, {after = '1s', do = 'resume', node = "
      "'n0'}, {at = '9s', do = 'note'}]");
  CHECK(seconds_of(steps) == std::vector<std::int64_t>{4, 1, 8, 1, 9});
}

TEST_CASE("each round draws its own action, nodes and length") {
  std::set<std::string> actions;
  std::set<std::uint32_t> nodes;
  std::set<Duration> lengths;
  for (const Step& step : steps_of("duration = '60s'\nstep = [{every = '1s', do = ['crash', "
                                   "'pause'], node = 'random', for = ['1ms', '1s']}]")) {
    actions.emplace(word_of(step.action).name);
    nodes.insert(nodes_of(step.action)->nodes.at(0).number);
    lengths.insert(step.lasts->value());
  }
  CHECK(actions == std::set<std::string>{"crash", "pause"});
  CHECK(nodes.size() == 5);
  CHECK(lengths.size() == 59);
}

TEST_CASE("the random words of one step get different nodes") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto steps = steps_of(
        "step = [{at = '1s', do = 'partition', groups = [['minority'], ['majority']]},"
        "{at = '2s', do = 'cut', from = 'random', to = ['n0', 'n1', 'n2', 'random']}]",
        seed);
    const auto& groups = std::get<actions::Partition>(steps[0].action).groups;
    CHECK(groups[0].size() == 2);
    CHECK(groups[1].size() == 3);
    CHECK_FALSE(check(steps[0].action));
    const auto& cut = std::get<actions::Cut>(steps[1].action);
    CHECK(cut.from[0].number + cut.to[3].number == 3 + 4);
  }
}

TEST_CASE("a name that a step gives keeps its meaning, even if it is a random word") {
  const auto steps = steps_of(
      "step = [{at = '1s', do = 'crash', node = 'n3', as = 'random'},"
      "{after = '1s', do = 'restart', node = 'random'}]");
  CHECK(nodes_of(steps[1].action)->nodes.at(0).name == "random");
}

TEST_CASE("a random word avoids the leader if the step names the leader too") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CHECK(
        verdict(run("cluster.nodes = 3\nfinal.that = 'running == 1'\n"
                    "step = [{when = 'leader exists', do = 'crash', node = ['leader', 'random']}]",
                    seed)) == "pass");
  }
}

TEST_CASE("a word that gets too few nodes is named") {
  const RunResult result = run(
      "cluster = {nodes = 3, spares = 2}\n"
      "step = [{at = '3s', do = 'pause', node = ['majority', 'random', 'random'], for = '1s'}]");
  REQUIRE(result.remarks.size() == 1);
  CHECK(result.remarks[0].text.ends_with("found too few members for its random words"));
}

TEST_CASE("a random follower is one that is up") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CHECK(verdict(run("final.that = 'running == 1'\nstep = [{at = '4s', do = 'crash', node = "
                      "['follower[0]', 'follower[1]', 'follower[2]']}, {after = '0s', do = "
                      "'crash', node = 'follower[random]'}]",
                      seed)) == "pass");
  }
}

TEST_CASE("a minority and a majority hold in both halves of a joint configuration") {
  // The voters change from n0, n1 and n2 to n2, n3 and n4.
  raft::Configuration members = Roster::before_run(3).members;
  for (const std::uint32_t id : {3U, 4U}) {
    members = members.with_learner(fmt::format("n{}", id)).value();
    members = members.with_incarnation(NodeId(id), Incarnation(id)).value();
  }
  Roster roster = Roster::before_run(3);
  roster.members = members.with_change({{NodeId(3), NodeId(4)}, {NodeId(0), NodeId(1)}}).value();
  const auto chosen = [&](const std::string& word, const std::string& order) {
    const Step step =
        written::scenario(
            fmt::format("step = [{{at = '1s', do = 'crash', node = '{}', order = [{}]}}]", word,
                        order))
            .steps[0];
    const Step fixed = with_nodes_chosen(step, roster, {}).value().step;
    std::string text;
    for (const Selector& each : nodes_of(fixed.action)->nodes) text += format_selector(each);
    return text;
  };
  CHECK(chosen("minority", "'n0', 'n1', 'n2', 'n3', 'n4'") == "n0n3");
  CHECK(chosen("minority", "'n2', 'n1', 'n0', 'n3', 'n4'") == "n2");
  CHECK(chosen("majority", "'n0', 'n1', 'n3', 'n4', 'n2'") == "n0n1n3n4");
}

TEST_CASE("shapes and the nemesis follow a change of members") {
  const std::string replaced =
      "duration = '30s'\ncluster = {nodes = 3, spares = 3}\nclients = [{rate = '10/s'}]\n"
      "[[step]]\nat = '2s'\ndo = 'members'\nnode = ['n3', 'n4', 'n5']\n";
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CHECK(verdict(run(replaced +
                          "[[step]]\nname = 'cut'\nat = '10s'\nevery = '6s'\ndo = 'partition'\n"
                          "shape = 'minority'\nfor = '5s'\n[[expect]]\nafter = 'cut'\n"
                          "within = '4900ms'\nthat = 'successes > successes at cut + 5'",
                      seed)) == "pass");
    const RunResult result =
        run_scenario(written::scenario(replaced + "[nemesis]\nfrom = '10s'\nkinds = ['pause']"),
                     {.seed = seed, .tells_story = true});
    int pauses = 0;
    for (const StepMoment& step : result.story.steps) {
      if (step.action != "pause" || step.nodes.size() != 1) continue;
      CHECK(step.nodes[0] >= NodeId(3));
      ++pauses;
    }
    CHECK(pauses > 3);
  }
}

TEST_CASE("a note does not change the random choices of later steps") {
  const std::string random =
      "{every = ['1s', '2s'], do = 'pause', node = 'random', for = ['1ms', '1s']}]";
  std::vector<Step> with_note = steps_of("step = [{at = '1s', do = 'note'}, " + random);
  with_note.erase(with_note.begin());
  CHECK(with_note == steps_of("step = [" + random));
}

TEST_CASE("rounds that change nothing are counted, and do not fail a strict run") {
  const RunResult result = run_scenario(
      written::scenario("step = [{every = '2s', do = 'crash', node = 'n0'}]"), {.strict = true});
  CHECK(result.passed);
  REQUIRE(result.remarks.size() == 1);
  CHECK(result.remarks[0].text == "the step crash changed nothing in 3 of 4 rounds");
}

TEST_CASE("a repetition that ends before the run, and a fault model without serve, get a warning") {
  for (const char* body :
       {"step = [{every = '2s', do = 'heal'}, {at = '30s', do = 'heal'}]",
        "nemesis = {}\nstep = [{at = '30s', do = 'heal'}]", "fault_model.longest = '1s'"})
    CHECK(written::scenario(body).warnings.value.size() == 1);
}

TEST_CASE("a step's name after `at` may have several words, or quotes") {
  for (const char* name : {"leader dies", "'leader dies'", "\\\"leader dies\\\""}) {
    CHECK(verdict(run(fmt::format(
              "step = [{{name = 'leader dies', at = '3s', do = 'crash', node = 'leader'}}]\n"
              "final.that = \"running at {0} > running and running at {0} == 5\"",
              name))) == "pass");
  }
}

TEST_CASE("a seed whose fixed steps are no valid file is saved as its source") {
  const Scenario random = written::scenario(
      "step = [{at = '1s', do = ['crash', 'heal'], node = 'n0', as = 'victim'},"
      "{after = '1s', do = 'restart', node = 'victim', optional = true}]");
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    Scenario fixed = drawn(random, seed);
    fixed.description = "a name in Latin-1: \xe4";
    const Result<Scenario> read = parse_scenario(replayable_text(fixed), "saved");
    REQUIRE(read.ok());
    CHECK(drawn(read.value(), read.value().seed).steps == fixed.steps);
  }
}

// For each node, the nodes that its messages reach.
std::string reach_after(const std::string& steps, const std::string& nodes = "5") {
  const Scenario scenario =
      drawn(written::scenario("cluster.nodes = " + nodes + "\nstep = [" + steps + "]"), 1);
  World world(world_config_of(scenario), {});
  Crowd crowd(world);
  Script script(scenario, world, crowd);
  world.start();
  script.start();
  script.run_due(world.now());
  std::string text;
  for (const NodeId from : all_machines(world.config())) {
    for (const NodeId to : all_machines(world.config())) {
      if (from != to && world.network().passes(world.machine_id(from), world.machine_id(to)))
        text += std::to_string(to.value());
    }
    text += '|';
  }
  return text;
}

TEST_CASE("each shape of a partition lets the right nodes reach each other") {
  const std::string first = "{at = '0s', do = 'partition', ";
  const std::string all = first + "node = ['n0', 'n1', 'n2', 'n3', 'n4'], shape = ";
  CHECK(reach_after(first + "node = 'n0'}") == "|234|134|124|123|");
  CHECK(reach_after(all + "'minority'}") == "1|0|34|24|23|");
  CHECK(reach_after(all + "'bridge'}") == "1234|03|04|01|02|");
  CHECK(reach_after(all + "'ring'}") == "14|02|13|24|03|");
  CHECK(reach_after(first + "node = 'n0', shape = 'ring'}", "3") == "12|0|0|");
  const std::string one_way = first + "node = 'n0', shape = 'one-way', loses = ";
  CHECK(reach_after(one_way + "'incoming'}", "3") == "12|2|1|");
  CHECK(reach_after(one_way + "'outgoing'}", "3") == "|02|01|");
}

TEST_CASE("a partition replaces one of another shape, and leaves the cuts of other steps") {
  CHECK(reach_after("{at = '0s', do = 'cut', from = 'n1', to = 'n2'},"
                    "{at = '0s', do = 'partition', node = 'n0', shape = 'bridge'},"
                    "{at = '0s', do = 'partition', node = 'n0'}",
                    "3") == "||1|");
}

TEST_CASE("a cut and a partition with a shape do not end each other") {
  const std::string one_way =
      "{at = '2s', do = 'partition', node = 'n0', shape = 'one-way', loses = 'outgoing'";
  const std::string cut = "{at = '2s', do = 'cut', from = 'n0', to = 'rest'";
  const std::string rest =
      "}, {name = 'c', at = '5s', do = 'crash', node = 'n1'}, {after = '3s', do = 'note', name = "
      "'d'}]\n"
      "cluster.nodes = 3\nexpect = [{after = 'd', never = 'leader exists'}]";
  CHECK(verdict(run("step = [" + one_way + ", for = '1s'}, " + cut + rest)) == "pass");
  CHECK(verdict(run("step = [" + cut + ", for = '1s'}, " + one_way + rest)) == "pass");
}

TEST_CASE("rounds after the step of until begin no expectation") {
  CHECK(
      verdict(run("step = [{name = 'f', every = '2s', do = 'crash', node = 'n0', for = '500ms'},"
                  "{name = 'end', at = '5s', do = 'note'}]\n"
                  "expect = [{after = 'f', until = 'end', within = '3s', that = 'n0.up == 1'}]")) ==
      "pass");
}

TEST_CASE("the calm of the nemesis does not end the user's repeated step") {
  const std::string counted =
      "step = [{when = 'leader exists', every = '2s', do = 'crash', node = 'follower[0]'}]\n"
      "nemesis = {kinds = ['duplicate'], until = '2s'}\nfinal.that = 'running < 4'";
  CHECK(verdict(run(counted)) == "pass");
}

TEST_CASE("an expectation applies in each round") {
  const RunResult result =
      run("step = [{name = 'hit', every = '3s', do = 'crash', node = 'leader'}]\n"
          "expect = [{after = 'hit', within = '2900ms', that = 'leader exists'}]");
  CHECK(result.violation == "expectation");
  CHECK(result.found == "leader does not exist; this hit was at 9s");
}

TEST_CASE("overlapping rounds keep their own names and values") {
  const std::string rounds =
      "step = [{name = 'hit', at = '3s', every = '1s', times = 2, do = 'crash', node = "
      "'follower[0]', as = 'v'}, {name = 'back', after = '2500ms', do = 'restart', node = 'v'}]\n"
      "final.that = 'running == 5'\n";
  CHECK(verdict(run(rounds + "expect = [{after = 'hit', until = 'back', always = 'v.up == 0'},"
                             "{after = 'hit', within = '2500ms', that = 'v.up == 1'}]")) == "pass");
  // `running at hit` is 5 in the first round and 4 in the second, so only the first round fails.
  const RunResult result =
      run(rounds + "expect = [{after = 'hit', within = '2s', that = 'running at hit == 4'}]");
  CHECK(result.found.ends_with("this hit was at 3s"));
}

TEST_CASE(
    "keep_quorum skips the faults that would leave no quorum, and they begin no expectation") {
  const std::string crashes = "step = [{name = 'c', every = '500ms', do = 'crash', node = 'random'";
  const std::string rest = "}]\nexpect = [{always = 'running >= 3'}]\nfinal.that = 'running == 3'";
  CHECK(verdict(run(crashes + ", keep_quorum = true" + rest)) == "pass");
  CHECK(run(crashes + rest).violation == "expectation");

  const RunResult skipped =
      run("step = [{name = 'c', every = '2s', do = 'crash', node = 'all', keep_quorum = true}]\n"
          "expect = [{after = 'c', within = '1ms', that = 'running == 0'}]");
  REQUIRE(skipped.remarks.size() == 2);
  CHECK(skipped.remarks[0].text == "keep_quorum has skipped every fault");
  CHECK(skipped.remarks[1].text.ends_with("never applied, because no c happened"));

  const std::string round = "[[step]]\nname = 'c'\nat = '1s'\ndo = 'crash'\nkeep_quorum = true\n";
  CHECK(run(round + "round = 1\nnode = 'n0'\n" + round + "round = 2\nnode = 'all'\n")
            .remarks.empty());
}

TEST_CASE("the nemesis draws each kind that it is asked for, no other, and only in its span") {
  for (const std::string& kind : nemesis_kinds()) {
    CAPTURE(kind);
    std::set<std::string> faults;
    const auto steps = steps_of(
        "duration = '60s'\ncluster.spares = " + std::string(kind == "members" ? "2" : "0") +
        "\nnemesis = {from = '5s', until = '50s', kinds = ['" + kind + "']}");
    for (const Step& step : steps) {
      if (is_fault(step.action)) faults.emplace(word_of(step.action).name);
      CHECK_FALSE(makes_calls(step.action));
      if (step.trigger != Trigger::kAt) continue;
      CHECK(step.time.value() >= Duration::seconds(5));
      CHECK(step.time.value() <= Duration::seconds(50));
    }
    for (const hunt::FaultKind& row : hunt::all_faults()) {
      if (row.word == kind && row.needs_crash) faults.erase("crash");
    }
    CHECK(faults == std::set{kind});
    CHECK(word_of(steps.back().action).name == "calm");
  }
}

TEST_CASE("the nemesis takes the quorum away, unless it must keep it") {
  const std::string body =
      "expect = [{always = 'running >= 3'}]\n[nemesis]\nkinds = ['crash', 'stop', 'disk-error']\n"
      "every = '300ms'\n";
  int failures = 0;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    failures += run(body, seed).passed ? 0 : 1;
    const RunResult kept = run(body + "keep_quorum = true", seed);
    CHECK(verdict(kept) == "pass");
    CHECK(kept.counts.faults > 5);
  }
  CHECK(failures >= 4);
}

TEST_CASE("a seed's choices can be written out as fixed steps, which give the same run") {
  const Scenario random = written::scenario(
      "clients = [{rate = '20/s'}]\nnemesis = {name = 'chaos', end_name = 'quiet', until = '6s'}\n"
      "step = [{name = 'hit', every = ['1s', '2s'], do = ['pause', 'partition'], node = 'random', "
      "shape = ['ring', 'one-way', 'minority'], for = '500ms'}]\n"
      "expect = [{after = 'chaos', eventually = 'leader exists'}, {after = 'quiet', within = '1m', "
      "that = 'running == 5'}]");
  CHECK(parse_scenario(serialize_scenario(random), "again").value() == random);
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    const Scenario fixed = drawn(random, seed);
    CHECK(drawn(fixed, seed) == fixed);
    const Result<Scenario> read = parse_scenario(serialize_scenario(fixed), "fixed");
    REQUIRE_MESSAGE(read.ok(), (read.ok() ? "" : read.error().message));
    CHECK(run_scenario(read.value(), {.seed = seed}).hash ==
          run_scenario(random, {.seed = seed}).hash);
  }
}

TEST_CASE("a link of the file may have all or rest as an end") {
  const Scenario sites = written::scenario(
      "link = [{from = ['n0', 'n1'], to = 'rest', delay = '30ms'}, {from = 'n4', to = 'all'}]");
  CHECK(world_config_of(sites).links.size() == 2 * 3 + 4);
}

TEST_CASE("a wrong repetition or nemesis is refused with its reason") {
  const std::pair<const char*, const char*> cases[] = {
      {"step = [{at = '1s', times = 3, do = 'heal'}]", "needs the key \"every\""},
      {"step = [{every = '0s', do = 'heal'}]", "a duration from 1ms"},
      {"step = [{every = '1ms', do = 'heal'}]", "the limit is 6000"},
      {"step = [{after = '1s', every = '1s', until = '5s', do = 'heal'}]", "with \"times\""},
      {"step = [{every = '1s', do = 'put', node = 'n0', key = 'k', value = '1'}]",
       "this put repeats"},
      {"step = [{at = '1s', do = []}]", "at least one action"},
      {"step = [{at = '1s', do = 'kill'}]", "did you mean 'crash'?"},
      {"step = [{at = '1s', do = 'isolate'}]", "did you mean 'partition'?"},
      {"step = [{at = '1s', do = 'grant'}]", "grant needs the key \"client\""},
      {"step = [{at = '1s', do = ['crash', 'stop'], node = 'n0', for = '1s'}]", "down_for"},
      {"step = [{at = '1s', do = 'transfer', to = 'minority'}]", "expected one node"},
      {"step = [{at = '1s', do = 'partition', shape = 'ring', loses = 'incoming'}]", "one-way"},
      {"step = [{at = '1s', do = 'partition', shape = 'star'}]", "isolated, minority, bridge"},
      {"link = [{from = 'leader', to = 'rest'}]", "use the step link"},
      {"nemesis.kinds = ['kill']", "did you mean 'crash'?"},
      {"nemesis.kinds = ['members']", "needs spares"},
      {"step = [{every = '4s', until = '2s', do = 'heal'}]", "after the first round"},
      {"step = [{every = '24h', times = 3, do = 'heal'}]", "fit into one day"},
      {"step = [{at = '1s', do = 'crash', node = ['n0', 'minority', 'majority']}]",
       "more than the 5"},
      {"nemesis = {kinds = ['network'], keep_quorum = true}", "would always skip it"},
      {"step = [{on_disk = {}, do = 'crash', node = [['writer'], ['n1']]}]", "is allowed only for"},
      {"nemesis.from = '20s'", "earlier than"},
      {"nemesis.every = '1ms'", "the limit is 6000"},
  };
  for (const auto& [body, message] : cases) {
    const Result<Scenario> parsed = written::read(body);
    const std::string said =
        parsed.ok() ? std::string("accepted: ") + body : parsed.error().message;
    CHECK_MESSAGE(said.find(message) != std::string::npos, said);
  }
}

}  // namespace
}  // namespace vesper::sim::random_steps_test
