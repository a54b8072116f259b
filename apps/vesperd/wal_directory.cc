#include "apps/vesperd/wal_directory.h"

#include <fmt/format.h>

#include <filesystem>

#include "apps/vesperd/foreign_directory.h"
#include "net/disk/file_io.h"
#include "net/disk/posix_disk.h"

namespace vesper {

namespace {

constexpr const char* kWalMarker = "vesper-wal-is-in-data-dir";

bool is_wal_of_etcd(const std::filesystem::path& file) {
  return file.extension() == ".wal";
}

// Returns a file which shows that a member has used `folder`: a WAL of etcd if there is one, or
// else vesper's marker. Returns an empty path if there is neither.
Result<std::filesystem::path> trace_of_a_member(const std::string& folder) {
  std::filesystem::path found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; at != end; at.increment(error)) {
    if (is_wal_of_etcd(at->path())) return at->path();
    if (at->path().filename() == kWalMarker) found = at->path();
  }
  if (!error || error == std::errc::no_such_file_or_directory) return found;
  return net::io_error("read --wal-dir", folder, error.value());
}

}  // namespace

Status check_wal_directory(const VesperdOptions& options, net::Logger& logger) {
  if (options.wal_directory.empty()) return {};
  const std::string& data = options.data_directory;
  logger.line(net::LogLevel::kWarning,
              "--wal-dir: the WAL stays in " + data + ", so keep that on a fast and durable disk");
  const auto trace = trace_of_a_member(options.wal_directory);
  if (has_files_of_a_node(data)) {
    if (trace.ok() && is_wal_of_etcd(trace.value()))
      logger.line(net::LogLevel::kWarning,
                  trace.value().string() + " is a WAL of etcd, and is not used: move it away");
    return {};
  }
  if (!trace.ok()) return trace.error();
  if (trace.value().empty()) return {};
  const bool has_peers = options.identity && options.identity->initial_cluster.members().size() > 1;
  if (options.node.auto_replaces && has_peers && !is_wal_of_etcd(trace.value())) return {};
  const char* const meaning =
      is_wal_of_etcd(trace.value())
          ? "is a WAL of etcd, which vesper cannot open. Save a snapshot with etcd, and restore it"
          : "shows that this member had some. Check --data-dir and its volume. If the data is lost "
            "for good, and --initial-cluster lists other members, add --auto-replace";
  return Error{ErrorCode::kMismatch,
               fmt::format("{} has no data, but {} {}. To start empty, empty --wal-dir too", data,
                           trace.value().string(), meaning)};
}

bool has_wal_marker(const VesperdOptions& options) {
  std::error_code ignored;
  return !options.wal_directory.empty() &&
         std::filesystem::exists(options.wal_directory + '/' + kWalMarker, ignored);
}

void mark_wal_directory(const VesperdOptions& options, net::Logger& logger) {
  if (options.wal_directory.empty()) return;
  const Status marked = net::create_marker(options.wal_directory + '/' + kWalMarker);
  if (!marked.ok()) logger.line(net::LogLevel::kWarning, "--wal-dir: " + marked.error().message);
}

}  // namespace vesper
