// When a node that continues with a wrong state is a violation, and when the nodes cannot notice
// it.
#include "sim/check/safety/altered.h"

#include <doctest/doctest.h>

#include <string>

#include "tests/sim/three_nodes.h"

namespace vesper::sim::altered_test {
namespace {

Instant at(std::int64_t milliseconds) {
  return Instant() + Duration::milliseconds(milliseconds);
}

const std::string kAlter =
    step_at("4s", "do = \"alter\"\nnode = \"n0\"\nkey = \"k\"\nvalue = \"1\"");

std::string cluster_of_three(const std::string& more) {
  return "duration = \"40s\"\n[cluster]\nnodes = 3\ncheck_interval = \"500ms\"\n" + more;
}

TEST_CASE("an altered node is unnoticed if it applied an entry in the given period") {
  Violations violations;
  Altered altered(3, violations);
  altered.on_applied(at(1), NodeId(0));
  altered.on_altered(at(10), NodeId(0));
  CHECK_FALSE(altered.unnoticed(NodeId(0), at(0), at(100)));

  altered.on_applied(at(50), NodeId(0));
  CHECK(altered.unnoticed(NodeId(0), at(0), at(100)) == at(10));
  CHECK(altered.unnoticed(NodeId(0), at(50), at(50)) == at(10));
  CHECK_FALSE(altered.unnoticed(NodeId(0), at(0), at(49)));
  CHECK_FALSE(altered.unnoticed(NodeId(0), at(51), at(100)));
  CHECK_FALSE(altered.unnoticed(NodeId(1), at(0), at(100)));

  altered.on_start(NodeId(0));
  CHECK_FALSE(altered.unnoticed(NodeId(0), at(0), at(100)));
}

TEST_CASE("a cluster that applies no entries does not have to notice an altered node") {
  const RunResult result = run_text(cluster_of_three(kAlter));
  CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
}

TEST_CASE("two nodes that differ do not have to find out which is wrong while the third is down") {
  const RunResult result =
      run_text(cluster_of_three("[[clients]]\ncount = 3\nrate = \"20/s\"\n" + kAlter +
                                step_at("3s", "do = \"crash\"\nnode = \"n2\"")));
  CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
}

}  // namespace
}  // namespace vesper::sim::altered_test
