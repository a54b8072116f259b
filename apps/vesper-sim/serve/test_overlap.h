// Notices that the tests of a suite run at the same time. `serve` gives each call, failure and
// /calm to the test that began last, which is right only if the tests run one after another.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/serve/inputs.h"

namespace vesper::app {

// A test ends with its /calm. So two tests have overlapped if the earlier one ends after the later
// one. A suite whose tests never post to /calm shows no overlap.
class TestOverlap {
 public:
  void take(const sim::inputs::Control& request);
  // Names two tests that have overlapped, and the options that prevent that. Empty: none have.
  const std::string& warning() const { return warning_; }

 private:
  struct OpenTest {
    std::string name;
    std::optional<std::string> rival;  // a test that has begun meanwhile, and is no subtest
  };

  void end_test();

  std::vector<OpenTest> open_;  // the latest last
  bool has_latest_ended_ = false;
  bool has_asked_for_fault_ = false;  // since the latest test has ended
  std::string warning_;
};

}  // namespace vesper::app
