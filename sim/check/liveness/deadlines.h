// The deadlines that a run must meet while its clients are active: the key `deadlines` of [final].
// A run without any deadline still owes safety, and convergence after its clients have stopped.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace vesper::sim {

// Each deadline is named after the invariant that reports a miss.
enum class Deadline : std::uint8_t {
  kProgress,
  kStability,
  kCatchUp,
  kLeaseLate,
  kServiceRate,
  kLoadLease
};

struct Deadlines {
  std::vector<Deadline> listed{Deadline::kProgress,  Deadline::kStability,   Deadline::kCatchUp,
                               Deadline::kLeaseLate, Deadline::kServiceRate, Deadline::kLoadLease};

  bool has(Deadline wanted) const { return std::ranges::count(listed, wanted) > 0; }
  bool operator==(const Deadlines&) const = default;
};

}  // namespace vesper::sim
