// The cluster version with which each feature begins, as core/FORMATS.md lists them.
#include "core/base/features.h"

#include <doctest/doctest.h>

#include <utility>

namespace vesper::features_test {

TEST_CASE("a feature begins with its version, and stays") {
  const std::pair<bool Features::*, ClusterVersion> rows[] = {
      {&Features::has_revisions, kVersion2},
      {&Features::has_alarms, kVersion3},
      {&Features::has_bcrypt, kVersion3},
      {&Features::has_large_requests, kVersion3},
      {&Features::has_memory_limits, kVersion3},
      {&Features::has_profiles, kVersion3},
      {&Features::has_work_limits, kVersion3},
      {&Features::has_disk_limits, kVersion4},
      {&Features::has_fences, kVersion4},
      {&Features::has_lease_checkpoints, kVersion4},
      {&Features::has_quota_in_puts, kVersion4},
      {&Features::has_speed_checks, kVersion4},
      {&Features::has_follower_probes, kVersion5},
      {&Features::has_json_values, kVersion5},
      {&Features::has_loaded_speed_checks, kVersion5}};
  static_assert(sizeof(Features) == sizeof(rows) / sizeof(rows[0]), "each feature needs a row");
  for (const auto& row : rows) {
    CAPTURE(&row - rows);
    for (ClusterVersion version = kVersion1; version <= kNewestVersion; version = version.next())
      CHECK(features_of(version).*row.first == (version >= row.second));
  }
}

}  // namespace vesper::features_test
