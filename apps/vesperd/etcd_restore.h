// The folder `member` that `etcdutl snapshot restore` has made in a data directory, for Bootstrap
// to convert. It counts only as long as etcd has not served from it: after that, the members'
// databases may differ, and lack what their WALs have.
#pragma once

#include <filesystem>

#include "apps/vesperd/etcd_wal.h"
#include "core/bootstrap/environment.h"
#include "net/disk/posix_disk.h"

namespace vesper {

class EtcdRestore final : public node::ForeignRestore {
 public:
  // Only reads. Nullopt: there is no such folder, or etcd has written to it.
  // If the folder has no WAL, that is in `wal_directory`, unless this is empty.
  // Errors: kCorruption, kIo, kMismatch; they name the file and say what to do.
  static Result<std::optional<RestoredWal>> find(const std::filesystem::path& directory,
                                                 const std::filesystem::path& wal_directory);
  // Deletes what an interrupted remove() has left. Requires: the directory is locked.
  static void delete_converted(const std::filesystem::path& directory, node::BootstrapLog& log);

  // `disk` is that of `directory`. It and `log` must outlive this.
  EtcdRestore(std::filesystem::path directory, RestoredWal wal, net::PosixDisk& disk,
              node::BootstrapLog& log)
      : directory_(std::move(directory)), wal_(std::move(wal)), disk_(disk), log_(log) {}

  Result<Contents> read() override;
  Status remove() override;

 private:
  Result<node::Backup> read_database(const std::string& path);

  const std::filesystem::path directory_;
  const RestoredWal wal_;
  net::PosixDisk& disk_;
  node::BootstrapLog& log_;
  net::FileDescriptor database_;  // locked, so that etcd cannot start on it
};

}  // namespace vesper
