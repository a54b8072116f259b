// Lets a node start from the output of `etcdutl snapshot restore`: reads the folder `member` in the
// data directory, for the start to convert. The folder is accepted only if etcd has never run on
// it. After etcd has run, the members' databases may differ, and may lack writes that are only in
// their WALs.
#pragma once

#include <filesystem>

#include "apps/data_directory/etcd_wal.h"
#include "core/start/host.h"
#include "net/disk/posix_disk.h"

namespace vesper {

class EtcdRestore final : public node::ForeignRestore {
 public:
  // Looks for a freshly restored WAL, without changing any file. Returns nullopt if there is no
  // folder `member`, or if etcd has written to it. If the folder has no WAL, `wal_directory` is
  // searched, if given. Errors: kCorruption, kIo, kMismatch; they name the file and say what to do.
  static Result<std::optional<RestoredWal>> find(const std::filesystem::path& directory,
                                                 const std::filesystem::path& wal_directory);
  // Deletes what an interrupted remove() has left. Requires: the directory is locked.
  static void delete_converted(const std::filesystem::path& directory, node::StartLog& log);

  // `disk` gives access to `directory`. `disk` and `log` must outlive this object.
  EtcdRestore(std::filesystem::path directory, RestoredWal wal, net::PosixDisk& disk,
              node::StartLog& log)
      : directory_(std::move(directory)), wal_(std::move(wal)), disk_(disk), log_(log) {}

  Result<Contents> read() override;
  Status remove() override;

 private:
  Result<node::Backup> read_database(const std::string& path);

  const std::filesystem::path directory_;
  const RestoredWal wal_;
  net::PosixDisk& disk_;
  node::StartLog& log_;
  net::FileDescriptor database_;  // locked, so that etcd cannot start on it
};

}  // namespace vesper
