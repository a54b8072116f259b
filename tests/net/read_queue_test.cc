// The order in which waiting connections are read.
#include "net/io/read_queue.h"

#include <doctest/doctest.h>

namespace vesper::net::io {

TEST_CASE("kinds of reads take turns, and so do the clients of each kind" *
          doctest::test_suite("event_loop")) {
  ReadQueue<char> queue;
  for (const char each : {'a', 'b', 'c'}) queue.push(each, 1, ReadKind::kFirst);
  queue.push('x', 2, ReadKind::kFirst);
  queue.push('1', 3, ReadKind::kLater);
  queue.push('2', 3, ReadKind::kLater);
  queue.push('M', 1, ReadKind::kReserved);
  const EventLoop loop;
  std::string order;
  while (!queue.empty()) queue.serve(loop, [&](char each) { order += each; });
  CHECK(order == "1Ma2xbc");
}

}  // namespace vesper::net::io
