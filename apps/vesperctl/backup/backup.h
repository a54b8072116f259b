// The commands that copy a store to a file: backup and export. Each returns an ExitStatus.
#pragma once

#include <chrono>
#include <optional>
#include <string>

namespace vesper::ctl {

struct BackupOptions {
  std::string address;
  std::string file;
  std::chrono::milliseconds timeout{60'000};  // without any progress
  bool is_quiet = false;                      // prints no summary
  bool is_local = false;                      // only what this node has applied; needs no quorum
  std::size_t keep = 0;                       // not 0: `file` is a directory (series.h)
  std::optional<std::chrono::seconds> next_within = {};  // for schedule.h
  bool json = false;
};
// Asks a node for a snapshot that contains all writes acknowledged before, fetches it in pieces and
// verifies it. The file gets its name, and replaces an existing one, when it is complete and
// durable.
int run_backup(const BackupOptions& options);

struct ExportOptions {
  std::string source;  // an address, or a backup
  std::string file;
  std::string root_password_file;  // optional
  bool skips_hash = false;
  std::chrono::milliseconds timeout = BackupOptions().timeout;
  bool is_local = false;
  bool json = false;
};
// Writes a snapshot of etcd.
int run_export(const ExportOptions& options);

}  // namespace vesper::ctl
