#include <cstdio>

#include "apps/vesperctl/backup/backup_file.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "net/address/urls.h"

namespace vesper::ctl {

namespace {

Status restore_cluster(const RestoreOptions& options) {
  VESPER_TRY(refuse_existing(options.cluster.directory));
  auto backup = read_to_restore({options.file, options.skips_hash});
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
  const auto id = cluster.value().id_of(
      {given.name, net::urls_as_listed(cluster.value(), {given.name, urls.value()})});
  if (!id.ok()) return id.error();
  const NewMember member{
      .directory = given.directory.empty() ? given.name + ".etcd" : given.directory,
      .cluster = cluster.value(),
      .id = id.value(),
      .segment_mib = options.cluster.segment_mib,
      .revision_gap = options.cluster.revision_gap.value_or(0),
      .json = options.cluster.json};
  return make_member(member, [&] { return read_to_restore({options.file, options.skips_hash}); });
}

}  // namespace

int run_restore(const RestoreOptions& options) {
  const bool is_member = options.cluster.directory.empty();
  const Status restored = is_member ? restore_member(options) : restore_cluster(options);
  if (!restored.ok()) return fail("the restore failed: " + restored.error().message);
  std::fputs(
      "vesperctl: writes after the backup are missing. If a data directory of the old cluster "
      "survives, keep it: vesperctl recover-with-data-loss can use its newer data\n",
      stderr);
  return kSuccess;
}

}  // namespace vesper::ctl
