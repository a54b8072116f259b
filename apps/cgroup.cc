#include "apps/cgroup.h"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <thread>

#include "apps/mount_table.h"

namespace vesper {

namespace {

bool lists_controller(const std::string& controllers, const std::string& one) {
  return ("," + controllers + ",").find("," + one + ",") != std::string::npos;
}

// Returns the path of this process's cgroup. Each line of the file is ID:CONTROLLERS:PATH, and
// CONTROLLERS is empty for cgroup version 2.
std::string own_cgroup(const std::string& root, const std::string& controller, bool is_version_2) {
  std::ifstream in(root + "/proc/self/cgroup");
  std::string id, controllers, path;
  while (std::getline(in, id, ':') && std::getline(in, controllers, ':') &&
         std::getline(in, path)) {
    if (is_version_2 ? controllers.empty() : lists_controller(controllers, controller)) return path;
  }
  return "";
}

// Returns UINT64_MAX if there is no limit. A file that sets no limit contains "max", and is
// skipped.
std::uint64_t memory_limit_in(const std::string& folder) {
  std::uint64_t least = UINT64_MAX;
  for (const char* const name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    if (std::uint64_t bytes = 0; std::ifstream(folder + name) >> bytes)
      least = std::min(least, bytes);
  }
  // In version 1, memory.stat also has the limit of ancestor cgroups that a container cannot see.
  std::ifstream figures(folder + "/memory.stat");
  std::string name;
  for (std::uint64_t bytes = 0; figures >> name >> bytes;) {
    if (name == "hierarchical_memory_limit") least = std::min(least, bytes);
  }
  return least;
}

// Returns UINT64_MAX if there is no limit. The quota is then "max" in version 2, or -1 in version
// 1.
std::uint64_t cpu_limit_in(const std::string& folder) {
  std::int64_t quota = 0;
  std::int64_t period = 0;
  if (!(std::ifstream(folder + "/cpu.max") >> quota >> period)) {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0 ? static_cast<std::uint64_t>(quota / period) : UINT64_MAX;
}

std::optional<std::uint64_t> least_limit(const std::string& root, const std::string& controller,
                                         std::uint64_t (*limit_in)(const std::string& folder)) {
  std::uint64_t least = UINT64_MAX;
  for (const MountEntry& mount : read_mount_table(root + "/proc/self/mountinfo")) {
    if (mount.type != "cgroup2" && (mount.type != "cgroup" || !mount.has_option(controller)))
      continue;
    const std::string mounted = mount.root == "/" ? "" : mount.root;
    const std::string folder = root + mount.target;
    std::string path = own_cgroup(root, controller, mount.type == "cgroup2");
    path = path.starts_with(mounted + "/") ? path.substr(mounted.size()) : "";
    for (; !path.empty(); path.erase(path.rfind('/')))
      least = std::min(least, limit_in(folder + path));
    least = std::min(least, limit_in(folder));
  }
  return least == UINT64_MAX ? std::nullopt : std::optional(least);
}

}  // namespace

std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root) {
  return least_limit(root, "memory", memory_limit_in);
}

std::optional<std::uint64_t> cgroup_cpu_limit(const std::string& root) {
  return least_limit(root, "cpu", cpu_limit_in);
}

std::uint64_t usable_cores() {
  cpu_set_t allowed;
  const std::uint64_t cores = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                                  ? static_cast<unsigned>(CPU_COUNT(&allowed))
                                  : std::thread::hardware_concurrency();
  return std::min(cores, cgroup_cpu_limit().value_or(cores));
}

}  // namespace vesper
