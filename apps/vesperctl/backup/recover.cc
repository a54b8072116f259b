#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "apps/vesperctl/backup/ancestry.h"
#include "apps/vesperctl/backup/next_steps.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "core/base/shell_word.h"
#include "core/offline/survivor.h"
#include "core/storage/notes.h"
#include "net/disk/last_writes.h"
#include "net/disk/posix_disk.h"
#include "net/peers/address_formats.h"

namespace vesper::ctl {

namespace {

using node::Survivor;

// A directory that was read. Its state is not kept, because two may not fit into memory.
struct Found {
  std::string path;
  NodeId node;
  LogPosition last;
  Index commit;
  std::optional<std::string> damage;  // what is missing after `last`
  ClusterId cluster;
  // Stays locked, so that no node changes it while the others are read.
  std::unique_ptr<net::PosixDisk> disk;
  Ancestry ancestry;
  bool has_stopped_at_fork = false;  // its node has met a leader with another history
};

// Nullopt: the lists of leaders do not show where the two histories part.
std::optional<kv::CommonEnd> common_end(const Found& one, const Found& other) {
  if (!one.ancestry.has_id() && !other.ancestry.has_id()) return std::nullopt;
  return kv::common_end(one.ancestry.log(), other.ancestry.log());
}

// Whether a cluster from `whole` has each entry that `part` knows to be committed. A deposed leader
// normally has further entries, which Raft would drop too.
bool contains(const Found& whole, const Found& part) {
  if (part.last == LogPosition()) return true;
  if (part.ancestry.has_id() && descends_from(whole.ancestry, part.ancestry)) return true;
  const auto common = common_end(whole, part);
  if (common) return !part.has_stopped_at_fork && part.commit <= common->index;
  return part.has_stopped_at_fork == whole.has_stopped_at_fork && part.commit <= whole.last.index;
}

std::string text_of(LogPosition position) {
  return fmt::format("entry {} of term {}", position.index.value(), position.term.value());
}

bool is_marked_as_removed(const std::string& directory) {
  std::error_code ignored;
  return std::filesystem::exists(directory + '/' + storage::kRemovedFile, ignored);
}

class Recovery {
 public:
  explicit Recovery(const RecoverOptions& options) : options_(options) {}

  Status run() {
    VESPER_TRY(refuse_existing(options_.cluster.directory));
    for (const std::string& path : options_.survivors) VESPER_TRY(look_at(path));
    report_newer_snapshots();
    if (!best_) return Error{ErrorCode::kUnavailable, "none of the directories contains an entry"};
    VESPER_TRY(refuse_fork());
    report();
    auto taken = node::read_survivor(*found_[best_at_].disk, if_damaged());
    if (!taken.ok()) return taken.error();
    if (taken.value().last != *best_) {
      return Error{ErrorCode::kIo, found_[best_at_].path + " has changed while it was read"};
    }
    const storage::SnapshotHeader end = taken.value().end();
    const auto made = make_cluster(options_.cluster, {std::move(taken.value().machine), end});
    if (!made.ok()) return made.error();
    std::fflush(stdout);
    const Steps search = warn_of_newer_data(taken.value().configuration);
    report_new_cluster(made.value(), old_cluster(taken.value().configuration),
                       options_.cluster.json, search);
    return {};
  }

 private:
  node::IfDamaged if_damaged() const {
    return options_.accepts_damaged ? node::IfDamaged::kTakeIntactPrefix : node::IfDamaged::kRefuse;
  }

  // Errors: the directory must not be skipped silently, or must not be used at all.
  Status look_at(const std::string& path) {
    auto directory = net::PosixDisk::open({.directory = path, .writes = false});
    if (!directory.ok()) return directory.error();
    if (!options_.accepts_damaged && !net::check_last_writes_note(path).ok())
      return Error{ErrorCode::kMismatch, path +
                                             " is an outdated copy that lacks writes of its node. "
                                             "Leave it out, or add --accept-damaged"};
    auto read = node::read_survivor(*directory.value(), if_damaged());
    if (!read.ok()) return refuse(path, read.error());
    Survivor& survivor = read.value();
    if (!found_.empty() && survivor.identity.cluster != found_[0].cluster) {
      return Error{
          ErrorCode::kMismatch,
          fmt::format("{} belongs to cluster {:016x}, but {} to cluster {:016x}. Name the "
                      "directories of one cluster only. A restored directory has only the writes "
                      "of its backup, so the cluster from before the restore may have newer data",
                      found_[0].path, found_[0].cluster.value(), path,
                      survivor.identity.cluster.value())};
    }
    found_.push_back({path, survivor.identity.node, survivor.last, survivor.commit, survivor.damage,
                      survivor.identity.cluster, std::move(directory.value()),
                      ancestry_of(survivor.end(), survivor.machine.terms()),
                      survivor.fork_note.has_value()});
    // A log that ends at 0 is empty.
    if (survivor.last == LogPosition() || (best_ && survivor.last <= *best_)) return {};
    best_ = survivor.last;
    best_at_ = found_.size() - 1;
    return {};
  }

  Status refuse(const std::string& path, const Error& why) const {
    const Error named{why.code, path + ": " + why.message};
    if (why.code != ErrorCode::kCorruption) return named;
    if (!options_.accepts_damaged) {
      return Error{why.code, named.message +
                                 ". Add --accept-damaged: the recovery then uses this directory's "
                                 "intact part only if that is newer than the other directories"};
    }
    fmt::print(text_output(), "{}: this directory cannot be used\n", named.message);
    return {};
  }

  // Groups the directories by their histories. Each side begins with its newest directory.
  std::vector<std::vector<const Found*>> sides() const {
    std::vector<const Found*> all;
    for (const Found& each : found_) all.push_back(&each);
    std::ranges::stable_sort(all, std::ranges::greater(), &Found::last);
    std::vector<std::vector<const Found*>> sides;
    for (const Found* const each : all) {
      const auto side =
          std::ranges::find_if(sides, [&](const auto& one) { return contains(*one[0], *each); });
      (side == sides.end() ? sides.emplace_back() : *side).push_back(each);
    }
    return sides;
  }

  Status refuse_fork() const {
    const auto all = sides();
    if (all.size() == 1) return {};
    std::string text =
        "the directories have different histories, which cannot be merged, and nothing was "
        "created. Members have probably run on old copies of their directories, and each side may "
        "have acknowledged writes. Keep all directories, and choose a side:";
    for (const auto& side : all) {
      const Found& other = *all[&side == all.data() ? 1 : 0][0];
      text += "\n  " + describe_side(*side[0], other) + "\n    vesperctl recover-with-data-loss";
      for (const Found* const each : side) text += ' ' + shell_word(each->path);
      text += options_text();
    }
    return Error{ErrorCode::kMismatch, text};
  }

  std::string options_text() const {
    const NewCluster& cluster = options_.cluster;
    std::string text =
        fmt::format(" --into {} --nodes {}", shell_word(cluster.directory), cluster.nodes);
    if (cluster.segment_mib != NewCluster().segment_mib)
      text += fmt::format(" --segment-size {}", cluster.segment_mib);
    if (options_.accepts_damaged) text += " --accept-damaged";
    return cluster.json ? text + " --json" : text;
  }

  // Says what `newest` has, and `other` lacks.
  std::string describe_side(const Found& newest, const Found& other) const {
    const kv::CommonEnd common = common_end(newest, other).value_or(kv::CommonEnd());
    const auto read = node::read_survivor(*newest.disk, if_damaged());
    const kv::Revision revision = read.ok() ? read.value().machine.store().keys().revision() : 0;
    const std::string keys =
        read.ok() ? last_changed_keys(read.value().machine, common.revision) : "";
    return fmt::format(
        "{} ({}) has its own {}{}{}. To keep this side:", newest.path, name_of(newest.node),
        describe_entries_after(common, newest.last.index, revision),
        keys.empty() ? "" : ", which have last changed " + keys,
        newest.has_stopped_at_fork ? ". Its node has stopped because its leader lacked them" : "");
  }

  OldCluster old_cluster(const raft::Configuration& members) const {
    OldCluster old{members};
    for (const Found& each : found_) {
      old.survivors.push_back(each.node);
      if (node::AddressList list = net::last_ip_list(*each.disk); !list.empty()) {
        const bool is_best = &each == &found_[best_at_];
        old.ip_lists.insert(is_best ? old.ip_lists.begin() : old.ip_lists.end(), std::move(list));
      }
    }
    return old;
  }

  // `members` are those of the newest directory. Returns the steps that look for newer data.
  Steps warn_of_newer_data(const raft::Configuration& members) const {
    std::vector<NodeId> used;
    for (const Found& each : found_) {
      used.push_back(each.node);
      if (std::error_code ignored;
          std::filesystem::exists(each.path + '/' + storage::kCoveredMarker, ignored)) {
        fmt::print(stderr,
                   "vesperctl: warning: a mount has once covered {}, so its volume may be missing, "
                   "and may have newer data\n",
                   each.path);
      }
      if (members.find(each.node) != nullptr && !is_marked_as_removed(each.path)) continue;
      fmt::print(
          stderr,
          "vesperctl: warning: the cluster had removed {}, the member of {}. If a later "
          "member ran on that machine, make sure that its newer data directory is among these\n",
          name_of(each.node), each.path);
    }
    const std::string newer = node::where_newer_data_may_be(members, used);
    if (newer.empty()) return {};
    // The usual advice prefers the old members' cluster, whose side the operator has just given up.
    if (found_[best_at_].has_stopped_at_fork) {
      fmt::print(stderr,
                 "vesperctl: warning: other members of this side may have newer data. Recover from "
                 "the directories "
                 "of all members that have stopped at the other history, or that have been "
                 "down since that history began\n");
      return {};
    }
    fmt::print(stderr, "vesperctl: warning: {}\n", newer);
    return Steps()
        .add(search_for_directories(
            "Before clients use the new cluster, look for those directories on their machines:"))
        .then(
            "If you find one, do not use the new cluster. If it already runs, back it up and stop "
            "it, "
            "because its writes cannot be merged. If the old members have a quorum, use their "
            "cluster. Otherwise stop them, and repeat this recovery with their directories too.");
  }

  // A snapshot is a backup, even if the rest of its directory is unusable.
  void report_newer_snapshots() const {
    for (const std::string& path : options_.survivors) {
      std::error_code error;
      for (std::filesystem::directory_iterator at(path, error), end; at != end;
           at.increment(error)) {
        const std::optional<Index> last = storage::snapshot_of(at->path().filename());
        if (!last || *last <= best_.value_or(LogPosition()).index) continue;
        fmt::print(stderr,
                   "vesperctl: warning: {0} ends with entry {1}, so it is newer than the usable "
                   "logs. If that file is intact, you lose less with: vesperctl restore {0} NEWDIR "
                   "--nodes {2}\n",
                   shell_word(at->path()), last->value(), options_.cluster.nodes);
      }
    }
  }

  // With --json, standard output has only the summary of the new cluster.
  std::FILE* text_output() const { return options_.cluster.json ? stderr : stdout; }

  void report() const {
    for (std::size_t i = 0; i < found_.size(); ++i) {
      const Found& found = found_[i];
      std::string rank = "used for the new cluster";
      if (i != best_at_) {
        const LogPosition best = *best_;
        rank = found.last.index < best.index
                   ? fmt::format("{} entries behind", best.index.value() - found.last.index.value())
                   : "not behind";
        if (found.last.term != best.term) rank += ", of an older term";
      }
      fmt::print(text_output(), "n{} {}: ends with {}: {}\n", found.node.value(), found.path,
                 text_of(found.last), rank);
      const auto common = common_end(found_[best_at_], found);
      if (common && common->index < found.last.index) {
        fmt::print(text_output(),
                   "  the new cluster lacks its entries {} to {}, which its node did not know to "
                   "be committed\n",
                   common->index.value() + 1, found.last.index.value());
      }
      if (found.has_stopped_at_fork) {
        fmt::print(text_output(),
                   "  its node had stopped at a leader with another history. The new cluster lacks "
                   "the writes of that history\n");
      }
      if (found.damage) fmt::print(text_output(), "  damaged: {}\n", *found.damage);
    }
  }

  const RecoverOptions& options_;
  std::vector<Found> found_;
  std::optional<LogPosition> best_;
  std::size_t best_at_ = 0;
};

}  // namespace

int run_recover(const RecoverOptions& options) {
  const Status recovered = Recovery(options).run();
  if (recovered.ok()) return kSuccess;
  return fail(fmt::format("the recovery failed: {}", recovered.error().message));
}

}  // namespace vesper::ctl
