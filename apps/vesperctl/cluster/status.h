// Prints the state of every node of a cluster as a table: asks one node for the members, then each
// of them.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/version.h"
#include "core/store/term_history.h"

namespace vesper::ctl {

class Api;

struct LastBackup {
  std::uint64_t age_seconds = 0;
  std::uint64_t interval_seconds = 0;  // 0: there is no schedule
};

struct NodeStatus {
  std::string address;
  bool is_reachable = false;
  std::string tls_problem;     // why it is not
  bool is_overloaded = false;  // the same
  bool is_searching = false;   // unreachable, because it is empty and looks for its cluster
  bool is_protected = false;   // it refuses clients on other machines, perhaps this one
  std::string refusal;         // the error that the node has sent instead of its status
  std::uint64_t id = 0;
  std::uint64_t pid = 0;
  std::string phase;
  bool awaits_init = false;
  std::string role;
  std::uint64_t term = 0;
  std::optional<std::uint64_t> leader;
  std::uint64_t commit = 0;
  std::uint64_t applied = 0;
  std::uint64_t last = 0;
  bool is_disk_full = false;
  std::string lost;            // what its disk has lost and where, until that is repaired
  std::string lost_files;      // what has vanished from its data directory while it ran
  std::string returned_files;  // "complete", "outdated", or empty
  std::string ailment;         // why this follower refuses requests
  std::uint64_t commit_wait_ms = 0;
  std::uint64_t disk_wait_ms = 0;
  std::optional<std::uint64_t> free_inodes;
  std::uint64_t refused_connections = 0;  // in the last minute
  std::string cluster;                    // the cluster's id, in hexadecimal digits
  std::uint64_t snapshot_bytes = 0;
  std::uint64_t keys = 0;
  kv::Revision revision = 0;
  std::vector<kv::Fork> forks;  // whose members have a CORRUPT alarm
  bool has_fork_without_quorum = false;
  std::vector<std::string> manual_alarms;  // CORRUPT or NOSPACE
  bool is_store_full = false;
  bool is_learner = false;
  std::vector<std::string> nodes;  // addresses of the members, as it knows them
  std::vector<std::pair<std::uint64_t, std::string>> ignored_callers;  // their ids and addresses
  std::string own_line;                                  // its address in its own ip list
  std::map<std::uint64_t, std::string> differing_dials;  // other addresses that peers dial, by peer
  std::vector<std::uint64_t> foreign_callers;  // ids of the nodes of another cluster that call it
  std::map<std::uint64_t, std::string> waiting_replacements;  // the reasons, by lost member
  std::uint64_t completed_replacements = 0;
  // How long ago its data directory began as an automatic replacement, if it did.
  std::optional<std::chrono::seconds> substitute_age;
  std::map<std::string, std::uint64_t> retired_folders;  // their bytes, by name
  std::string version;
  // Cluster versions: the one that is applied, that of its data directory, and the highest that its
  // program reads.
  std::uint64_t cluster_version = 0;
  std::uint64_t format = 0;
  std::uint64_t highest_version = 0;
  std::uint64_t differences = 0;
  bool is_current = true;  // it has all that it had applied before its restart
  std::chrono::milliseconds election_timeout_max{0};

  bool is_migrating() const {
    return phase == "running" && !is_current && cluster_version < kOldestLiveVersion.value() &&
           format >= kOldestLiveVersion.value();
  }

  struct Machine {
    std::int64_t clock_offset_ms = 0;  // at least so far ahead of this machine's clock
    std::uint64_t disk_free = 0;
    std::uint64_t store_size = 0;
    std::uint64_t store_limit = 0;
    std::int64_t certificate_ends = 0;  // in seconds since 1970; 0: no TLS
    std::int64_t authority_ends = 0;
    // In the last minute:
    std::uint64_t syncs = 0;
    double sync_median_ms = 0;
    std::uint64_t leaders = 0;
  };
  std::optional<Machine> machine;  // none if the node is not reachable

  // In bytes. A volume without a size has no disk budget.
  struct Disk {
    std::uint64_t capacity = 0;
    std::uint64_t log = 0;
    std::uint64_t snapshots = 0;
    std::uint64_t keys = 0;
  };
  std::optional<Disk> disk;

  // In bytes.
  struct Memory {
    std::uint64_t limit = 0;
    std::uint64_t resident = 0;
    std::uint64_t usable = 0;
    std::vector<std::pair<std::string, std::uint64_t>> accounts;
  };
  Memory memory;

  // How often its disk has lost or corrupted a part of the WAL, and when and where it last did.
  struct Corruptions {
    std::uint64_t count = 0;
    std::chrono::seconds age{0};
    std::string where;
  };
  Corruptions corruptions;
  std::optional<LastBackup> last_backup;

  // A term in which the node has known a leader.
  struct Leadership {
    std::uint64_t term = 0;
    std::uint64_t leader = 0;
    std::chrono::seconds age{0};
    // How the node lost that leader, as a label and in words. Empty while it still has the leader.
    std::string cause;
    std::string why;
    std::uint64_t pause_ms = 0;
  };
  std::vector<Leadership> leaders;  // the last few, oldest first
  bool has_forgotten_leaders = false;
  std::chrono::duration<double> uptime{0};

  // False for a node that is still forming, because that node has no cluster id yet.
  bool is_in_cluster_of(const NodeStatus& other) const {
    return is_reachable && other.is_reachable && cluster == other.cluster &&
           cluster.find_first_not_of('0') != std::string::npos;
  }
};

// These send the operator's password, so the address must be a given one (client/own_cluster.h).
NodeStatus ask_status(const std::string& address, std::chrono::milliseconds timeout);
NodeStatus ask_status(Api& api, const std::string& address);
// Lets the node collect the statuses of all members through their peer URLs. Returns them by id,
// each with the member's client URL as its address. Empty if the node does not do so.
std::map<std::uint64_t, NodeStatus> ask_statuses_through(const std::string& address,
                                                         std::chrono::milliseconds timeout);

struct StatusOptions {
  std::string address;
  std::chrono::milliseconds timeout{1000};
  bool json = false;
};
// Prints the table, or JSON. The exit status: kSuccess if a leader was found, kFail if not,
// kUnreachable if the given node did not answer.
int run_status(const StatusOptions& options);

}  // namespace vesper::ctl
