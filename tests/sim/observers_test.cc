// Which observers get which calls of a world.
#include "sim/world/observers.h"

#include <doctest/doctest.h>

#include <string>

namespace vesper::sim::observers_test {
namespace {

std::string calls;

// A class between WorldObserver and a final class.
struct Base : WorldObserver {
  void on_crash(Instant, NodeId) override { calls += "base.crash "; }
};
struct Last final : Base {
  void on_wipe(Instant, NodeId) override { calls += "last.wipe "; }
};
// Not final, so it may have subclasses. What they override is not known.
struct Open : WorldObserver {
  void on_crash(Instant, NodeId) override { calls += "open.crash "; }
};
struct Under final : Open {
  void on_wipe(Instant, NodeId) override { calls += "under.wipe "; }
};
struct Nothing final : WorldObserver {};

TEST_CASE("an observer gets the calls that its classes override, in the order of adding") {
  Last last;
  Under under;
  Nothing nothing;
  Observers observers{&last, &nothing};
  observers.add(static_cast<Open&>(under));
  calls.clear();

  observers.tell<&WorldObserver::on_crash>(Instant(), NodeId(0));
  observers.tell<&WorldObserver::on_wipe>(Instant(), NodeId(0));
  observers.tell<&WorldObserver::on_pause>(Instant(), NodeId(0));

  CHECK(calls == "base.crash open.crash last.wipe under.wipe ");
}

TEST_CASE("add_all puts the new observers after the existing ones") {
  Under first;
  Last second;
  Observers observers{&first};
  observers.add_all(Observers{&second});
  calls.clear();

  observers.tell<&WorldObserver::on_wipe>(Instant(), NodeId(0));

  CHECK(calls == "under.wipe last.wipe ");
}

}  // namespace
}  // namespace vesper::sim::observers_test
