// Findings about clocks, certificates, backups and upgrades.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>

#include "apps/vesperctl/doctor/examination.h"
#include "core/base/text.h"
#include "core/node/api/advice.h"

namespace vesper::ctl {

namespace {

constexpr std::int64_t kClockOffsetMs = 2000;
constexpr std::int64_t kDaySeconds = 86'400;
constexpr std::int64_t kRenewalDays = 30;
constexpr const char* kRenew = "vesperctl certs node DIR NAME HOST... --renew";
constexpr const char* kCopyRenewed = "Copy the new .crt to the node, which needs no restart.";

std::string describe_seconds(std::uint64_t seconds) {
  if (seconds < 120) return fmt::format("{} s", seconds);
  if (seconds < 7200) return fmt::format("{} min", seconds / 60);
  return fmt::format("{} h", seconds / 3600);
}

}  // namespace

Finding tls_fails(const NodeStatus& node) {
  return {fmt::format("TLS fails: {} {}.", node.address, node.tls_problem),
          Steps("Check the doctor's own --cacert, --cert and --key; vesperctl certs client makes a "
                "certificate.")
              .then("If those are right, the node needs a new certificate:", kRenew)
              .then(fmt::format("{} If the node's certificate is from another authority, also copy "
                                "the new .key and ca.crt.",
                                kCopyRenewed))};
}

void Examination::check_clock(const Patient& node) {
  if (!node.now.machine || std::abs(node.now.machine->clock_offset_ms) < kClockOffsetMs) return;
  const std::int64_t offset = node.now.machine->clock_offset_ms;
  add(fmt::format("The clock of {} is {} s {} this machine's. Your data is safe, but tokens and "
                  "certificates expire at the wrong time.",
                  node.name(), (std::abs(offset) + 500) / 1000, offset > 0 ? "ahead of" : "behind"),
      Steps().run("timedatectl set-ntp true",
                  "Set the clock that is wrong in this way, so that it stays right."));
}

void Examination::check_certificates() {
  const auto days_until = [](std::int64_t end) {
    return (end - std::time(nullptr) + kDaySeconds - 1) / kDaySeconds;
  };
  const auto when = [](std::int64_t days) {
    return days <= 0 ? "has expired" : fmt::format("expires within {} days", days);
  };
  std::int64_t of_authority = kRenewalDays + 1;
  for (const Patient& node : patients_) {
    if (!node.now.machine || node.now.machine->certificate_ends == 0) continue;
    of_authority = std::min(of_authority, days_until(node.now.machine->authority_ends));
    if (const std::int64_t days = days_until(node.now.machine->certificate_ends);
        days <= kRenewalDays) {
      add(fmt::format("The certificate of {} {}. Then nobody can connect to it.", node.name(),
                      when(days)),
          Steps().run(kRenew).then(kCopyRenewed));
    }
  }
  if (of_authority > kRenewalDays) return;
  add(fmt::format("The certificate of the authority {}. Then all connections fail.",
                  when(of_authority)),
      Steps()
          .run("vesperctl certs authority NEWDIR",
               "This makes a new authority. Append its ca.crt to the old one everywhere.")
          .run("vesperctl certs node NEWDIR NAME HOST...",
               "Replace the certificate and key of each node with these.")
          .run("vesperctl certs client NEWDIR NAME", "Replace those of each client too.")
          .then("Remove the old authority from each ca.crt."));
}

// A member that was down has missed the announcements of some backups. So this check uses the
// newest backup that any member knows of.
void Examination::check_backups() {
  const LastBackup* last = nullptr;
  for (const Patient& each : patients_) {
    const std::optional<LastBackup>& backup = each.now.last_backup;
    if (backup && (last == nullptr || backup->age_seconds < last->age_seconds)) last = &*backup;
  }
  if (last == nullptr || last->interval_seconds == 0) return;
  const std::string age = describe_seconds(last->age_seconds);
  // No backup can succeed without a leader, so a late backup is then only a note, not a finding.
  if (last->age_seconds <= last->interval_seconds || leader_ == nullptr)
    return notes_.push_back("The last scheduled backup is " + age + " old.");
  add(fmt::format("Backups have stopped: the last one is {} old, and the next was due within {}.",
                  age, describe_seconds(last->interval_seconds)),
      Steps()
          .run("journalctl -u vesper-backup",
               "Read the backup job's log (in Kubernetes, with kubectl logs), fix the cause, and "
               "run the job again.")
          .then("If you stopped the job on purpose, end the schedule with a last backup:",
                fmt::format("vesperctl backup --next-within 0 {} FILE", leader_->now.address)));
}

std::string Examination::releases() const {
  std::map<std::string, std::vector<std::string>> nodes;
  for (const Patient& each : patients_) {
    if (each.now.is_reachable) nodes[each.now.version].push_back(each.name());
  }
  std::vector<std::string> parts;
  for (const auto& [release, names] : nodes)
    parts.push_back(fmt::format("{} on {}", escape_unprintable(release), fmt::join(names, ", ")));
  return fmt::format("Release {}", fmt::join(parts, "; "));
}

void Examination::check_releases() {
  if (leader_ == nullptr || !leader_->now.machine) return;
  std::set<std::string> versions;
  for (const Patient& each : patients_) {
    if (each.now.is_reachable) versions.insert(each.now.version);
  }
  if (versions.size() > 1) {
    add(fmt::format("The nodes run different versions, such as {} and {}.", *versions.begin(),
                    *versions.rbegin()),
        "Finish the upgrade, one node after the other.");
  }
}

// True: some members still run an older cluster version, which the upgraded ones do not hear. The
// other checks would take that for a fault of the network.
bool Examination::report_migration() {
  std::vector<std::string> waiting;
  std::vector<std::string> older;
  for (const Patient& each : patients_) {
    if (!each.now.is_reachable || each.now.phase != "running") continue;
    if (each.now.is_migrating()) waiting.push_back(each.name());
    if (each.now.format < kOldestLiveVersion.value()) older.push_back(each.name());
  }
  if (waiting.empty()) return false;
  std::string remedy = "Start the members that are down, and free space on each full disk.";
  if (!older.empty()) {
    remedy = fmt::format(
        "Upgrade {} too, one at a time. Do not remove a member, and do not run "
        "vesperctl raise-version.",
        fmt::join(older, ", "));
  }
  add(fmt::format("The cluster {}. Until then, {} cannot serve.", node::kWaitsForMigration,
                  fmt::join(waiting, ", ")),
      remedy);
  return !older.empty();
}

void Examination::check_cluster_version() {
  std::uint64_t format = 0;
  std::uint64_t highest = 0;
  for (const Patient& each : patients_) {
    if (!each.now.is_reachable || each.now.phase != "running") continue;
    format = std::max(format, each.now.format);
    highest = std::max(highest, each.now.highest_version);
  }
  for (const Patient& each : patients_) {
    if (!each.now.is_reachable || each.now.highest_version >= format) continue;
    add(fmt::format("{} runs release {}, which cannot take part in a cluster of version {}.",
                    each.name(), each.now.version, format),
        "Install the release of the other nodes there, and restart it.");
  }
  if (leader_ == nullptr || leader_->now.is_migrating() || leader_->now.cluster_version >= highest)
    return;
  if (leader_->now.cluster_version < format) {
    const auto is_ready = [&](auto& each) {
      return each.now.is_reachable && each.now.highest_version >= highest;
    };
    return add(fmt::format("The raise to cluster version {} was interrupted.", format),
               can_commit() && count(is_ready) == patients_.size()
                   ? Steps().run("vesperctl raise-version " + address_)
                   : Steps("A raise needs all members up and upgraded. Mend the nodes that are "
                           "named above, and run the doctor again."));
  }
  notes_.push_back(fmt::format(
      "The cluster version is {}, so nodes can still go back to the earlier release{}. When all "
      "run the new one, raise it to {} for good: vesperctl raise-version {}",
      format,
      format < kVersion6.value()
          ? ", but a majority that starts on old copies of its data directories goes unnoticed"
          : "",
      highest, address_));
}

}  // namespace vesper::ctl
