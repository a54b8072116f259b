// The commands that copy a store to a file: backup and export. Each returns an ExitStatus.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "core/offline/restoration.h"

namespace vesper::ctl {

struct BackupOptions {
  std::vector<std::string> members;  // addresses, at least one; each attempt chooses among them
  std::string file;
  std::chrono::milliseconds timeout{60'000};  // give up after this time without progress
  // Copy only what the chosen member has applied, which needs no quorum.
  bool is_local = false;
  // If not 0, `file` is a directory, in which this many backups are kept (series.h).
  std::size_t keep = 0;
  // If set, the members are told to expect the next backup within this time (schedule.h).
  std::optional<std::chrono::seconds> next_within = {};
  bool json = false;
};
// Asks a node for a snapshot with all writes that were acknowledged before the call, fetches the
// snapshot in pieces, and verifies it. The file has a temporary name until it is complete and
// durable, and only then takes the place of an existing file (replacement.h). A failed attempt is
// repeated, at another member if there is one, until `timeout` has passed without progress.
int run_backup(const BackupOptions& options);
// The same, but loads the snapshot into `backup` instead of writing `options.file`.
int load_from_cluster(const BackupOptions& options, std::optional<node::Backup>& backup);

struct ExportOptions {
  std::string source;  // an address, or a backup
  std::string file;
  std::string root_password_file;  // optional
  bool skips_hash = false;
  std::chrono::milliseconds timeout = BackupOptions().timeout;
  bool is_local = false;
  bool json = false;
};
// Writes the store in etcd's snapshot format, for `etcdutl snapshot restore`.
int run_export(const ExportOptions& options);

}  // namespace vesper::ctl
