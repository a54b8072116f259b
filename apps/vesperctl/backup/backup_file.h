// Reads a backup in any of its forms: from `vesperctl backup`, or from `etcdctl snapshot save` at
// vesper or at etcd.
#pragma once

#include "apps/vesperctl/backup/new_cluster.h"

namespace vesper::ctl {

struct BackupFile {
  std::string path;
  bool skips_hash = false;  // of etcd's form; member/snap/db has none
};

// Loads and verifies all of it, and prints progress and warnings. Errors name the file.
Result<VerifiedBackup> read_backup(const BackupFile& file);
// The same, but refuses a backup whose root could not log in.
Result<VerifiedBackup> read_to_restore(const BackupFile& file);

}  // namespace vesper::ctl
