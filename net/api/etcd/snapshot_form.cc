#include "net/api/etcd/snapshot_form.h"

#include <fmt/core.h>

#include <algorithm>

#include "net/api/etcd/background_converter.h"
#include "net/api/etcd/database_reader.h"
#include "net/disk/temporary_file.h"

namespace vesper::net::etcd {

namespace {

std::unique_ptr<database::Converter> make_converter(const service::SnapshotToSave& snapshot,
                                                    const std::string& directory) {
  // A backup must not take the room that the log needs meanwhile.
  constexpr std::uint64_t kSpareBytesMax = std::uint64_t{64} * 1024 * 1024;
  return std::make_unique<database::Converter>(
      snapshot.file_bytes, snapshot.memory,
      std::make_unique<TemporaryFile>(directory, std::min(snapshot.file_bytes, kSpareBytesMax)));
}

bool gets_database(const service::SnapshotToSave& snapshot, SnapshotForm form, Logger& logger) {
  const std::vector<std::string> locked = database::locked_users(snapshot.users);
  // At version 2, the operator may still go back to a release that reads only vesper's form.
  if (form == SnapshotForm::kAutomatic) return snapshot.version >= kVersion3 && locked.empty();
  if (database::locks_root_out(snapshot.users)) {
    logger.line(LogLevel::kWarning,
                "a client gets a snapshot that only vesperctl reads, because etcd could not check "
                "root's password: set it again with etcdctl user passwd");
    return false;
  }
  if (!locked.empty()) {
    logger.line(LogLevel::kWarning,
                fmt::format("a client gets a snapshot in which etcd cannot check the passwords of "
                            "{} users, such as {}: set them again with etcdctl user passwd",
                            locked.size(), database::quoted_name(locked.front())));
  }
  return true;
}

}  // namespace

service::ChooseConverter converter_for(SnapshotForm form, const std::string& directory,
                                       Logger& logger) {
  if (form == SnapshotForm::kVesper) return nullptr;
  const auto thread = std::make_shared<ThreadPool>(std::size_t{1});
  return [form, directory, thread, &logger](const service::SnapshotToSave& snapshot) {
    return gets_database(snapshot, form, logger) ? std::make_unique<database::BackgroundConverter>(
                                                       make_converter(snapshot, directory), thread)
                                                 : nullptr;
  };
}

}  // namespace vesper::net::etcd
