// How tests wait for other threads.
#pragma once

#include <chrono>
#include <thread>

namespace vesper::net_test {

// The timeout for waits. It is generous, because its only purpose is to end a test that hangs.
// Checks of speed belong in scenarios and in tests/compare.
constexpr std::chrono::milliseconds kPatience{60'000};
// Use this value for a timeout of the code under test that must not fire while the test waits.
constexpr std::chrono::milliseconds kBeyondPatience = 60 * kPatience;

template <class Condition>
bool becomes_true(Condition condition) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

}  // namespace vesper::net_test
