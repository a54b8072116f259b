// The doctor's look at a data directory, with the code that a node uses at its start.
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <filesystem>

#include "apps/data_directory/foreign_directory.h"
#include "apps/vesperctl/backup/ancestry.h"
#include "apps/vesperctl/doctor/doctor.h"
#include "apps/vesperctl/doctor/dry_start.h"
#include "core/base/shell_word.h"
#include "core/node/api/advice.h"
#include "core/node/log/divergence_note.h"
#include "core/node/log/stored_state.h"
#include "core/offline/survivor.h"
#include "core/start/directory.h"
#include "core/storage/notes.h"
#include "net/api/monitor/status.h"
#include "net/disk/last_writes.h"
#include "net/disk/posix_disk.h"
#include "net/disk/retired_folders.h"

namespace vesper::ctl {

namespace {

bool directory_has(const std::string& path, const char* name) {
  std::error_code ignored;
  return std::filesystem::exists(path + '/' + name, ignored);
}

// vesper's own `member/snap` is a file (core/start/facts.h).
bool has_etcd_database(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path + "/member/snap", ignored);
}

bool is_other_format(const Error& error) {
  return error.message.find("format version") != std::string::npos;
}

std::string how_to_permit(const std::string& path) {
  return "chmod -R u+rwX " + shell_word(path);
}

Steps how_to_replace(const std::string& id) {
  return Steps("Keep this directory.")
      .then(
          "If other members have a quorum, start the node on an empty one with --auto-replace. To "
          "give the member's place to another address instead:",
          fmt::format("vesperctl member replace ADDRESS {} NEW_ADDRESS", id))
      .then(
          "If the others have no quorum, see vesperctl restore --help and vesperctl "
          "recover-with-data-loss --help.");
}

Finding unusable(const std::string& path, const Error& error, const std::string& id) {
  const std::string problem = "A node cannot start here: " + error.message + '.';
  if (error.code == ErrorCode::kIo) {
    return {problem, Steps("Check the path, and that the user of vesperd owns the directory and "
                           "its files. Run the doctor as that user.")
                         .then("If the owner lacks permissions:", how_to_permit(path))};
  }
  if (error.message.ends_with("no other node has a copy")) {
    return {
        problem,
        Steps()
            .run("vesperctl restore FILE NEWDIR --nodes 1", "This restores a backup.")
            .then(
                "Or keep what is intact:",
                fmt::format(
                    "vesperctl recover-with-data-loss {} --accept-damaged --into NEWDIR --nodes 1",
                    shell_word(path)))};
  }
  if (is_other_format(error))
    return {problem,
            "Use the version of vesper that wrote it. To upgrade, see Upgrade in the operator's "
            "manual."};
  return {problem, how_to_replace(id)};
}

// A full stop inside `path` does not end a sentence.
std::size_t end_of_first_sentence(std::string text, const std::string& path) {
  if (path.find(". ") == std::string::npos) return text.find(". ");
  for (std::size_t at = text.find(path); at != std::string::npos; at = text.find(path, at))
    text.replace(at, path.size(), path.size(), '_');
  return text.find(". ");
}

// Most refusals of vesperd have one sentence about the problem, and then say what to do. For the
// others, the remedy depends on the directory. A freshly restored directory has no running cluster
// yet, so `member replace` cannot help.
Finding explain_refusal(const std::string& path, const Error& error) {
  const std::string& text = error.message;
  if (const std::size_t end = end_of_first_sentence(text, path); end != std::string::npos)
    return {"A node cannot start here: " + text.substr(0, end + 1), text.substr(end + 2)};
  Finding finding = unusable(path, error, "ID");
  if (error.code == ErrorCode::kIo || is_other_format(error)) return finding;
  if (has_etcd_database(path)) {
    finding.remedy =
        "Correct that in the options of etcdutl snapshot restore, or in the snapshot's source. "
        "Then restore again, into an empty directory.";
  } else if (directory_has(path, node::kRestoringPlan) ||
             directory_has(path, node::kRestoredPlan)) {
    finding.remedy =
        "The restore in this directory is unusable. If other members already serve clients, run "
        "the doctor with the address of one. Otherwise run the restore again for all members, into "
        "empty directories.";
  }
  return finding;
}

// Only etcd's WAL tells a fresh restore, which vesperd converts, from data that etcd has used.
bool needs_wal_directory(const std::string& path) {
  return has_etcd_database(path) && !directory_has(path, "member/wal") &&
         !has_files_of_a_node(path);
}

Finding ask_for_wal_directory(const std::string& path) {
  return {"The directory has a database of etcd, but not its WAL.",
          Steps()
              .then("If etcd or the restore had a --wal-dir, give the same one to vesperd and to "
                    "the doctor:",
                    fmt::format("vesperctl doctor {} --wal-dir WALDIR", shell_word(path)))
              .then("Otherwise restore a snapshot again, into an empty directory.")};
}

Finding without_data(const char* problem, const std::string& id) {
  return {
      problem,
      Steps("Check the path, and that its disk is mounted. If the node has never been part of a "
            "cluster, start the node.")
          .then("If the node's data is lost and the other members have a quorum, start the node "
                "with --auto-replace, or replace the member by hand, with an empty data directory:",
                fmt::format("vesperctl member replace ADDRESS {} NEW_ADDRESS", id))
          .then("If no member has data, restore a backup (vesperctl restore --help).")
          .then("Otherwise a cluster without a quorum needs recovery, so ask a remaining member:",
                "vesperctl doctor ADDRESS")};
}

// Only the running cluster knows where the two histories part.
Finding explain_fork(storage::Disk& disk, const std::string& path) {
  std::string problem =
      "The node has stopped because the leader's history lacked entries of this directory, which "
      "may have the only copy of acknowledged writes.";
  std::string nodes = "N";
  if (const auto read = node::read_survivor(disk, node::IfDamaged::kTakeIntactPrefix); read.ok()) {
    const node::Survivor& own = read.value();
    const std::string keys = last_changed_keys(own.machine, 0);
    problem += fmt::format(" This side ends with entry {} and revision {}{}.",
                           own.last.index.value(), own.machine.store().keys().revision(),
                           keys.empty() ? "" : ", and has last changed " + keys);
    nodes = std::to_string(std::ranges::count_if(own.configuration.members(), raft::is_new_voter,
                                                 &raft::Member::standing));
  }
  return {
      problem,
      Steps()
          .run(
              "vesperctl doctor ADDRESS",
              "This shows where the histories part, and which writes only the running cluster has.")
          .add(how_to_settle_fork({"ADDRESS", shell_word(path), nodes}))};
}

void examine_node(storage::Disk& disk, const storage::Identity& identity, const std::string& path,
                  Diagnosis& found) {
  const std::string id = std::to_string(identity.node.value());
  if (!identity.formed()) {
    return found.findings.push_back(
        without_data("The directory has no log and belongs to no cluster. A member that has lost "
                     "its data can start here only with --auto-replace.",
                     id));
  }
  if (const auto note = node::read_divergence_note(disk);
      note.ok() && note.value() && note.value()->is_fork)
    return found.findings.push_back(explain_fork(disk, path));
  if (const Status noted = node::refuse_divergence_note(disk); !noted.ok())
    return found.findings.push_back(unusable(path, noted.error(), id));
  if (const Status noted = net::check_last_writes_note(path); !noted.ok())
    return found.findings.push_back(unusable(path, noted.error(), id));
  const auto stored = node::read_stored_state(disk, identity, {.wal = storage::kBoundedCache},
                                              node::IfDamaged::kGoOnWithOthers);
  if (!stored.ok()) return found.findings.push_back(unusable(path, stored.error(), id));
  if (directory_has(path, storage::kSecondClusterFile)) {
    found.findings.push_back(
        {"A node cannot start here: another cluster has had a member at the node's address.",
         Steps(std::string(node::kRepairOfSecondCluster) + '.')});
  }
  if (directory_has(path, storage::kRemovedFile)) {
    found.findings.push_back(
        {fmt::format("The cluster has removed n{}, so this directory is outdated.", id),
         Steps()
             .add(search_for_directories("If a later member has run on this machine, look for its "
                                         "data directory, which is newer:"))
             .then("Keep both directories until the cluster has a leader:",
                   "vesperctl doctor ADDRESS")});
  }
  const storage::RecoveredLog& log = stored.value().log;
  if (log.doubt) {
    found.findings.push_back(
        {"The disk has lost a part of the log: " + storage::describe(*log.doubt) + '.',
         Steps("If the other members have no leader, first copy this directory, because a start "
               "discards the intact entries after the damage.")
             .then("Start the node: the leader repairs it, and it does not vote until then.")
             .then("Check the disk, because it may lose more.")});
  }
  found.subject += fmt::format(", up to entry {}", log.last_index().value());
  found.notes.push_back(
      fmt::format("The directory belongs to cluster {:016x}. To see whether that is your cluster, "
                  "and whether n{} is still a member: vesperctl member list ADDRESS",
                  identity.cluster.value(), id));
  check_room(path, net::api::free_bytes(path), stored.value().snapshots.newest().bytes,
             found.findings);
}

// Root usually needs no permission, so a file of root counts only if the doctor is refused too.
bool owner_cannot_write(const std::filesystem::path& file) {
  struct stat facts {};
  if (::stat(file.c_str(), &facts) != 0 || (facts.st_mode & S_IWUSR) != 0) return false;
  return facts.st_uid != 0 || ::access(file.c_str(), W_OK) != 0;
}

void check_permissions(const std::string& path, std::vector<Finding>& findings) {
  std::vector<std::filesystem::path> written{path};
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(path, ignored)) {
    const std::string name = file.path().filename();
    if (name == "lock" || name.starts_with("segment-")) written.push_back(file);
  }
  const auto found = std::ranges::find_if(written, owner_cannot_write);
  if (found == written.end()) return;
  findings.push_back(
      {found->string() + " is read-only for its owner, so the node cannot write there.",
       how_to_permit(path)});
}

// The doctor may run as root, and only reads.
void check_access(const std::string& path, std::vector<Finding>& findings) {
  struct statvfs disk {};
  if (::statvfs(path.c_str(), &disk) == 0 && (disk.f_flag & ST_RDONLY) != 0) {
    return findings.push_back(
        {"Its file system is read-only. The kernel does that after disk errors.",
         Steps()
             .run("dmesg", "Read the kernel's log.")
             .then("Check the disk, and mount it for writing.")});
  }
  check_permissions(path, findings);
  const auto owner = [](const std::filesystem::path& file) {
    struct stat facts {};
    return ::stat(file.c_str(), &facts) == 0 ? facts.st_uid : 0;
  };
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(path, ignored)) {
    if (owner(path) == 0 || !file.is_regular_file(ignored) || owner(file) == owner(path)) continue;
    return findings.push_back(
        {fmt::format("{} belongs to another user than the directory, so the node cannot use it.",
                     file.path().string()),
         fmt::format("chown -R --reference={0} {0}", shell_word(path))});
  }
}

// The doctor may be looking beneath the mount point, so it cannot tell that a volume is missing.
std::vector<Finding> explain_mount_markers(const std::string& path) {
  std::vector<Finding> findings;
  if (directory_has(path, storage::kCoveredMarker)) {
    findings.push_back(
        {"A node cannot start here: a volume was mounted over this directory while a node ran in "
         "it.",
         Steps("If the node's --data-dir shows this directory, the volume is missing: mount it, "
               "and start the node. Keep this directory if it has writes that the volume lacks.")
             .then("Only if it is the right directory after all:",
                   "rm " + shell_word(path + '/' + storage::kCoveredMarker))});
  }
  if (directory_has(path, storage::kCoveringMarker) && net::identity_in(path).formed()) {
    findings.push_back(
        {"A node cannot start here: this volume was mounted over a directory with writes that it "
         "may lack.",
         Steps("Those writes stay beneath the mount point (mount --bind / /mnt shows them).")
             .then("To go on with the data on this volume:",
                   "rm " + shell_word(path + '/' + storage::kCoveringMarker))});
  } else if (directory_has(path, storage::kCoveringMarker)) {
    findings.push_back(
        {"A node cannot start here: this volume had no data when it was mounted over a node's "
         "directory with writes.",
         Steps("Copy the node's files from beneath the mount point into this directory (mount "
               "--bind / /mnt shows them).")
             .then("Then, or to start without that data:",
                   fmt::format("rm -f {} {}", shell_word(path + '/' + storage::kCoveringMarker),
                               shell_word(path + '/' + storage::kCoveredMarker)))});
  }
  return findings;
}

void note_retired_folders(const std::string& path, std::vector<std::string>& notes) {
  for (const net::RetiredFolder& each : net::retired_folders_in(path)) {
    notes.push_back(
        each.retiring_file.empty()
            ? describe_retired_folder(each.path, each.path, each.bytes)
            : fmt::format("The file {} shows that a node was interrupted while it moved its data, "
                          "{} in all, into {}. The next start completes the move, and this "
                          "directory then counts as empty.",
                          each.retiring_file, rounded_size(each.bytes), each.path));
  }
}

Diagnosis examine_files(const std::string& path, const std::string& wal_directory) {
  Diagnosis found{"The data directory " + path};
  if (std::error_code error; !std::filesystem::exists(path, error) && !error)
    return {found.subject, {without_data("The directory does not exist.", "ID")}};
  if (std::error_code ignored; std::filesystem::is_regular_file(path, ignored)) {
    return {found.subject,
            {{"This is a file, and not a data directory.",
              "Give the doctor the --data-dir of a node. To test a backup, restore it into a new "
              "directory."}}};
  }
  const auto disk = net::PosixDisk::open({.directory = path, .writes = false});
  if (!disk.ok() && disk.error().code == ErrorCode::kMismatch) {
    return {found.subject,
            {{"A node is running in it, so its files cannot be checked.",
              "Give the doctor the node's address instead, or stop the node (systemctl stop "
              "vesperd)."}}};
  }
  if (!disk.ok()) return {found.subject, {unusable(path, disk.error(), {})}};
  std::error_code unreadable;
  const bool lacks_wal = std::filesystem::is_empty(wal_directory, unreadable) || unreadable;
  if (lacks_wal && needs_wal_directory(path)) return {found.subject, {ask_for_wal_directory(path)}};
  const Result<FirstStep> step = dry_start(path, wal_directory, *disk.value());
  if (!step.ok()) return {found.subject, {explain_refusal(path, step.error())}};
  if (step.value() != FirstStep::kOpen) {
    check_access(path, found.findings);
    found.notes.emplace_back(
        step.value() == FirstStep::kConvert
            ? "etcdutl has restored this directory. Start the node with etcd's flags to convert "
              "the data."
            : "A restore was interrupted. The node completes the restore when it starts.");
    return found;
  }
  const auto identity = storage::read_identity(*disk.value());
  if (!identity.ok()) return {found.subject, {unusable(path, identity.error(), "ID")}};
  if (!identity.value()) {
    found.findings = {without_data(
        "It has no data of a node. Only a node that has never run, or one with --auto-replace, can "
        "start here.",
        "ID")};
    return found;
  }
  check_access(path, found.findings);
  found.subject += " of " + name_of(identity.value()->node);
  examine_node(*disk.value(), *identity.value(), path, found);
  return found;
}

}  // namespace

Diagnosis examine_directory(const std::string& path, const std::string& wal_directory) {
  Diagnosis found = examine_files(path, wal_directory);
  const std::vector<Finding> markers = explain_mount_markers(path);
  // The advice for an empty directory would lead away from the data.
  if (!markers.empty() && !net::identity_in(path).formed()) found.findings.clear();
  found.findings.insert(found.findings.begin(), markers.begin(), markers.end());
  note_retired_folders(path, found.notes);
  return found;
}

}  // namespace vesper::ctl
