// Owns the life of one process, from the first look at the path of its data directory to its exit
// status. vesperd and the simulator both run this class, and do what its phase says:
//
//   kSearching  it looks for the node's id and peers (search.h)
//   kRunning    the host runs a Node at place(), and Process watches that node
//   kAgain      the host lets go of the node and the directory, and calls start() again
//   kEnded      the host exits with ending()
//
// A node starts again if a cluster has called it while it was empty, or if another directory has
// appeared at its path. It first retires a directory that a later start could find by accident
// (core/storage/retirement.h). With --auto-replace, it also leaves a directory that it cannot use
// any more, as soon as the other members have a quorum, and then replaces its member again.
#pragma once

#include "core/start/census.h"
#include "core/start/search.h"

namespace vesper::node {

class Process {
 public:
  enum class Phase : std::uint8_t { kSearching, kRunning, kAgain, kEnded };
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

  // Call it first, and in kAgain.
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
  // Call it at next_deadline().
  void on_time();
  Instant next_deadline() const;

  Phase phase() const { return phase_; }
  const Intent& intent() const { return intent_; }
  // Requires: kRunning.
  const Place& place() const { return search_->result()->value(); }
  // Why the last start or its node has ended. Requires: kAgain or kEnded, or the process is
  // stopping a removed node (Host::stop_node), in which case the status is preliminary.
  const Ending& ending() const { return ending_; }
  void verify() const;

 private:
  void follow_search();
  void refuse_id();
  void ask_later_member();
  void watch_node();
  void watch_stranded_node(const NodeStatus& node);
  void ask_next_peer(const NodeStatus& node);
  void judge_answer(NodeId asked, const PeerAnswer& list);
  void warn_of_old_directory(const std::string& member);
  void begin_census();
  void go_on_with_census();
  void end_removal(const Census& census);
  bool retire();
  void leave(const Error& why);
  void start_again(const Error& why);
  void end(const char* what, const Error& why, int status = Ending::kFailed);

  const Intent intent_;
  Host& host_;
  Phase phase_ = Phase::kAgain;
  Ending ending_;
  Heard next_heard_;  // for the next start
  std::optional<Search> search_;
  raft::Urls later_members_;  // that refuse_id() has still to ask, the last one first

  // --- Of the present node ---
  Instant looks_at_ = Instant::never();
  Instant asks_at_ = Instant::never();  // for a node without a leader
  std::size_t questions_ = 0;           // selects the next peer to ask, round-robin
  // The peer whose answer is awaited outside a census. The host has one request at a time.
  std::optional<NodeStatus::Peer> asked_;
  std::optional<Census> census_;
  std::optional<Error> removal_;  // the node has stopped with this error
  Instant gives_up_at_;           // then, on a quorum of the others
  bool has_retired_ = false;
};

}  // namespace vesper::node
