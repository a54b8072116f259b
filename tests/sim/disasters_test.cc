// Backups, restores and forced new clusters as steps: what is refused, and what a run reports.
#include <doctest/doctest.h>

#include "tests/sim/three_nodes.h"

namespace vesper::sim::disasters_test {
namespace {

const std::string kSave = step_at("2s", "do = 'snapshot'\nnode = 'leader'\nname = 'b'");
const std::string kRestore = step_at("3s", "do = 'restore'\nnode = 'all'\nfrom = 'b'");
const std::string kForce = step_at("3s", "do = 'force-new-cluster'\nnode = 'n0'");

bool is_refused(const std::string& text, const std::string& why) {
  const auto parsed = parse_scenario("version = 1\nname = 'n'\n" + text, "f");
  const std::string said = parsed.ok() ? "it loads" : parsed.error().message;
  CAPTURE(said);
  CHECK(!parsed.ok());
  return said.find(why) != std::string::npos;
}

TEST_CASE("what cannot work with a disaster is refused, in either order") {
  const std::string alter = step_at("1s", "do = 'alter'\nnode = 'n0'\nkey = 'k0'");
  const std::string on_key = "[[step]]\nwhen = 'key(x) exists'\ndo = 'note'\n";
  CHECK(is_refused(alter + kForce, "alter cannot be used"));
  CHECK(is_refused(kForce + alter, "alter cannot be used"));
  CHECK(is_refused(on_key + kForce, "a condition on keys"));
  CHECK(is_refused(kForce + on_key, "a condition on keys"));
  CHECK(
      is_refused(kSave + kRestore + "[[expect]]\nnever = 'key(x) exists'", "a condition on keys"));
}

TEST_CASE("a restore needs an earlier backup with a name, and founders") {
  CHECK(is_refused(kRestore + kSave, "no earlier step snapshot has the name \"b\""));
  CHECK(is_refused("[[step]]\nclient = 'a'\ndo = 'snapshot'", "needs the key \"name\""));
  CHECK(is_refused("[cluster]\nnodes = 3\nspares = 1\n" + kSave +
                       step_at("3s", "do = 'restore'\nnode = 'n3'\nfrom = 'b'"),
                   "expected a node below n3"));
  CHECK(is_refused(step_at("3s", "do = 'force-new-cluster'\nnode = 'all'"), "expected one node"));
}

TEST_CASE("a restore whose backup was never saved fails the run") {
  const RunResult result = run_text(
      kThreeNodes + step_at("1s", "do = 'crash'\nnode = 'n1'") +
      step_at("2s", "do = 'snapshot'\nnode = 'n1'\nname = 'b'\noptional = true") + kRestore);

  CHECK(result.violation == "step");
  CHECK(result.found == "the step \"b\" has saved no backup");
}

TEST_CASE("a run without a quorum after a disaster says so") {
  const RunResult result =
      run_text(kThreeNodes + kSave + kRestore + step_at("6s", "do = 'crash'\nnode = ['n0', 'n1']"));

  CHECK(result.passed);
  CHECK(result.stuck == "no lineage has a connected quorum");
  CHECK(result.marks["directory restored"] == 3);
}

TEST_CASE("a restored quorum that cannot work fails the run, unless its links explain it") {
  const std::string restored = kThreeNodes + kSave + kRestore;
  const std::string stall = step_at("3s", "do = 'clock'\nnode = 'all'\nstands_still = true");
  CHECK(run_text(restored + stall).violation == "progress");

  const RunResult lossy = run_text(restored + step_at("3s", "do = 'network'\ndrop = 0.999"));
  CHECK(lossy.passed);
  CHECK(lossy.stuck.find("loses 99.9%") != std::string::npos);
}

}  // namespace
}  // namespace vesper::sim::disasters_test
