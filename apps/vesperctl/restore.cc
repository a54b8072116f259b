#include <fmt/core.h>

#include "apps/vesperctl/backup_file.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/request.h"
#include "net/address/urls.h"
#include "net/api/etcd/database.h"
#include "net/api/etcd/database_reader.h"

namespace vesper::ctl {

namespace {

Status check_passwords(const kv::Users& users, const std::string& path) {
  namespace database = net::etcd::database;
  for (const auto& [name, user] : users.users()) {
    const bool is_too_slow = kv::bcrypt_cost(user.verifier) > kv::kBcryptCostMax;
    if (!is_too_slow && user.verifier != database::kLockedPassword) continue;
    const std::string what =
        fmt::format("{}: the password of {} is not a bcrypt hash with a cost of at most {}", path,
                    database::quoted_name(name), kv::kBcryptCostMax);
    if (name == kv::kRoot && users.is_enabled()) {
      return Error{ErrorCode::kMismatch, what +
                                             ". Make a copy with a new password: vesperctl export "
                                             "FILE COPY --root-password-file PASSWORD"};
    }
    fmt::print(stderr, "vesperctl: warning: {}: set it again with etcdctl user passwd\n", what);
  }
  return {};
}

Result<VerifiedBackup> read_to_restore(const RestoreOptions& options) {
  auto backup = read_backup({options.file, options.skips_hash});
  if (backup.ok())
    VESPER_TRY(check_passwords(backup.value().machine.store().users(), options.file));
  return backup;
}

Status restore_cluster(const RestoreOptions& options) {
  VESPER_TRY(refuse_existing(options.cluster.directory));
  auto backup = read_to_restore(options);
  if (!backup.ok()) return backup.error();
  return make_cluster(options.cluster, std::move(backup.value()));
}

Status restore_member(const RestoreOptions& options) {
  const auto in_flag = [](const char* flag, const Error& why) {
    return Error{why.code, flag + (": " + why.message)};
  };
  const RestoreOptions::Member& given = options.member;
  const auto urls = net::parse_urls(given.peer_urls);
  if (!urls.ok()) return in_flag("--initial-advertise-peer-urls", urls.error());
  const auto cluster = given.initial_cluster.empty()
                           ? node::InitialCluster::make({{given.name, urls.value()}}, given.token)
                           : net::parse_initial_cluster(given.initial_cluster, given.token);
  if (!cluster.ok()) return in_flag("--initial-cluster", cluster.error());
  const auto id = cluster.value().id_of({given.name, urls.value()});
  if (!id.ok()) return id.error();
  const NewMember member{
      .directory = given.directory.empty() ? given.name + ".etcd" : given.directory,
      .cluster = cluster.value(),
      .id = id.value(),
      .segment_mib = options.cluster.segment_mib,
      .revision_gap = options.cluster.revision_gap.value_or(0)};
  return make_member(member, [&] { return read_to_restore(options); });
}

}  // namespace

int run_restore(const RestoreOptions& options) {
  const bool is_member = options.cluster.directory.empty();
  const Status restored = is_member ? restore_member(options) : restore_cluster(options);
  return restored.ok() ? kSuccess : fail("the restore failed: " + restored.error().message);
}

}  // namespace vesper::ctl
