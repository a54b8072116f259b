// The doctor's look at a data directory, with the code that a node uses at its start.
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <filesystem>

#include "apps/shell_word.h"
#include "apps/vesperctl/doctor/doctor.h"
#include "apps/vesperctl/doctor/dry_start.h"
#include "core/node/log/divergence_note.h"
#include "core/node/log/stored_state.h"
#include "net/api/status.h"
#include "net/disk/last_writes.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl {

namespace {

std::string how_to_replace(const std::string& id) {
  return fmt::format(
      "Keep this directory, and replace the node: vesperctl member replace ADDRESS {} NEW_ADDRESS, "
      "with an empty data directory for the new node. If no majority of the others is left, see "
      "vesperctl restore --help and vesperctl recover-with-data-loss --help.",
      id);
}

Finding unusable(const std::string& path, const Error& error, const std::string& id) {
  const std::string problem = "A node cannot start here: " + error.message + '.';
  if (error.code == ErrorCode::kIo) {
    return {problem,
            "Check the path, and that the user of vesperd owns the directory and its files. Run "
            "the doctor as that user."};
  }
  if (error.message.ends_with("no other node has a copy")) {
    return {
        problem,
        fmt::format("Restore a backup with vesperctl restore. Or keep what is intact: vesperctl "
                    "recover-with-data-loss {} --accept-damaged --into NEWDIR --nodes 1",
                    app::shell_word(path))};
  }
  if (error.message.find("format version") != std::string::npos)
    return {problem,
            "Use the version of vesper that wrote it. To upgrade, see Upgrade in the operator's "
            "manual."};
  return {problem, how_to_replace(id)};
}

// vesperd's refusals have one sentence about the problem, and then say what to do.
Finding explain_refusal(const std::string& path, const Error& error) {
  const std::string& text = error.message;
  const std::size_t end = text.find(". ", text.starts_with(path) ? path.size() : 0);
  if (end == std::string::npos) return unusable(path, error, "ID");
  return {"A node cannot start here: " + text.substr(0, end + 1), text.substr(end + 2)};
}

Finding without_data(const char* problem, const std::string& id) {
  return {problem,
          fmt::format("Check the path, and that its disk is mounted. If the node has never been "
                      "part of a cluster, start the node. If the node's data is lost and the other "
                      "members have a quorum, replace the node, with an empty data directory: "
                      "vesperctl member replace ADDRESS {} NEW_ADDRESS",
                      id)};
}

void examine_node(storage::Disk& disk, const storage::Identity& identity, const std::string& path,
                  Diagnosis& found) {
  const std::string id = std::to_string(identity.node.value());
  if (!identity.formed()) {
    return found.findings.push_back(
        without_data("The directory has no log and belongs to no cluster. A member that has lost "
                     "its data cannot start here.",
                     id));
  }
  if (const Status noted = node::refuse_divergence_note(disk); !noted.ok())
    return found.findings.push_back(unusable(path, noted.error(), id));
  if (const Status noted = net::check_last_writes_note(path); !noted.ok())
    return found.findings.push_back(unusable(path, noted.error(), id));
  const auto stored = node::read_stored_state(disk, identity, {.wal = storage::kBoundedCache},
                                              node::IfDamaged::kGoOnWithOthers);
  if (!stored.ok()) return found.findings.push_back(unusable(path, stored.error(), id));
  const storage::RecoveredLog& log = stored.value().log;
  if (log.doubt) {
    found.findings.push_back(
        {"The disk has lost a part of the log: " + storage::describe(*log.doubt) + '.',
         "Start the node: the leader repairs it, and it does not vote until then. Check the disk, "
         "because it may lose more."});
  }
  found.subject += fmt::format(", up to entry {}", log.last_index().value());
  check_room(path, net::api::free_bytes(path), stored.value().snapshots.newest().bytes,
             found.findings);
}

// The doctor may run as root, and only reads.
void check_access(const std::string& path, std::vector<Finding>& findings) {
  struct statvfs disk {};
  if (::statvfs(path.c_str(), &disk) == 0 && (disk.f_flag & ST_RDONLY) != 0) {
    findings.push_back(
        {"Its file system is read-only. The kernel does that after disk errors.",
         "Read the kernel's log (dmesg), check the disk, and mount it for writing."});
  }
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
         fmt::format("chown -R --reference={0} {0}", app::shell_word(path))});
  }
}

}  // namespace

Diagnosis examine_directory(const std::string& path) {
  Diagnosis found{"The data directory " + path};
  if (std::error_code error; !std::filesystem::exists(path, error) && !error)
    return {found.subject, {without_data("The directory does not exist.", "ID")}};
  const auto disk = net::PosixDisk::open({.directory = path, .writes = false});
  if (!disk.ok() && disk.error().code == ErrorCode::kMismatch) {
    return {found.subject,
            {{"A node is running in it, so its files cannot be checked.",
              "Give the doctor the node's address instead, or stop the node (systemctl stop "
              "vesperd)."}}};
  }
  if (!disk.ok()) return {found.subject, {unusable(path, disk.error(), {})}};
  const Result<FirstStep> step = dry_start(path, *disk.value());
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
    return {found.subject,
            {without_data(
                "It has no data of a node. Only a node that has never run can start here.", "ID")}};
  }
  check_access(path, found.findings);
  found.subject += " of " + name_of(identity.value()->node);
  examine_node(*disk.value(), *identity.value(), path, found);
  return found;
}

}  // namespace vesper::ctl
