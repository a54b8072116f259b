#include "core/start/directory.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/node/api/advice.h"
#include "core/offline/survivor.h"
#include "core/storage/retirement.h"
#include "core/storage/small_file.h"

namespace vesper::node {

namespace {

using DiskOps = std::vector<storage::DiskOp>;

using storage::kForcedFile;

bool is_part_of_restore(const storage::FileInfo& file) {
  // Release 0.2.0 did not use kRestoringSnapshot: its restore began by writing an ordinary
  // snapshot.
  return file.name == kRestoringSnapshot || file.name == storage::kSnapshotTemporary ||
         storage::snapshot_of(file.name);
}

// Returns a configuration with the survivor as its only member. The survivor keeps its id, and the
// ids of the other members are never used again.
raft::Configuration alone_in(const Survivor& survivor, const Intent& intent) {
  const raft::Configuration& before = survivor.configuration;
  const NodeId id = survivor.identity.node;
  raft::Member own = before.find(id) != nullptr ? *before.find(id) : raft::Member{.id = id};
  own.standing = raft::Standing::kVoter;
  own.becomes_voter = false;
  own.incarnation = survivor.identity.incarnation;
  if (own.address.empty() && intent.is_named()) own.set_peer_urls(intent.own_urls);
  return raft::Configuration::of_one(std::move(own), std::max(before.next_id(), id.next()));
}

}  // namespace

bool DirectoryPreparer::has(std::string_view name) const {
  return std::ranges::count(files_, name, &storage::FileInfo::name) > 0;
}

// Returns a random id for a cluster or a data directory. The id is never 0, which means "none".
std::uint64_t DirectoryPreparer::draw() {
  return environment_.random.draw({Purpose::kIdentity, limits::kNodeIds}, 0) | 1;
}

DirectoryPreparer::Batch DirectoryPreparer::begin(Restoration restoration) {
  return restoration_.emplace(std::move(restoration)).next_batch();
}

DirectoryPreparer::Batch DirectoryPreparer::next_batch() {
  if (restoration_) {
    if (DiskOps ops = restoration_->next_batch(); !ops.empty()) return ops;
    restoration_.reset();
    backup_.reset();
  }
  auto listed = environment_.disk.list();
  if (!listed.ok()) return listed.error();
  files_ = std::move(listed.value());

  if (DiskOps rest = storage::rest_of_retirement(files_); !rest.empty()) {
    environment_.log.inform("completes the retirement of the data directory");
    return rest;
  }
  if (has(kRestoringPlan)) {
    const auto plan = RestorationPlan::read(environment_.disk, kRestoringPlan);
    if (!plan.ok()) return plan.error();
    if (const auto& found = plan.value()) return found->carry_out(files_, wal_);
  }
  if (has(storage::kIdentityFile) && has(kRestoringSnapshot))
    return storage::remove_file(kRestoringSnapshot);
  if (environment_.foreign != nullptr) {
    if (!std::exchange(has_converted_, true)) return convert();
    VESPER_TRY(std::exchange(environment_.foreign, nullptr)->remove());
  }
  if (!has(storage::kIdentityFile) && std::ranges::any_of(files_, is_part_of_restore)) {
    VESPER_TRY(storage::read_identity(environment_.disk));  // a log without an identity is damage
    return Error{ErrorCode::kMismatch,
                 "the data directory has a part of a restore that was interrupted. Run the "
                 "restore again, or empty the directory to start without the backup"};
  }
  if (has(kRestoredPlan)) return adopt();
  if (intent_.forces_new_cluster) return force();
  return has(kForcedFile) ? storage::remove_file(kForcedFile) : DiskOps();
}

// Converts the backup that etcdutl has restored into this directory. Existing files of a node are
// replaced only if the node has never run in a cluster. A refused start or an interrupted
// conversion (kRestoredPlan) can leave such files.
DirectoryPreparer::Batch DirectoryPreparer::convert() {
  const auto stored = storage::read_identity(environment_.disk);
  const bool is_empty = stored.ok() && !stored.value().value_or(storage::Identity()).formed();
  if (has(storage::kIdentityFile) && !is_empty && !has(kRestoredPlan)) {
    return Error{ErrorCode::kMismatch,
                 "the data directory has both the files of a node and a folder `member` that "
                 "etcdutl has restored. To start from the backup, move all else away; to keep the "
                 "node's data, move that folder away"};
  }
  auto read = environment_.foreign->read();
  if (!read.ok()) return read.error();
  auto& [backup, cluster, id] = read.value();
  environment_.log.inform(fmt::format("converts the restored directory of etcd: {} keys",
                                      backup.machine.store().size()));
  backup_ = std::make_unique<Backup>(std::move(backup));
  return begin(restoration_of_member(*backup_, cluster, id, Incarnation(draw()), {}, wal_, files_));
}

// Prepares a restored directory for its first run. The directories that `restore --nodes N` creates
// differ only in their ids, and contain no addresses. So a node that is started with a name can use
// any of them: this function gives the directory the node's id in the initial cluster.
DirectoryPreparer::Batch DirectoryPreparer::adopt() {
  const auto read = RestorationPlan::read(environment_.disk, kRestoredPlan);
  if (!read.ok()) return read.error();
  RestorationPlan plan = read.value().value_or(RestorationPlan());
  VESPER_TRY(plan.check_snapshot(environment_.disk, files_, wal_));
  const std::size_t initial_size = plan.identity.founders.size();
  // Each other member may have been restored in the same way, as a cluster of its own.
  const std::size_t named = intent_.is_named() ? intent_.initial_cluster.members().size() : 0;
  const bool is_alone_on_purpose =
      plan.kind == RestorationPlan::Kind::kForced || intent_.forces_new_cluster;
  if (named > initial_size && !is_alone_on_purpose) {
    return Error{
        ErrorCode::kMismatch,
        fmt::format("the data directory was restored as a cluster of {}, but --initial-cluster "
                    "names {} members, which would not share one store. Restore each member again, "
                    "with its --name, --initial-advertise-peer-urls and this --initial-cluster. Or "
                    "name only the restored members there, and add the others with `etcdctl member "
                    "add`",
                    initial_size, named)};
  }
  if (!intent_.is_named() || plan.kind != RestorationPlan::Kind::kNumbered || initial_size == 1 ||
      plan.founding == intent_.initial_cluster.digest())
    return storage::remove_file(kRestoredPlan);
  if (named != initial_size) {
    return Error{
        ErrorCode::kMismatch,
        fmt::format("the data directory was restored for {0} nodes, but the initial cluster "
                    "has {1}: name exactly {0} members in --initial-cluster, or make the "
                    "directories again with --nodes {1}",
                    initial_size, named)};
  }
  const Result<NodeId>& id = intent_.id;
  if (!id.ok()) return id.error();
  plan.identity.node = id.value();
  plan.identity.incarnation = plan.identity.founders[id.value().value()];
  plan.founding = intent_.initial_cluster.digest();
  return plan.write();
}

DirectoryPreparer::Batch DirectoryPreparer::force() {
  const auto identity = storage::read_identity(environment_.disk);
  if (!identity.ok()) return identity.error();
  const bool has_data = identity.value().value_or(storage::Identity()).formed();
  if (!has_data) VESPER_TRY(check_force_without_data(intent_, "the data directory"));
  const bool is_first = !std::exchange(has_judged_force_, true);
  if (has(kForcedFile)) {
    if (is_first) {
      environment_.log.warn(
          "ignores --force-new-cluster, because the last start had it too: remove the flag. To "
          "force another cluster, first start once without it");
    }
    return DiskOps();
  }
  const auto used = [] { return storage::replace_file(kForcedFile, as_bytes("1\n")); };
  if (!is_first || !has_data) return used();

  auto read = read_survivor(environment_.disk, IfDamaged::kRefuse, intent_.sessions);
  if (!read.ok() && read.error().code == ErrorCode::kCorruption) {
    return Error{ErrorCode::kCorruption,
                 read.error().message +
                     ". Force the cluster at another member, or use vesperctl "
                     "recover-with-data-loss --accept-damaged"};
  }
  if (!read.ok()) return read.error();
  Survivor& survivor = read.value();
  const raft::Configuration members = alone_in(survivor, intent_);
  const std::vector<raft::Member>& before = survivor.configuration.members();
  // A sole member is forced too, because its directory may be an old copy, whose next revisions
  // clients have seen.
  if (survivor.last == LogPosition()) {
    if (before.size() == 1 && before.front().id == survivor.identity.node) return used();
    return Error{ErrorCode::kMismatch, "this member has no data to force a new cluster from"};
  }

  RestorationPlan plan{.kind = RestorationPlan::Kind::kForced, .identity = survivor.identity};
  plan.identity.cluster = ClusterId(draw());
  plan.identity.format = plan.identity.founding_version = kNewestVersion;
  environment_.log.warn(fmt::format(
      "forces a new cluster {:016x} with this member alone, from entry {} of cluster {:016x}. "
      "Never start the other members on their old directories",
      plan.identity.cluster.value(), survivor.last.index.value(),
      survivor.identity.cluster.value()));
  if (const std::string newer =
          where_newer_data_may_be(survivor.configuration, {members.members().front().id});
      !newer.empty()) {
    environment_.log.warn(
        newer +
        " Before clients use the new cluster, look for those directories on their machines. " +
        kWhereDirectoriesHide +
        ". vesperctl doctor DIR says whose directory DIR is. If you find one, back up and stop the "
        "new cluster, whose writes cannot be merged. If the old members have a quorum, use their "
        "cluster. Otherwise stop them, and give their directories to vesperctl "
        "recover-with-data-loss");
  }
  if (has(storage::kRemovedFile)) {
    environment_.log.warn(
        "the old cluster had removed this member, so this data is outdated. If a later member ran "
        "on this machine, its data directory is newer");
  }
  backup_ = std::make_unique<Backup>(Backup{std::move(survivor.machine), survivor.end()});
  const auto end = restore_state(backup_->header, backup_->machine, plan.identity);
  return begin({backup_->machine, end, {plan, members, wal_, files_}});
}

}  // namespace vesper::node
