// A failure explains itself: for each cause, the explanation names that cause and not another one.
#include <doctest/doctest.h>

#include <regex>
#include <string>

#include "core/base/text.h"
#include "sim/check/meanings.h"
#include "sim/run/runner.h"
#include "sim/scenario/random/hunt.h"
#include "tests/sim/written_scenario.h"

namespace vesper::sim::explanation_test {
namespace {

std::string fails_at(const std::string& time) {
  return "expect = [{ within = \"" + time + "\", that = \"leader.term >= 1000000\" }]\n";
}

// A run that fails at 8 s. At first n0 leads and clients write; `steps` begin at 3 s.
class Failure {
 public:
  explicit Failure(const std::string& steps, const std::string& cluster = "nodes = 3",
                   const std::string& expectation = fails_at("8s"))
      : result_(run_scenario(
            written::scenario("duration = \"20s\"\ncluster = { preformed = true, " + cluster +
                              " }\n" +
                              "clients = [{ count = 3, rate = \"100/s\", value_bytes = 500 }]\n" +
                              expectation + R"(step = [
                          { at = "10ms", do = "timeout", node = "n0" },
                          { at = "3s", do = "note" },)" +
                              steps + "]"),
            {})) {
    REQUIRE_FALSE(result_.passed);
  }

  const RunResult& result() const { return result_; }
  // Returns the rest of the explanation's line that begins with `topic` and a colon, or an empty
  // string if there is no such line.
  std::string line(const std::string& topic) const {
    for (const std::string& each : split(result_.explanation, '\n')) {
      if (each.starts_with(topic + ": ")) return each.substr(topic.size() + 2);
    }
    return {};
  }
  void says(const std::string& topic, const std::string& pattern) const {
    CHECK_MESSAGE(std::regex_search(line(topic), std::regex(pattern)), topic, " lacks ", pattern,
                  " in\n", result_.explanation);
  }

 private:
  RunResult result_;
};

TEST_CASE("a passing run has no explanation") {
  const RunResult result = run_scenario(written::scenario("duration = \"2s\""), {});

  REQUIRE(result.passed);
  CHECK(result.explanation.empty());
}

TEST_CASE("the failure of a healthy cluster has only the rule, the nodes and the faults") {
  const Failure failure("");

  CHECK(failure.result().explanation.starts_with(rule_line("expectation")));
  failure.says("nodes", R"(^n0: leader, term 1, log \d+, commit \d+; .*follower of n0)");
  CHECK(failure.line("faults") == "timeout of n0 at 0.010 s");
  CHECK(split(failure.result().explanation, '\n').size() == 3);
}

TEST_CASE("a hub with a stale log cannot win, and nobody else reaches a quorum") {
  const Failure failure(R"({ after = "0s", do = "cut", from = "n0", to = "n1", both = true },
      { at = "3300ms", do = "crash", node = "n0" },
      { after = "0s", do = "cut", from = ["n2", "n3", "n4"], to = ["n2", "n3", "n4"] })",
                        "nodes = 5");

  CHECK(failure.line("machines") == "n0: down since 3.300 s");
  CHECK(failure.line("links") ==
        "between n0 and n1: cut since 3.000 s; among {n2, n3, n4}: cut since 3.300 s");
  failure.says("stale", R"(^n1: lacks the committed entries \d+ to \d+$)");
  failure.says("stuck", R"(^needs 3 of \{n0, n1, n2, n3, n4\}; n0: it has been down)");
  CHECK(failure.line("election") ==
        "no leader since 3.300 s; only n1 can reach a quorum, but cannot win; "
        "n1: its log is older than that of {n2, n3, n4}");
  failure.says("refused", "refused its pre-vote to n1, because its log ends with entry");
  failure.says("refused", "it knows no leader");
}

TEST_CASE("long election timeouts have not expired yet") {
  const Failure failure(R"({ at = "7s", do = "crash", node = "n0" })",
                        R"(nodes = 3, election_timeout_min = "3s", election_timeout_max = "4s")");

  failure.says("election", "^no leader since 7.000 s; .* timeouts of 3 s to 4 s have not expired");
  CHECK(failure.line("stuck").empty());
}

TEST_CASE("timeouts that have expired are not blamed when votes are lost") {
  const Failure failure(R"({ after = "0s", do = "crash", node = "n0" },
      { on_message = { type = "PreVoteReply", count = 1000 }, do = "drop" })");

  failure.says("election", "could win, with election timeouts .* last asked for votes at [67]");
  failure.says("links", "a step has dropped, held or delayed messages");
}

TEST_CASE("a lost quorum names who is down and who is paused") {
  const Failure failure(
      R"({ after = "0s", do = "crash", node = "n1" }, { at = "4s", do = "pause", node = "n2" })");

  CHECK(failure.line("machines") == "n1: down since 3.000 s; n2: paused since 4.000 s");
  failure.says("stuck", R"(^needs 2 of \{n0, n1, n2\})");
  failure.says("election", "no voter reaches a quorum$");
}

TEST_CASE("links in the same state are named together") {
  struct Case {
    const char* steps;
    const char* links;
  };
  for (const Case& each : {
           Case{R"({ after = "0s", do = "partition", groups = [["n0", "n1"], ["rest"]] })",
                "between {n0, n1} and {n2, n3, n4}: cut since 3.000 s"},
           Case{R"({ after = "0s", do = "cut", from = ["n1", "n2"], to = "n4" })",
                "from {n1, n2} to n4: cut one way since 3.000 s"},
           Case{R"({ after = "0s", do = "clog", from = "n3", to = "n0" })",
                "from n3 to n0: clogged since 3.000 s"},
           Case{R"({ after = "0s", do = "network", drop = 0.02 })",
                "between all nodes: 2% of messages lost since 3.000 s"},
           Case{R"({ after = "0s", do = "link", from = "n0", to = "n1", delay = "80ms" })",
                "from n0 to n1: a delay of 80 ms since 3.000 s"},
           Case{R"({ after = "0s", do = "cut", from = "n1", to = "n2" }, { at = "4s", do = "heal" },
                   { at = "5s", do = "cut", from = "n1", to = "n2" })",
                "from n1 to n2: cut one way since 5.000 s"},
           Case{R"({ after = "0s", do = "partition", groups = [["n4"], ["rest"]], for = "1s" })",
                ""},
       }) {
    CHECK(Failure(each.steps, "nodes = 5").line("links") == each.links);
  }
}

TEST_CASE("a follower that gets no long message is stale") {
  const Failure failure(
      R"({ after = "0s", do = "link", from = ["n0", "n1"], to = "n2", drop_above = "400B" })");

  CHECK(failure.line("links") ==
        "from {n0, n1} to n2: every message above 400 bytes lost since 3.000 s");
  failure.says("stale", "^n2: lacks the committed entr");
  CHECK(failure.line("commit").empty());
}

TEST_CASE("nothing commits while the disks of the followers stall") {
  const Failure failure(R"({ at = "7500ms", do = "disk-stall", node = ["n1", "n2"] })");

  CHECK(failure.line("machines") == "{n1, n2}: disk stalled since 7.500 s");
  failure.says("commit", R"(applied since 7\.\d+ s; entry \d+ needs 2 of .* on the disk of n0$)");
}

TEST_CASE("a sick machine is named with its ailment") {
  struct Case {
    const char* step;
    const char* pattern;
  };
  for (const Case& each : {
           Case{R"(do = "disk", sync = "2s")", "n2: an fsync takes 2 s since 3.000 s"},
           Case{R"(do = "disk-full", in_place = true)", "n2: disk full.* since 3.000 s"},
           Case{R"(do = "slow", delay = "200ms")", "n2: reacts up to 200 ms late since 3.000 s"},
           Case{R"(do = "clock", drift_ppm = -200000)", "n2: clock runs 20% slow since 3.000 s"},
           Case{R"(do = "clock", jump = "9s")", "n2: clock jumped ahead by 9 s at 3.000 s"},
           Case{R"(do = "fail-sync")", R"(n2: stopped itself at 3\.\d+ s \()"},
           Case{R"(do = "wipe")", "n2: disk wiped at 3.000 s"},
       }) {
    Failure(std::string(R"({ after = "0s", node = "n2", )") + each.step + " }")
        .says("machines", each.pattern);
  }
}

TEST_CASE("a fault that has ended is only among the faults") {
  const Failure failure(R"({ after = "0s", do = "pause", node = "n2", for = "1s" })");

  CHECK(failure.line("machines").empty());
  failure.says("faults", "pause n2 at 3.000 s; resume n2 at 4.000 s$");
}

TEST_CASE("a transfer to the leader itself is not a refusal worth naming") {
  CHECK(Failure(R"({ after = "0s", do = "transfer", to = "n0" })").line("refused").empty());
}

TEST_CASE("a learner that cannot catch up is named as one") {
  const Failure failure(
      R"({ after = "0s", do = "link", from = "n0", to = "n3", drop_above = "400B" },
      { after = "0s", do = "members", node = ["n0", "n1", "n2", "n3"] })",
      "nodes = 3, spares = 1");

  failure.says("members", R"(^voters \{n0, n1, n2\}; learners \{n3\}$)");
  failure.says("stale", "^n3: lacks the committed entr");
}

TEST_CASE("a read of a compacted revision names the limit of the history") {
  const Failure failure(
      R"({ after = "0s", client = "app", do = "put", key = "a\nFAIL", value = "1" },
      { at = "12s", client = "app", do = "get", key = "a\nFAIL", revision = 2 })",
      R"(nodes = 3, history_time = "2s")", "");

  REQUIRE(failure.result().violation == "answer");
  failure.says("store", R"(revisions before \d+ are compacted.* 2 s \(history_time\))");
  failure.says("refused",
               R"(range 'a.*FAIL' at 2 failed at n\d: mvcc: required revision has been compacted)");
  CHECK(failure.result().explanation.find("\nFAIL") == std::string::npos);
}

TEST_CASE("an expired lease is named with its time") {
  const Failure failure(
      R"({ after = "0s", client = "app", do = "grant", lease = "mine", ttl = "2s" })");

  failure.says("leases", R"(TTL of 2 s expired at 5\.\d+ s; no keep-alive for it was answered$)");
}

TEST_CASE("a leader whose clock stands still relies on its lease while another one leads") {
  const Failure failure(R"({ after = "0s", do = "clock", node = "n0", stands_still = true },
      { after = "0s", do = "partition", groups = [["n0"], ["rest"]] })",
                        "nodes = 3, lease_reads = true", "");

  REQUIRE(failure.result().violation == "read-confirmed");
  CHECK(failure.result().detail.find("n0 relied on its lease") != std::string::npos);
  CHECK(failure.line("machines") == "n0: clock stands still since 3.000 s");
  failure.says("election", "n0 still acts as the leader of term 1, and by its own clock its lease");
}

TEST_CASE("any moment of a hunt can be explained, in lines that no script mistakes") {
  const std::regex topic_line(
      "(rule|nodes|members|machines|links|stale|stuck|election|commit|store|leases|refused|faults):"
      " "
      ".*");
  std::size_t explained = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Scenario scenario = hunt_scenario(seed);
    const std::int64_t ms = scenario.duration.nanoseconds() / 1'000'000;
    const std::int64_t when = 1 + ms * static_cast<std::int64_t>(seed % 10) / 10;
    scenario.expectations = written::scenario(fails_at(std::to_string(when) + "ms")).expectations;

    const RunResult result = run_scenario(scenario, {.seed = seed});

    CHECK(result.violation == "expectation");
    for (const std::string& each : split(result.explanation, '\n'))
      CHECK_MESSAGE(std::regex_match(each.substr(0, 40), topic_line), each);
    if (result.explanation.find("\nnodes: ") != std::string::npos) ++explained;
  }
  CHECK(explained >= 50);
}

}  // namespace
}  // namespace vesper::sim::explanation_test
