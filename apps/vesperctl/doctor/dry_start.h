// Runs vesperd's start-up checks on a data directory, without writing anything.
#pragma once

#include <string>

#include "net/disk/posix_disk.h"

namespace vesper::ctl {

enum class FirstStep : std::uint8_t {
  kOpen,     // the node reads its identity and log
  kConvert,  // etcdutl has restored a backup here
  kCompleteRestore,
};

// Returns what vesperd would do first with the data directory `path`, to which `disk` gives access.
// Errors: the error with which vesperd would refuse to start.
Result<FirstStep> dry_start(const std::string& path, const std::string& wal_directory,
                            net::PosixDisk& disk);

}  // namespace vesper::ctl
