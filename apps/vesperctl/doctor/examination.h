// Derives the doctor's findings from two successive statuses of each member. Sends no request.
#pragma once

#include <algorithm>

#include "apps/vesperctl/cluster/status.h"
#include "apps/vesperctl/doctor/doctor.h"
#include "net/peers/member_list.h"

namespace vesper::ctl {

inline constexpr const char* kFewerConnections =
    "Its log names the clients. Let them open fewer, or restart it with a higher --max-connections "
    "and ulimit -n.";

// For a node with an empty data directory that looks for its cluster.
Steps how_to_end_search();
Finding tls_fails(const NodeStatus& node);

struct Patient {
  net::MemberLine member;
  NodeStatus before;
  NodeStatus now;
  // A node of another cluster answers at the member's address. The member counts as unreachable.
  bool is_foreign = false;
  bool has_foreign_leader = false;  // that other cluster has a leader, so it can be backed up
  bool is_relayed = false;          // `now` has come through the node that the doctor was given
  // The id of an earlier member that answers at this one's address, which counts as unreachable.
  std::optional<std::uint64_t> removed_member = {};

  std::string name() const { return name_of(member.id); }
  bool is_voter() const { return member.standing != "learner"; }
  // Only a lost member and its substitute share an address (core/node/members/replacements.h).
  bool shares_address_with(const Patient& other) const {
    return member.id != other.member.id && !member.address.empty() &&
           member.address == other.member.address;
  }
};

class Examination {
 public:
  Examination(std::string address, std::vector<Patient> patients)
      : address_(std::move(address)), patients_(std::move(patients)) {
    for (const Patient& each : patients_) {
      if (each.now.role == "leader" && (!leader_ || each.now.term > leader_->now.term))
        leader_ = &each;
    }
  }

  Diagnosis run();

 private:
  void add(std::string problem, Steps remedy) {
    findings_.push_back({std::move(problem), std::move(remedy)});
  }
  std::size_t count(auto is_it) const {
    return static_cast<std::size_t>(std::count_if(patients_.begin(), patients_.end(), is_it));
  }
  bool is_forming() const {
    return count([](auto& each) { return each.now.is_reachable && each.now.phase != "forming"; }) ==
           0;
  }
  // The cluster has formed, but this voter runs with an empty data directory.
  bool runs_without_data(const Patient& node) const {
    return !is_forming() && node.is_voter() && node.now.phase == "forming" &&
           node.before.phase == "forming";
  }
  bool is_cut_off(const Patient& node) const {
    return leader_ && leader_->before.role == "leader" && !node.now.leader && !node.before.leader;
  }
  // Whether the cluster has a leader that the doctor cannot reach: no member answers as the leader,
  // but some member names the same leader in both of its statuses.
  bool has_hidden_leader() const {
    return !leader_ && count([](auto& each) {
                         return each.now.leader && each.now.leader == each.before.leader;
                       }) > 0;
  }
  // Whether too many voters are in doubt for the cluster ever to elect a leader. A node in doubt
  // does not vote, and only a leader can repair it.
  bool is_beyond_repair() const {
    return !leader_ && !has_hidden_leader() &&
           2 * count([](auto& each) { return each.is_voter() && each.now.lost.empty(); }) <=
               count([](auto& each) { return each.is_voter(); });
  }

  // An address for commands that need the leader: the leader's own, if it works from here.
  const std::string& address_for_leader() const {
    return leader_ == nullptr || leader_->is_relayed ? address_ : leader_->now.address;
  }
  void note_relayed_members();
  void note_protected_mode();

  // In check_members.cc.
  bool can_commit() const;
  std::size_t voter_count() const;
  std::string replace_command(const std::string& id) const;
  Steps how_to_replace(const std::string& condition, const std::string& id) const;
  std::string restore_command() const;
  void report_silence(const Patient& node);
  void report_missing_data(const Patient& node);
  void report_no_spare_voter(std::size_t able, std::size_t needed);
  void check_files(const Patient& node);
  void check_own_line(const Patient& node);
  void check_callers();
  void check_foreign_callers();
  void check_majority();
  void report_vanished_quorum(std::size_t missing_votes);
  void check_commits();
  void check_service(const Patient& node);
  void check_membership(const Patient& node);

  // In check_elections.cc.
  void check_elections();
  void note_elections();

  // In check_forks.cc.
  const NodeStatus* newest_status() const;
  bool has_stopped_at_fork(const Patient& node) const;
  const Patient* witness_of_fork_without_quorum() const;
  void report_fork_without_quorum(const Patient& witness);
  void check_forks();
  void check_manual_alarms();

  // In check_replacements.cc.
  std::string why_replacement_waits(const Patient& lost) const;
  // Returns whether a replacement explains the member's state, so that no other check applies.
  bool report_replacement(const Patient& node);
  void check_completed_replacements();

  // In check_resources.cc.
  void check_disk(const Patient& node);
  void note_corruptions();
  void note_retired_folders();
  void check_memory();
  std::string how_to_raise(std::uint64_t store_limit) const;
  void check_store();

  // In check_maintenance.cc.
  void check_clock(const Patient& node);
  void check_certificates();
  void check_backups();
  std::string releases() const;
  void check_releases();
  bool report_migration();
  Diagnosis diagnosis();
  void check_cluster_version();

  const std::string address_;
  const std::vector<Patient> patients_;
  const Patient* leader_ = nullptr;
  std::vector<Finding> findings_;
  std::vector<std::string> notes_;
};

}  // namespace vesper::ctl
