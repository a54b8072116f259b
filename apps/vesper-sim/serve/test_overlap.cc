#include "apps/vesper-sim/serve/test_overlap.h"

#include <fmt/format.h>

#include "apps/vesper-sim/serve/live.h"

namespace vesper::app {

void TestOverlap::take(const sim::inputs::Control& request) {
  using enum sim::inputs::Control::Kind;
  if (request.kind == kTest) {
    // Go names a subtest after its parent, which ends later.
    if (!open_.empty() && !request.text.starts_with(open_.back().name + '/'))
      open_.back().rival = request.text;
    open_.push_back({request.text});
    has_latest_ended_ = has_asked_for_fault_ = false;
  } else if (request.kind == kStep || request.kind == kFault) {
    has_asked_for_fault_ = has_latest_ended_;
  } else if (request.kind == kCalm && request.text != kCalmAfterPause) {
    // A test may post to /calm for its set-up, ask for faults, and then post to /calm again.
    if (!std::exchange(has_asked_for_fault_, false)) end_test();
  }
}

void TestOverlap::end_test() {
  has_latest_ended_ = true;
  if (open_.empty()) return;
  if (const OpenTest& ended = open_.back(); ended.rival && warning_.empty()) {
    warning_ = fmt::format(
        "warning: the tests {} and {} overlap. serve cannot tell their calls and failures apart, "
        "and one test's /calm ends the faults of the other, so a PASS says little. Run the tests "
        "one after another: go test -p 1 -parallel 1, pytest without -n, or cargo test -- "
        "--test-threads 1. For speed, use serve --jobs auto. If the tests do run one after "
        "another, let each post to /calm at its end\n",
        ended.name, *ended.rival);
  }
  open_.pop_back();
}

}  // namespace vesper::app
