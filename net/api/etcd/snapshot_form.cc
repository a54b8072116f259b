#include "net/api/etcd/snapshot_form.h"

#include <fmt/format.h>

#include <algorithm>

#include "net/etcd_database/database_converter.h"
#include "net/etcd_database/database_reader.h"

namespace vesper::net::etcd {

namespace {

bool gets_database(const kv::Users& users, SnapshotForm form, Logger& logger) {
  const std::vector<std::string> locked = database::locked_users(users);
  if (form == SnapshotForm::kAutomatic) return locked.empty();
  if (database::locks_root_out(users)) {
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

service::ChooseConverter converter_for(SnapshotForm form, Logger& logger) {
  if (form == SnapshotForm::kVesper) return nullptr;
  return [form, &logger](const kv::Users& users) {
    return gets_database(users, form, logger) ? std::make_unique<database::Converter>() : nullptr;
  };
}

}  // namespace vesper::net::etcd
