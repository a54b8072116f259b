// The features that a run combines: its workloads, its kind of start, its limits, what operators
// do, and its disasters. Bugs hide where two features meet, so the hunt draws each independently,
// and its report lists the pairs that no run has combined.
#pragma once

#include <array>
#include <bitset>
#include <string>
#include <string_view>
#include <vector>

#include "sim/world/marks.h"

namespace vesper::sim {

// sim/run/features.cc says how each is recognised.
inline constexpr std::array<std::string_view, kFeatures> kFeatureNames = {"sessions",
                                                                          "large values",
                                                                          "store operations",
                                                                          "watches",
                                                                          "leases",
                                                                          "locks",
                                                                          "users",
                                                                          "near misses",
                                                                          "slow readers",
                                                                          "backups",
                                                                          "administrative calls",
                                                                          "bootstrap",
                                                                          "etcd's flags",
                                                                          "migration",
                                                                          "limited links",
                                                                          "limited CPUs",
                                                                          "limited disks",
                                                                          "memory limit",
                                                                          "quota",
                                                                          "small buffers",
                                                                          "other waits",
                                                                          "lossy network",
                                                                          "frequent snapshots",
                                                                          "lease reads",
                                                                          "change of members",
                                                                          "lasting learner",
                                                                          "transfer",
                                                                          "graceful stop",
                                                                          "clone",
                                                                          "move",
                                                                          "replacement",
                                                                          "late mount",
                                                                          "lost disk",
                                                                          "damage",
                                                                          "restore",
                                                                          "forced cluster",
                                                                          "clock fault",
                                                                          "lasting fault"};

class FeaturePairs {
 public:
  void add(const Marks& run);
  // Each pair that no run had, as "A with B", except those that the product forbids. A feature that
  // no run had is named once, by itself.
  std::vector<std::string> never_met() const;

 private:
  std::array<std::bitset<kFeatures>, kFeatures> met_;  // by feature
};

}  // namespace vesper::sim
