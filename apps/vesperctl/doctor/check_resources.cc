// Findings about disks, memory and the size of the store.
#include <fmt/format.h>

#include "apps/vesperctl/doctor/examination.h"
#include "core/base/memory_plan.h"

namespace vesper::ctl {

namespace {

constexpr double kSlowSyncMs = 20;
constexpr std::uint64_t kFewInodes = 16;
// The smallest volume that apps/manual/operate/size.md advises.
constexpr std::uint64_t kLeastVolumeMib = 128;
constexpr std::uint64_t kEnoughSyncs = 5;

std::string describe_memory(const Patient& node) {
  const NodeStatus::Memory& memory = node.now.memory;
  std::string accounts;
  for (const auto& [name, bytes] : memory.accounts)
    accounts += fmt::format("{} {} {}", accounts.empty() ? ":" : ",", name, bytes >> 20);
  if (std::ranges::all_of(memory.accounts, [](auto& each) { return each.second >> 20 == 0; }))
    accounts.clear();
  return fmt::format("{} uses {} of its {} MiB of memory{}.", node.name(), memory.resident >> 20,
                     memory.limit >> 20, accounts);
}

bool has_small_disk(const NodeStatus& now) {
  return now.disk && now.disk->keys > now.disk->capacity / 3;
}

std::string disk_accounts(const NodeStatus& now) {
  if (!now.disk) return {};
  const auto& [capacity, log, snapshots, keys] = *now.disk;
  return fmt::format(" Of {} MiB, the log takes {} and snapshots {}; the next needs at least {}.",
                     capacity >> 20, log >> 20, snapshots >> 20, keys >> 20);
}

}  // namespace

void Examination::check_disk(const Patient& node) {
  const NodeStatus& now = node.now;
  if (now.free_inodes && *now.free_inodes < kFewInodes) {
    add(fmt::format("The disk of {} has {} free inodes. Without them it takes no more writes.",
                    node.name(), *now.free_inodes),
        "Delete other files on that volume: each takes one. The node needs no restart.");
  } else if (now.is_disk_full) {
    add(fmt::format("The disk of {} is full, so it takes no more writes.{}", node.name(),
                    disk_accounts(now)),
        how_to_make_room());
  } else if (has_small_disk(now)) {
    add(fmt::format("The disk of {} is small for its keys, so it makes many snapshots.{}",
                    node.name(), disk_accounts(now)),
        fmt::format("Delete keys, or give it {} MiB.",
                    std::max(kLeastVolumeMib, (4 * now.disk->keys >> 20) + 1)));
  } else if (now.machine) {
    // A second snapshot on the disk counts as free space. Either it is the next snapshot, for which
    // check_room() demands space, or it is an old snapshot that is about to be removed.
    const std::uint64_t second =
        now.disk ? std::max(now.disk->snapshots, now.snapshot_bytes) - now.snapshot_bytes : 0;
    check_room(node.name(), now.machine->disk_free + second, now.snapshot_bytes, findings_);
  }
  if (!now.machine || now.machine->syncs < kEnoughSyncs ||
      now.machine->sync_median_ms < kSlowSyncMs)
    return;
  // The node estimates the median within a bucket of its histogram, so only that bucket is certain.
  double least_ms = 1;
  while (2 * least_ms < now.machine->sync_median_ms) least_ms *= 2;
  add(fmt::format("The disk of {} is slow: in the last minute, half of its syncs took more than "
                  "{:.0f} ms.",
                  node.name(), least_ms),
      "Stop other programs that write to that disk, or stop the node and move its data directory "
      "to an SSD.");
}

// A member that is still in doubt has a finding of its own.
void Examination::note_corruptions() {
  for (const Patient& each : patients_) {
    const auto& [times, age, where] = each.now.corruptions;
    if (times == 0 || !each.now.lost.empty()) continue;
    notes_.push_back(fmt::format(
        "The disk of {} has corrupted or lost a part of the WAL {}, most recently {} ago ({}). The "
        "leader has repaired the WAL, but such a disk may fail again: check or replace it. To end "
        "this note, stop the node, and delete the file `corruptions` in its data directory.",
        each.name(), times == 1 ? "once" : fmt::format("{} times", times),
        age < std::chrono::hours(2) ? fmt::format("{} min", age.count() / 60)
                                    : fmt::format("{} h", age.count() / 3600),
        where));
  }
}

void Examination::note_retired_folders() {
  for (const Patient& each : patients_) {
    for (const auto& [name, bytes] : each.now.retired_folders) {
      notes_.push_back(describe_retired_folder(
          fmt::format("{} in the data directory of {}", name, each.name()), "DIR/" + name, bytes));
    }
  }
}

void Examination::check_memory() {
  const auto permille = [](const Patient& node) {
    return node.now.memory.limit == 0 ? 0
                                      : 1 + 1000 * node.now.memory.resident / node.now.memory.limit;
  };
  const std::uint64_t keys = leader_ && leader_->now.machine ? leader_->now.machine->store_size : 0;
  // Advise room for 25 % more than the current keys, so that the store is not full at once.
  const std::uint64_t advised_mib = (MemoryPlan::limit_for(keys + keys / 4) >> 20) + 1;
  const std::size_t before = findings_.size();
  for (const Patient& each : patients_) {
    if (keys / 10 * 9 > MemoryPlan(each.now.memory.limit).keys()) {
      add(describe_memory(each) + " Its limit is too low for the keys of the cluster.",
          fmt::format("Delete keys, or give it at least {} MiB (--memory-limit).", advised_mib));
    } else if (each.now.memory.usable < each.now.memory.limit / 4 * 3) {
      add(describe_memory(each) + " Fragmentation or leases take much of the room for keys.",
          "Restart it after its next snapshot, revoke leases, or give it more memory.");
    } else if (permille(each) > 950) {
      add(describe_memory(each) + " That is nearly all.",
          "Give it more memory (--memory-limit), and restart it.");
    }
  }
  const auto fullest = std::ranges::max_element(patients_, {}, permille);
  if (leader_ && findings_.size() == before && fullest != patients_.end() && permille(*fullest) > 0)
    notes_.push_back(describe_memory(*fullest));
}

std::string Examination::how_to_raise(std::uint64_t store_limit) const {
  std::string names;
  for (const Patient& each : patients_) {
    if (each.is_voter() && has_small_disk(each.now))
      return "give " + each.name() + " a larger disk: the smallest voter sets the limit.";
    if (each.is_voter() && MemoryPlan(each.now.memory.usable).keys() == store_limit)
      names += (names.empty() ? "" : ", ") + each.name();
  }
  if (names.empty()) return "restart the nodes one by one with a higher --max-store-size or quota.";
  return "give " + names + " more memory (--memory-limit): the smallest voter sets the limit.";
}

void Examination::check_store() {
  if (leader_ == nullptr || !leader_->now.machine) return;
  const NodeStatus::Machine& machine = *leader_->now.machine;
  const bool is_full = leader_->now.is_store_full;
  if (!is_full && machine.store_size <= machine.store_limit / 10 * 9) return;
  add(fmt::format("The store is nearly full: {} of {} KiB. {}", machine.store_size >> 10,
                  machine.store_limit >> 10,
                  is_full ? "The alarm NOSPACE is active, and writes that do not fit are refused."
                          : "At the limit, writes that need more room fail."),
      "Delete keys, or " + how_to_raise(machine.store_limit));
}

}  // namespace vesper::ctl
