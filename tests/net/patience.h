// How tests wait for other threads.
#pragma once

#include <chrono>
#include <thread>

namespace vesper::net_test {

// It only ends a test that hangs. Bounds on time belong in scenarios and in tests/compare.
constexpr std::chrono::milliseconds kPatience{60'000};
// For a time limit that must not be the cause of what a test waits for.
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
