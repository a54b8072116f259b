// A changed scenario is written as an edit of its author's file.
#include "sim/scenario/rewriter.h"

#include <doctest/doctest.h>

#include "sim/scenario/parser.h"
#include "sim/shrink/edits.h"

namespace vesper::sim::rewriter_test {
namespace {

const std::string kFile = R"(# Why this file exists.
version = 1
name = 'a # is no comment here'
description = """
[[step]] is no table here, and " ends nothing"""
seed = 1

[cluster]
nodes = 5            # the default
lease_reads = true   # goes

# Two sites.
[[link]]
from = ["n0", "n1"]
to = "rest"
delay = "30 ms"

[[clients]]  # the readers
put = 0.0

[[clients]]  # the writers
put = 1.0

[[step]]
client = "ann"
do = "get"
key = "k"
[step.expect]
count = 0

# Noise.
[[step]]
after = "1s"
do = "heal"

# The cause.
[[step]]
name = "split"
after = "2s"  # long enough
do = "partition"
groups = [
  ["n0"],  # alone ]
  ["rest"],
]
# The end.
)";

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  REQUIRE(text.find(from) != std::string::npos);
  return text.replace(text.find(from), from.size(), to);
}

TEST_CASE("an unchanged scenario keeps every byte, apart from its line ends") {
  CHECK(rewrite_scenario(parse_scenario(kFile, "f").value()) == kFile);

  std::string from_windows;
  for (const char c : kFile) from_windows += c == '\n' ? "\r\n" : std::string(1, c);
  const Scenario read = parse_scenario(from_windows, "f").value();
  CHECK(rewrite_scenario(read) == kFile);
}

TEST_CASE("only what has changed is written anew, and a comment goes only with its subject") {
  Scenario small = parse_scenario(kFile, "f").value();
  small.cluster.lease_reads = false;
  small.clients.erase(small.clients.begin());
  small.steps.erase(small.steps.begin() + 1);
  small.steps[1].time = Duration::seconds(3);

  std::string expected = replaced(kFile, "lease_reads = true   # goes\n", "");
  expected = replaced(expected, "\n[[clients]]  # the readers\nput = 0.0\n", "");
  expected = replaced(expected, "\n# Noise.\n[[step]]\nafter = \"1s\"\ndo = \"heal\"\n", "");
  expected = replaced(expected, "after = \"2s\"", "after = \"3s\"");
  CHECK(rewrite_scenario(small) == expected);
}

TEST_CASE("the rounds of a repeated step are written in its place, with its comments once") {
  const std::string head = "version = 1\nname = 'a'\nseed = 1\n";
  const Scenario random =
      parse_scenario(head + "# Often.\n[[step]]\nevery = '4s'\ndo = 'heal' # all\n", "f").value();
  CHECK(rewrite_scenario(drawn(random, 1)) ==
        head +
            "# Often.\n[[step]]\nat = \"4s\"\ndo = 'heal' # all\nround = 1\n"
            "\n[[step]]\nat = \"8s\"\ndo = 'heal'\noptional = true\nround = 2\n");
}

TEST_CASE("a file that cannot be edited line by line is still written correctly") {
  Scenario small =
      parse_scenario("version = 1\nname = 'a'\nstep = [{at = '1s', do = 'heal'}]", "f").value();
  small.steps[0].time = Duration::seconds(2);
  CHECK(parse_scenario(rewrite_scenario(small), "again").value() == small);
}

TEST_CASE("an edit of the nemesis reaches the faults that it has drawn") {
  const Scenario fixed = drawn(
      parse_scenario("version = 1\nname = 'a'\n[nemesis]\nkinds = ['pause']", "f").value(), 1);
  const Scenario cured = with_edits(fixed, {"nemesis.keep_quorum=true"}).value();
  CHECK(std::ranges::count(cured.steps, true, &Step::keep_quorum) > 0);
  for (const Step& step : cured.steps) CHECK(step.keep_quorum == is_fault(step.action));
  CHECK(with_edits(fixed, {"nemesis.every=9s"}).error().message.starts_with("every cannot be"));
}

TEST_CASE("an edit finds a step by its name, or a table, and says what it cannot find") {
  const Scenario whole = parse_scenario(kFile, "f").value();
  const Scenario cured =
      with_edits(whole, {"split.for=1s", "cluster.lease_reads=", "disk.n1.sync=9ms", "duration=7s"})
          .value();
  CHECK(cured.steps[2].lasts->value() == Duration::seconds(1));
  CHECK(cured.steps[2].line.value == whole.steps[2].line.value);
  CHECK_FALSE(cured.cluster.lease_reads);
  CHECK(cured.disks.at(1).sync.min.value() == Duration::milliseconds(9));
  CHECK(cured.duration == Duration::seconds(7));
  CHECK(word_of(with_edits(whole, {"split.do=note"}).value().steps[2].action).name == "note");

  CHECK(with_edits(whole, {"spilt.for=1s"}).error().message.ends_with("named \"spilt\""));
  CHECK(with_edits(whole, {"split"}).error().message.starts_with("expected WHERE.KEY=VALUE"));
  CHECK(with_edits(whole, {"split.fr=1s"}).error().message.starts_with("[[step]]: unknown key"));
}

}  // namespace
}  // namespace vesper::sim::rewriter_test
