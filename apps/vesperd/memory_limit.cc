#include "apps/vesperd/memory_limit.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "apps/cgroup.h"
#include "net/disk/room.h"

namespace vesper {

namespace {

// The code of the program and its libraries counts against the limit of the address space.
constexpr std::uint64_t kMappedCodeBytes = std::uint64_t{32} << 20;
// The smallest share of memory for a data directory on tmpfs.
constexpr std::uint64_t kLeastFileBytes = std::uint64_t{4} << 20;

// Describes the file system of `directory`, or of its nearest ancestor if it does not exist yet.
std::optional<net::Room> room_for(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::path path = std::filesystem::absolute(directory, ignored);
  while (path.has_relative_path() && !std::filesystem::exists(path, ignored))
    path = path.parent_path();
  return net::room_at(path);
}

}  // namespace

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
