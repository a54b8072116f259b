#include "net/etcd_database/database_loader.h"

#include <fmt/format.h>

#include "net/etcd_database/database.h"
#include "net/etcd_database/database_reader.h"

namespace vesper::net::etcd::database {

Result<node::Backup> load(bolt::Reader& file, const Warn& warn, const OnRecord& on_record) {
  auto contents = read_all(file);
  if (!contents.ok()) return contents.error();
  node::FlatState& state = contents.value().state;
  for (const std::string& each : contents.value().warnings) warn(each);
  const storage::SnapshotHeader header = state.head.source;
  const std::uint64_t records = state.records.size();
  auto machine = node::unflatten(std::move(state), [&] {
    if (on_record) on_record(records);
  });
  if (!machine.ok()) return machine.error();
  return node::Backup{std::move(machine.value()), header};
}

Status check_passwords(const kv::Users& users, const Warn& warn) {
  for (const auto& [name, user] : users.users()) {
    const bool is_too_slow = kv::bcrypt_cost(user.verifier) > kv::kBcryptCostMax;
    if (!is_too_slow && user.verifier != kLockedPassword) continue;
    const std::string what =
        fmt::format("the password of {} is not a bcrypt hash with a cost of at most {}",
                    quoted_name(name), kv::kBcryptCostMax);
    if (name == kv::kRoot && users.is_enabled()) {
      return Error{ErrorCode::kMismatch, what +
                                             ". Make a copy with a new password: vesperctl export "
                                             "FILE COPY --root-password-file PASSWORD"};
    }
    warn(what + ": set it again with etcdctl user passwd");
  }
  return {};
}

Error about_file(const std::string& path, const Error& why) {
  const bool is_damage = why.code == ErrorCode::kCorruption || why.code == ErrorCode::kInvalid;
  return {why.code, path + (is_damage ? " is damaged: " : ": ") + why.message};
}

}  // namespace vesper::net::etcd::database
