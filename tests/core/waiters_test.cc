// The requests that wait in a node for their answer.
#include "core/node/waiters.h"

#include <doctest/doctest.h>

namespace vesper::node::waiters_test {
namespace {

TEST_CASE("a granted read that times out is rejected and forgotten") {
  Waiters waiters;
  const Instant deadline = Instant() + Duration::milliseconds(1);
  const RequestId read = waiters.next_read();
  waiters.add_read(RequestId(1), "k", deadline);
  // This node has not applied entry 5 yet.
  waiters.on_read_granted({read, Index(5)});
  REQUIRE(waiters.has_granted());

  waiters.expire(deadline);

  REQUIRE(waiters.answers().size() == 1);
  CHECK(std::holds_alternative<Rejected>(waiters.answers()[0].answer));
  CHECK(!waiters.has_granted());
}

}  // namespace
}  // namespace vesper::node::waiters_test
