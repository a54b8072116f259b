// Lets a test read data that belongs to an event loop's thread.
#pragma once

#include <future>

#include "net/loop/event_loop.h"

namespace vesper::net_test {

// Calls `ask` on the loop's thread and returns its result. Requires: the loop runs.
template <class Ask>
auto on_loop(net::EventLoop& loop, Ask ask) {
  std::promise<decltype(ask())> given;
  loop.post([&] { given.set_value(ask()); });
  return given.get_future().get();
}

// Lets the loop run enough rounds to accept, read and answer the few requests that were sent to it
// over loopback. Requires: the loop runs.
inline void settle(net::EventLoop& loop) {
  constexpr int kRounds = 16;
  for (int i = 0; i < kRounds; ++i) on_loop(loop, [] { return true; });
}

}  // namespace vesper::net_test
