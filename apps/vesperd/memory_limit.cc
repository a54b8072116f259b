#include "apps/vesperd/memory_limit.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <vector>

#include "net/disk/room.h"

namespace vesper {

namespace {

// The code of the program and its libraries counts against the limit of the address space.
constexpr std::uint64_t kMappedCodeBytes = std::uint64_t{32} << 20;
// The smallest share of memory for a data directory on tmpfs.
constexpr std::uint64_t kLeastFileBytes = std::uint64_t{4} << 20;

bool lists_memory(const std::string& controllers) {
  return ("," + controllers + ",").find(",memory,") != std::string::npos;
}

// The lines are ID:CONTROLLERS:PATH. That of version 2 has no controllers.
std::string own_cgroup(const std::string& root, bool is_version_2) {
  std::ifstream in(root + "/proc/self/cgroup");
  std::string id, controllers, path;
  while (std::getline(in, id, ':') && std::getline(in, controllers, ':') &&
         std::getline(in, path)) {
    if (is_version_2 ? controllers.empty() : lists_memory(controllers)) return path;
  }
  return "";
}

// UINT64_MAX: none. A file without a limit has the word max.
std::uint64_t limit_of_cgroup(const std::string& folder) {
  std::uint64_t least = UINT64_MAX;
  for (const char* const name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    if (std::uint64_t bytes = 0; std::ifstream(folder + name) >> bytes)
      least = std::min(least, bytes);
  }
  // Version 1 also tells the limit of the ancestors that a container does not see.
  std::ifstream figures(folder + "/memory.stat");
  std::string name;
  for (std::uint64_t bytes = 0; figures >> name >> bytes;) {
    if (name == "hierarchical_memory_limit") least = std::min(least, bytes);
  }
  return least;
}

// The directory may not exist yet.
std::optional<net::Room> room_for(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::path path = std::filesystem::absolute(directory, ignored);
  while (path.has_relative_path() && !std::filesystem::exists(path, ignored))
    path = path.parent_path();
  return net::room_at(path);
}

}  // namespace

std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root) {
  std::uint64_t least = UINT64_MAX;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    // ID PARENT DEVICE MOUNTED-GROUP FOLDER ... - TYPE SOURCE OPTIONS
    std::istringstream in(line);
    const std::vector<std::string> words(std::istream_iterator<std::string>(in), {});
    if (words.size() < 10) continue;
    const std::string& type = words[words.size() - 3];
    if (type != "cgroup2" && (type != "cgroup" || !lists_memory(words.back()))) continue;
    const std::string mounted = words[3] == "/" ? "" : words[3];
    const std::string folder = root + words[4];
    std::string path = own_cgroup(root, type == "cgroup2");
    path = path.starts_with(mounted + "/") ? path.substr(mounted.size()) : "";
    for (; !path.empty(); path.erase(path.rfind('/')))
      least = std::min(least, limit_of_cgroup(folder + path));
    least = std::min(least, limit_of_cgroup(folder));
  }
  return least == UINT64_MAX ? std::nullopt : std::optional(least);
}

ProcessLimit address_limit() {
  rlimit data{RLIM_INFINITY, RLIM_INFINITY};
  rlimit all = data;
  ::getrlimit(RLIMIT_DATA, &data);
  ::getrlimit(RLIMIT_AS, &all);
  const std::uint64_t beside_code =
      std::max<std::uint64_t>(all.rlim_cur, kMappedCodeBytes) - kMappedCodeBytes;
  if (data.rlim_cur <= beside_code) return {data.rlim_cur, "ulimit -d"};
  return {beside_code, "ulimit -v"};
}

ProcessLimit system_memory_limit(const std::string& data_directory, std::uint64_t wanted) {
  ProcessLimit least{static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::getpagesize()),
                     "the machine"};
  if (const auto bytes = cgroup_memory_limit(); bytes && *bytes < least.bytes)
    least = {*bytes, "the cgroup"};
  if (const auto room = room_for(data_directory); room && room->is_memory) {
    const std::uint64_t most = least.bytes - std::min(least.bytes, kLeastFileBytes);
    const std::uint64_t usual = std::min(most, std::max(least.bytes / 2, kLeastMemory));
    const std::uint64_t kept = wanted > 0 && wanted <= most ? wanted : usual;
    least.files = std::min(room->size == 0 ? least.bytes : room->size, least.bytes - kept);
    least.bytes -= least.files;
  }
  if (const ProcessLimit addresses = address_limit(); addresses.bytes < least.bytes)
    least = {addresses.bytes, addresses.source, least.files};
  return least;
}

}  // namespace vesper
