#include "sim/check/coverage/features.h"

#include <fmt/format.h>

namespace vesper::sim {

namespace {

// Only a rule of the product belongs here, and never a limit of the generator or of a checker.
bool is_forbidden_pair(std::string_view first, std::string_view second) {
  // Lease reads require clocks within the drift limit (core/raft/lease.cc).
  return first == "lease reads" && second == "clock fault";
}

}  // namespace

void FeaturePairs::add(const Marks& run) {
  std::bitset<kFeatures> all;
  for (std::size_t i = 0; i < kFeatures; ++i) all[i] = run.has_feature(i);
  for (std::size_t i = 0; i < kFeatures; ++i) {
    if (all[i]) met_[i] |= all;
  }
}

std::vector<std::string> FeaturePairs::never_met() const {
  std::vector<std::string> pairs;
  for (std::size_t i = 0; i < kFeatures; ++i) {
    const std::string_view first = kFeatureNames[i];
    if (met_[i].none()) pairs.push_back(fmt::format("{} with any feature", first));
    for (std::size_t j = i + 1; j < kFeatures; ++j) {
      const std::string_view second = kFeatureNames[j];
      if (met_[i].any() && met_[j].any() && !met_[i][j] && !is_forbidden_pair(first, second))
        pairs.push_back(fmt::format("{} with {}", first, second));
    }
  }
  return pairs;
}

}  // namespace vesper::sim
