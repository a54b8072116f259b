// Reads the limits that cgroups, in version 1 or 2, set for this process. Each result is the
// smallest limit of the process's cgroup and its ancestors. All paths are read below `root`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace vesper {

// The memory limit in bytes.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root = "");
// The CPU quota in cores, rounded down.
std::optional<std::uint64_t> cgroup_cpu_limit(const std::string& root = "");
// How many cores this process may use, according to its CPU affinity and that quota. It is 0 if the
// quota is less than one core.
std::uint64_t usable_cores();

}  // namespace vesper
