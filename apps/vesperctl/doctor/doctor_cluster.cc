// The doctor's look at a cluster. It asks each member at least twice, so that it can tell a
// state that lasts from an election or a burst of writes.
#include <fmt/format.h>

#include <set>
#include <thread>

#include "apps/vesperctl/backup/schedule.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/cluster/status.h"
#include "apps/vesperctl/doctor/doctor.h"
#include "core/base/memory_plan.h"
#include "net/loop/thread_pool.h"
#include "net/peers/member_list.h"

namespace vesper::ctl {

namespace {

constexpr std::chrono::milliseconds kLookTimeout{2000};
constexpr std::chrono::milliseconds kBetweenLooks{1000};
constexpr double kSlowSyncMs = 20;
constexpr std::uint64_t kLongWaitMs = 2000;
constexpr std::uint64_t kFewInodes = 16;
constexpr std::uint64_t kEnoughSyncs = 5;
constexpr std::uint64_t kManyLeaders = 4;  // in a minute
constexpr std::int64_t kClockOffsetMs = 2000;
constexpr std::int64_t kDaySeconds = 86'400;
constexpr std::int64_t kRenewalDays = 30;
constexpr const char* kCheckLinks =
    "Check that the nodes can reach each other's ports, and that they have the same ip list, and "
    "the same secret or authority. Their logs say why a connection is refused.";
constexpr const char* kCheckFounders =
    "Check that all these nodes run and can reach each other's ports, that they have the same list "
    "and the same secret or authority, and that none has the data directory of an earlier cluster. "
    "Their logs name the cause.";
constexpr const char* kFewerConnections =
    "Its log names the clients. Let them open fewer, or restart it with a higher --max-connections "
    "and ulimit -n.";
constexpr const char* kRenew =
    "Run vesperctl certs node DIR NAME HOST... --renew, and copy the new .crt to the node. It "
    "needs no restart.";

struct Patient {
  net::MemberLine member;
  NodeStatus before;
  NodeStatus now;
  bool is_foreign = false;  // a node of another cluster answers there, which counts as no answer
  std::optional<LastBackup> backup = {};

  std::string name() const { return name_of(member.id); }
  bool is_voter() const { return member.standing != "learner"; }
};

// `first` is asked where the operator has found it, which may be a tunnel.
void look(std::vector<Patient>& patients, const net::MemberList& list, const NodeStatus& first) {
  net::ThreadPool threads(patients.size());
  const auto look_at = [&list, &first](Patient& node) {
    const std::string at =
        node.member.id.value() == first.id ? first.address : node.member.client_address();
    node.before = std::exchange(node.now, ask_status(at, kLookTimeout));
    node.is_foreign =
        node.now.phase == "running" && !list.cluster.empty() && node.now.cluster != list.cluster;
    if (node.is_foreign) node.now = {.address = node.now.address};
    node.backup = node.now.is_reachable ? ask_last_backup(at) : std::nullopt;
  };
  for (Patient& each : patients) threads.post([look_at, &each] { look_at(each); });
}

bool has_same_leader(const std::vector<Patient>& patients) {
  return std::any_of(patients.begin(), patients.end(), [](const Patient& each) {
    return each.now.role == "leader" && each.before.role == "leader";
  });
}

// The leader's list, or this node's, or another member's. While they form, the ip list.
std::optional<net::MemberList> members_of(const NodeStatus& node) {
  const auto ask = [](const std::string& address) {
    return net::parse_member_list(Api(kLookTimeout).send(address, "GET", "/members", {}).body);
  };
  std::vector<std::string> addresses = node.nodes;
  addresses.insert(addresses.begin(), node.address);
  for (const std::string& address : addresses) {
    const auto own = ask(address);
    if (!own.ok()) continue;
    const auto led = ask(own.value().leader_address);
    return (led.ok() && led.value().cluster == own.value().cluster ? led : own).value();
  }
  if (node.phase != "forming") return std::nullopt;
  net::MemberList founders;
  // A node that is started by name knows only its own client URL yet.
  const auto first = static_cast<std::uint32_t>(node.nodes.size() == 1 ? node.id : 0);
  for (std::uint32_t id = 0; id < node.nodes.size(); ++id)
    founders.members.push_back({NodeId(first + id), node.nodes[id], "voter"});
  return founders;
}

Finding tls_fails(const NodeStatus& node) {
  return {fmt::format("TLS fails: {} {}.", node.address, node.tls_problem),
          fmt::format("Check the doctor's own --cacert, --cert and --key. Or the node needs a new "
                      "certificate. {}",
                      kRenew)};
}

// `leader_at` is empty without a leader, when no change of the members can work. `shown_id` stands
// for the node in a command, so that several nodes can share one remedy.
Finding explain_silence(const Patient& node, const std::string& leader_at,
                        const std::string& shown_id) {
  const NodeStatus& now = node.now;
  const auto id = node.member.id.value();
  const std::string replace =
      leader_at.empty()
          ? ""
          : fmt::format(" If the node's data is lost: vesperctl member replace {} {} NEW_ADDRESS",
                        leader_at, shown_id);
  if (node.is_foreign) {
    return {fmt::format("The node at {} belongs to another cluster.", now.address),
            fmt::format("Clients may have written to it, so first: vesperctl backup {} FILE. Then "
                        "start it with the --data-dir of n{}.{}",
                        now.address, id, replace)};
  }
  if (!now.tls_problem.empty()) return tls_fails(now);
  if (now.is_overloaded) {
    return {fmt::format("n{} has too many connections, and refuses the doctor's.", id),
            kFewerConnections};
  }
  if (!node.member.has_joined() && !leader_at.empty()) {
    return {fmt::format("n{} was added at {}, but has never started.", id, now.address),
            fmt::format(
                "Start it: vesperd {0} --join {1}, or by name with this peer URL. Or remove it: "
                "vesperctl member remove {1} {0}",
                id, leader_at)};
  }
  return {fmt::format("n{} does not answer at {}.", id,
                      now.address.empty() ? node.member.address : now.address),
          "Start each such node on its machine (systemctl start vesperd). If the node runs, check "
          "the network, and whether the process hangs. If the node ends again, run vesperctl "
          "doctor on its data directory." +
              replace};
}

std::string describe_seconds(std::uint64_t seconds) {
  if (seconds < 120) return fmt::format("{} s", seconds);
  if (seconds < 7200) return fmt::format("{} min", seconds / 60);
  return fmt::format("{} h", seconds / 3600);
}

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

class Examination {
 public:
  Examination(std::string address, std::vector<Patient> patients)
      : address_(std::move(address)), patients_(std::move(patients)) {
    for (const Patient& each : patients_) {
      if (each.now.role == "leader" && (!leader_ || each.now.term > leader_->now.term))
        leader_ = &each;
    }
  }

  Diagnosis run() {
    for (const Patient& each : patients_) check_files(each);  // first: a restart would lose data
    check_majority();
    check_commits();
    check_callers();
    for (const Patient& each : patients_) {
      if (!each.now.lost_files.empty()) continue;
      if (!each.now.is_reachable) {
        report_silence(each);
        continue;
      }
      check_membership(each);
      check_service(each);
      check_disk(each);
      check_clock(each);
    }
    check_certificates();
    check_memory();
    check_whole();
    check_backups();
    check_cluster_version();
    const std::string state =
        leader_ ? fmt::format("{} leads in term {}", leader_->name(), leader_->now.term)
        : has_hidden_leader() ? "its leader does not answer"
                              : "no leader";
    return {fmt::format("A cluster of {}: {}", patients_.size(), state), std::move(findings_),
            std::move(notes_)};
  }

 private:
  void add(std::string problem, std::string remedy) {
    findings_.push_back({std::move(problem), std::move(remedy)});
  }
  std::size_t count(auto is_it) const {
    return static_cast<std::size_t>(std::count_if(patients_.begin(), patients_.end(), is_it));
  }
  bool is_forming() const {
    return count([](auto& each) { return each.now.is_reachable && each.now.phase != "forming"; }) ==
           0;
  }
  bool is_cut_off(const Patient& node) const {
    return leader_ && leader_->before.role == "leader" && !node.now.leader && !node.before.leader;
  }
  // Another node hears from it in both looks, though the doctor does not.
  bool has_hidden_leader() const {
    return !leader_ && count([](auto& each) {
                         return each.now.leader && each.now.leader == each.before.leader;
                       }) > 0;
  }
  // Nodes in doubt do not vote, and only a leader repairs them.
  bool is_beyond_repair() const {
    return !leader_ && !has_hidden_leader() &&
           2 * count([](auto& each) { return each.is_voter() && each.now.lost.empty(); }) <=
               count([](auto& each) { return each.is_voter(); });
  }

  void report_silence(const Patient& node) {
    const bool is_one = count([](auto& each) { return !each.now.is_reachable; }) == 1;
    findings_.push_back(explain_silence(node, leader_ ? leader_->member.client_address() : "",
                                        is_one ? std::to_string(node.member.id.value()) : "ID"));
  }

  // A member that was down has missed some backups, so the newest report counts.
  void check_backups() {
    const LastBackup* last = nullptr;
    for (const Patient& each : patients_) {
      if (each.backup && (last == nullptr || each.backup->age_seconds < last->age_seconds))
        last = &*each.backup;
    }
    if (last == nullptr || last->interval_seconds == 0) return;
    const std::string age = describe_seconds(last->age_seconds);
    // No backup can succeed without a leader.
    if (last->age_seconds <= last->interval_seconds || leader_ == nullptr)
      return notes_.push_back("The last scheduled backup is " + age + " old.");
    add(fmt::format("Backups have stopped: the last one is {} old, and the next was due within {}.",
                    age, describe_seconds(last->interval_seconds)),
        fmt::format("Read the backup job's log (journalctl -u vesper-backup, or kubectl logs), fix "
                    "the cause, and run the job again. If you stopped the job on purpose, end the "
                    "schedule with a last backup: vesperctl backup --next-within 0 {} FILE",
                    leader_->now.address));
  }

  void check_files(const Patient& node) {
    if (node.now.lost_files.empty()) return;
    const std::string rebuild =
        leader_ || has_hidden_leader() ? "replace the member with vesperctl member replace."
        : patients_.size() == 1        ? "restore the backup with vesperctl restore."
                                : "replace the member if the other members have a quorum, or else "
                                  "restore the backup with vesperctl restore.";
    std::string next =
        "If the files were renamed or moved, return them while the node still runs, and run the "
        "doctor again: files from another volume can lack acknowledged writes. Unless the doctor "
        "then finds them complete, " +
        rebuild;
    if (node.now.returned_files == "complete")
      next = "Its files have returned and are complete, so then restart the node.";
    if (node.now.returned_files == "outdated")
      next = "The files in its data directory lack its last writes, so do not use them. Instead, " +
             rebuild;
    add(fmt::format("{} has stopped serving: {}. Its memory has all entries up to {}.", node.name(),
                    node.now.lost_files, node.now.applied),
        fmt::format("Before you stop it: vesperctl backup --local {} FILE. {}", node.now.address,
                    next));
  }

  void check_callers() {
    std::set<std::pair<std::uint64_t, std::string>> callers;
    for (const Patient& each : patients_)
      callers.insert(each.now.ignored_callers.begin(), each.now.ignored_callers.end());
    for (const auto& [id, url] : callers) {
      add(fmt::format("A second process calls as n{} from {}. It is ignored, because it does not "
                      "answer at that member's address.",
                      id, url),
          fmt::format("If it is a copy of the machine, stop it. If two machines have each other's "
                      "volume, swap them back. If the member has moved: etcdctl member update {:x} "
                      "--peer-urls {}. If that is "
                      "its address, check that the others can reach it there.",
                      id + 1, url));
    }
  }

  void check_majority() {
    const std::size_t voters = count([](auto& each) { return each.is_voter(); });
    const std::size_t needed = voters / 2 + 1;
    const std::size_t able = count([this](auto& each) {
      return each.is_voter() && each.now.is_reachable && each.now.lost.empty() &&
             each.now.lost_files.empty() && !is_cut_off(each);
    });
    if (is_forming()) {
      add("The cluster has not formed yet: that needs every node of the ip list, or of "
          "--initial-cluster.",
          std::string(able < voters ? "Start the nodes that are named below." : kCheckFounders));
    } else if (has_hidden_leader()) {
      add("The cluster has a leader, but the doctor cannot reach it. It knows little without it.",
          "Run the doctor on the machine of a member, before you act on what is said below.");
    } else if (is_beyond_repair()) {
      add("Too many disks have lost a part of the log, so there can be no leader. Reads and writes "
          "fail, and waiting does not help.",
          "Stop all nodes. Then restore a backup with vesperctl restore, or keep what is intact: "
          "vesperctl recover-with-data-loss DIR... --accept-damaged --into NEWDIR --nodes " +
              std::to_string(voters));
    } else if (!leader_ && count([](auto& each) { return !each.now.lost_files.empty(); }) > 0) {
      const std::size_t complete = count(
          [](auto& each) { return each.is_voter() && each.now.returned_files == "complete"; });
      add("Without these nodes there is no leader. Reads and writes fail.",
          complete > 0 && able + complete >= needed
              ? "Restart the nodes whose files are complete."
              : "Unless a quorum gets complete files back, back up each member with vesperctl "
                "backup --local, stop all nodes, and restore the backup with the highest entry: "
                "vesperctl restore");
    } else if (!leader_ && able < needed) {
      add(fmt::format("There is no majority: it takes {} of the {} voters, and {} can vote. Reads "
                      "and writes fail.",
                      needed, voters, able),
          "Bring back the nodes that are named below; nothing is lost then. Only if their data is "
          "gone for good, see vesperctl recover-with-data-loss --help.");
    } else if (!leader_) {
      add("A majority answers the doctor, but it has no leader. Reads and writes fail.",
          kCheckLinks);
    } else if (able <= needed) {
      add(fmt::format("One more failure would stop the cluster: it takes {} of the {} voters, and "
                      "{} can vote.",
                      needed, voters, able),
          able < voters
              ? "Mend the nodes that are named below, before any other work on the cluster."
              : fmt::format(
                    "Add nodes until there are three voters: vesperctl member add {} NEW_ADDRESS",
                    address_));
    }
  }

  void check_commits() {
    if (leader_ == nullptr || leader_->now.commit_wait_ms < kLongWaitMs) return;
    const NodeStatus& now = leader_->now;
    std::string unreached;
    for (const Patient& each : patients_) {
      if (each.now.is_reachable && !each.now.is_disk_full &&
          each.now.disk_wait_ms < kLongWaitMs / 2 && each.now.last < leader_->before.last)
        unreached += (unreached.empty() ? "" : ", ") + each.name();
    }
    add(fmt::format("{}: {} entries wait at the leader {}, the oldest for {} s.",
                    now.commit == leader_->before.commit ? "Nothing commits" : "Commits are late",
                    now.last - now.commit, leader_->name(), now.commit_wait_ms / 1000),
        unreached.empty() ? "Check the disks of the voters, and the nodes that are named below."
                          : fmt::format("The entries do not reach {}. Check the links from {}: "
                                        "their bandwidth, packet loss and MTU, and any proxy.",
                                        unreached, leader_->name()));
  }

  void check_service(const Patient& node) {
    const NodeStatus& now = node.now;
    if (now.disk_wait_ms >= kLongWaitMs && !now.is_disk_full) {
      add(fmt::format("The disk of {} has completed no write for {} s.", node.name(),
                      now.disk_wait_ms / 1000),
          std::string("Check its volume and the kernel's log.") +
              (leader_ && leader_->now.commit_wait_ms < kLongWaitMs
                   ? " If the disk has failed, replace the member."
                   : ""));
    } else if (!now.ailment.empty()) {
      add(fmt::format("{} sends its clients away: {}.", node.name(), now.ailment),
          "Check its link to the leader (bandwidth, packet loss, MTU), its disk and its CPU.");
    }
    if (now.refused_connections > 0) {
      add(fmt::format("{} is at its limit of connections: it has refused {} in the last minute.",
                      node.name(), now.refused_connections),
          kFewerConnections);
    }
  }

  void check_membership(const Patient& node) {
    const NodeStatus& now = node.now;
    if (!now.lost.empty()) {
      add(fmt::format(
              "{} is in doubt, and does not vote: its disk has lost a part of the log ({}).",
              node.name(), now.lost),
          is_beyond_repair() ? "See above. Check its disk before you use it again."
                             : "Keep it running: it is repaired as soon as it hears from a leader. "
                               "Check its disk, because it may lose more.");
    }
    if (is_cut_off(node)) {
      add(fmt::format("{} runs, but does not hear from the leader.", node.name()), kCheckLinks);
    } else if (leader_ && node.before.is_reachable && now.applied < leader_->before.commit) {
      add(fmt::format("{} lags: it lacks {} entries, some of them for more than a second.",
                      node.name(),
                      leader_->now.commit - std::min(now.applied, leader_->now.commit)),
          now.applied > node.before.applied ? "It makes progress, so wait. If the lag stays, its "
                                              "disk or its network is too slow for the load."
                                            : "Check its disk and its network. After a long "
                                              "absence, wait: it may be receiving a snapshot.");
    } else if (leader_ && !node.is_voter()) {
      add(fmt::format(
              "{} has caught up, but is still a learner: it does not count for the majority.",
              node.name()),
          fmt::format("Unless you want that: vesperctl member promote {} {}", address_,
                      node.member.id.value()));
    }
    if (now.differences > 0) {
      add(fmt::format("{} has met a node whose state differs from its own.", node.name()),
          "Its log names that node after STATE DIFFERS. A node that a majority contradicts has "
          "stopped: replace it. Then restart this one to end the report.");
    }
  }

  static bool has_small_disk(const NodeStatus& now) {
    return now.disk && now.disk->keys > now.disk->capacity / 3;
  }

  static std::string disk_accounts(const NodeStatus& now) {
    if (!now.disk) return {};
    const auto& [capacity, log, snapshots, keys] = *now.disk;
    return fmt::format(" Of {} MiB, the log takes {} and snapshots {}; the next needs at least {}.",
                       capacity >> 20, log >> 20, snapshots >> 20, keys >> 20);
  }

  void check_disk(const Patient& node) {
    const NodeStatus& now = node.now;
    if (now.free_inodes && *now.free_inodes < kFewInodes) {
      add(fmt::format("The disk of {} has {} free inodes. Without them it takes no more writes.",
                      node.name(), *now.free_inodes),
          "Delete other files on that volume: each takes one. The node needs no restart.");
    } else if (now.is_disk_full) {
      add(fmt::format("The disk of {} is full, so it takes no more writes.{}", node.name(),
                      disk_accounts(now)),
          kWaysToMakeRoom);
    } else if (has_small_disk(now)) {
      add(fmt::format("The disk of {} is small for its keys, so it makes many snapshots.{}",
                      node.name(), disk_accounts(now)),
          fmt::format("Delete keys, or give it {} MiB.", (4 * now.disk->keys >> 20) + 1));
    } else if (now.machine) {
      // A second snapshot is the next one, or is about to be removed.
      const std::uint64_t second =
          now.disk ? std::max(now.disk->snapshots, now.snapshot_bytes) - now.snapshot_bytes : 0;
      check_room(node.name(), now.machine->disk_free + second, now.snapshot_bytes, findings_);
    }
    if (!now.machine || now.machine->syncs < kEnoughSyncs ||
        now.machine->sync_median_ms < kSlowSyncMs)
      return;
    add(fmt::format("The disk of {} is slow: in the last minute, half of its syncs took more than "
                    "{:.0f} ms.",
                    node.name(), now.machine->sync_median_ms),
        "Stop other programs that write to that disk, or stop the node and move its data directory "
        "to an SSD.");
  }

  void check_clock(const Patient& node) {
    if (!node.now.machine || std::abs(node.now.machine->clock_offset_ms) < kClockOffsetMs) return;
    const std::int64_t offset = node.now.machine->clock_offset_ms;
    add(fmt::format("The clock of {} is {} s {} this machine's. Your data is safe, but tokens and "
                    "certificates expire at the wrong time.",
                    node.name(), (std::abs(offset) + 500) / 1000,
                    offset > 0 ? "ahead of" : "behind"),
        "Set the clock that is wrong, and keep it right: timedatectl set-ntp true");
  }

  void check_certificates() {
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
            kRenew);
      }
    }
    if (of_authority > kRenewalDays) return;
    add(fmt::format("The certificate of the authority {}. Then all connections fail.",
                    when(of_authority)),
        "Make a new authority, and append its ca.crt to the old one everywhere. Then replace the "
        "certificates of all nodes and clients.");
  }

  void check_memory() {
    const auto permille = [](const Patient& node) {
      return node.now.memory.limit == 0
                 ? 0
                 : 1 + 1000 * node.now.memory.resident / node.now.memory.limit;
    };
    const std::uint64_t keys =
        leader_ && leader_->now.machine ? leader_->now.machine->store_size : 0;
    const std::size_t before = findings_.size();
    for (const Patient& each : patients_) {
      if (keys / 10 * 9 > MemoryPlan(each.now.memory.limit).keys()) {
        add(describe_memory(each) + " Its limit is too low for the keys of the cluster.",
            fmt::format("Delete keys, or give it at least {} MiB (--memory-limit).",
                        (MemoryPlan::limit_for(keys) >> 20) + 1));
      } else if (each.now.memory.usable < each.now.memory.limit / 4 * 3) {
        add(describe_memory(each) + " Fragmentation or leases take much of the room for keys.",
            "Restart it after its next snapshot, revoke leases, or give it more memory.");
      } else if (permille(each) > 950) {
        add(describe_memory(each) + " That is nearly all.", "Give it more memory, and restart it.");
      }
    }
    const auto fullest = std::ranges::max_element(patients_, {}, permille);
    if (leader_ && findings_.size() == before && fullest != patients_.end() &&
        permille(*fullest) > 0)
      notes_.push_back(describe_memory(*fullest));
  }

  std::string how_to_raise(std::uint64_t store_limit) const {
    std::string names;
    for (const Patient& each : patients_) {
      if (each.is_voter() && has_small_disk(each.now))
        return "give " + each.name() + " a larger disk: the smallest voter sets the limit.";
      if (each.is_voter() && MemoryPlan(each.now.memory.usable).keys() == store_limit)
        names += (names.empty() ? "" : ", ") + each.name();
    }
    if (names.empty())
      return "restart the nodes one by one with a higher --max-store-size or quota.";
    return "give " + names + " more memory (--memory-limit): the smallest voter sets the limit.";
  }

  void check_whole() {
    if (leader_ == nullptr || !leader_->now.machine) return;
    const NodeStatus::Machine& machine = *leader_->now.machine;
    if (machine.store_size > machine.store_limit / 10 * 9) {
      add(fmt::format("The store is nearly full: {} of {} KiB. At the limit, writes that need more "
                      "room fail.",
                      machine.store_size >> 10, machine.store_limit >> 10),
          "Delete keys, or " + how_to_raise(machine.store_limit));
    }
    if (machine.leaders >= kManyLeaders) {
      add(fmt::format("There were {} leaders in the last minute. Each election delays requests.",
                      machine.leaders),
          "Unless you caused that, a machine or the network is overloaded. If it cannot be faster, "
          "raise --election-timeout-min and --election-timeout-max on all nodes.");
    }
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

  void check_cluster_version() {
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
    if (leader_ == nullptr || leader_->now.cluster_version >= highest) return;
    if (leader_->now.cluster_version < format) {
      return add(fmt::format("The raise to cluster version {} was interrupted.", format),
                 "Run it again: vesperctl raise-version " + address_);
    }
    notes_.push_back(fmt::format(
        "The cluster version is {}, so nodes can still go back to the earlier release. When all "
        "run the new one, raise it to {} for good: vesperctl raise-version {}",
        format, highest, address_));
  }

  const std::string address_;
  const std::vector<Patient> patients_;
  const Patient* leader_ = nullptr;
  std::vector<Finding> findings_;
  std::vector<std::string> notes_;
};

}  // namespace

Result<Diagnosis> examine_cluster(const std::string& address) {
  const NodeStatus first = ask_status(address, kLookTimeout);
  if (!first.tls_problem.empty()) {
    return Diagnosis{"The node at " + address, {tls_fails(first)}};
  }
  if (first.is_overloaded) {
    return Diagnosis{
        "The node at " + address,
        {{"It has too many connections, and refuses the doctor's.", kFewerConnections}}};
  }
  const auto list = first.is_reachable ? members_of(first) : std::nullopt;
  if (!list) {
    return Error{ErrorCode::kUnavailable,
                 "no node tells the members at " + address +
                     ". Ask another one, or run vesperctl doctor on this node's data directory"};
  }
  std::vector<Patient> patients;
  for (const net::MemberLine& each : list->members) patients.push_back({each});
  look(patients, *list, first);
  // An election is no problem: it is over at the next look.
  for (int looks = 1; looks < 2 || (looks < 4 && !has_same_leader(patients)); ++looks) {
    std::this_thread::sleep_for(kBetweenLooks);
    look(patients, *list, first);
  }
  return Examination(address, std::move(patients)).run();
}

}  // namespace vesper::ctl
