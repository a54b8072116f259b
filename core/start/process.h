// Owns the life of one process, from the first look at the path of its data directory to its exit
// status. vesperd and the simulator both run this class, and do what its phase says:
//
//   kSearching  it looks for the node's id and peers (search.h), and looks at the path again
//               whenever another directory appears there
//   kRunning    the host runs a Node at place(), and Process watches that node
//   kEnded      the host exits with ending()
//
// A process runs at most one node, on one directory. If that id or that directory turns out to be
// wrong, the process exits with the cause and the cure. Its files stay where they are.
#pragma once

#include "core/start/search.h"

namespace vesper::node {

class Process {
 public:
  enum class Phase : std::uint8_t { kSearching, kRunning, kEnded };
  struct Ending {
    static constexpr int kFailed = 1;
    static constexpr int kRemoved = 3;  // tells a supervisor that a restart is useless
    int status = kFailed;
    Error why;
  };

  // The host must outlive this object.
  Process(Intent intent, Host& host) : intent_(std::move(intent)), host_(host) {}
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Call it once, and first.
  void start();
  // The results of what the process has asked of its Host.
  void on_disk_done(const Status& status);
  void on_answer(Result<PeerAnswer> answer);
  void on_replacement_answer(const Status& answer);
  // In kRunning, call one of these two first. `why` says why the node cannot run at its place.
  void on_node_started();
  void on_start_failed(const Error& why);
  // The node has stopped itself, and is not stranded.
  void on_node_stopped(const Error& why);
  // The node has ended at a signal. The phase stays kRunning, unless a mount has covered the node.
  void on_node_terminated();
  // Call it at next_deadline().
  void on_time();
  Instant next_deadline() const;

  Phase phase() const { return phase_; }
  const Intent& intent() const { return intent_; }
  // Requires: kRunning.
  const Place& place() const { return search_->result()->value(); }
  // Requires: kEnded. The ending is fixed before the host is asked to mark a directory.
  const Ending& ending() const { return ending_; }
  void verify() const;

 private:
  void follow_search();
  void watch_node();
  void judge_answer(std::optional<NodeId> asked, const PeerAnswer& list);
  void warn_of_old_directory(const std::string& member);
  void leave_covered_directory(const Error& why);
  void remember_caller();
  void leave_second_cluster();
  void leave_removed_member(const Error& why);
  void end(const char* what, const Error& why, int status = Ending::kFailed);

  const Intent intent_;
  Host& host_;
  Phase phase_ = Phase::kSearching;
  Ending ending_;
  std::optional<Search> search_;

  // A node without a leader asks one peer after another whether it is in the right cluster. A
  // node that has bootstrapped its cluster asks the callers from other clusters.
  Instant asks_at_ = Instant::never();
  std::size_t questions_ = 0;    // selects the next peer to ask, round-robin
  std::optional<NodeId> asked_;  // not set: the node has asked a caller that it does not know
  std::string asked_url_;
  bool has_warned_ = false;  // of a peer's old directory
};

}  // namespace vesper::node
