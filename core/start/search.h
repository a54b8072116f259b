// Runs one start up to the point at which there can be a Node: it looks at the directory, asks the
// peers, and does what decide() says. A state machine without I/O of its own:
//
//   kUnmounted   waits until the volume of the directory is mounted, and ends with kCovered
//   kPreparing   completes a restore, converts a backup or forces a new cluster (directory.h)
//   kAsking      asks one peer after another for its list of members
//   kReplacing   with --auto-replace: asks the cluster to replace the member at this node's
//                address, which has lost its data (core/node/members/replacements.h)
//   kListening   learns who calls at the node's address, before an empty node trusts a follower's
//                answer or the silence of its peers. The port then stays open
//   kPausing     waits before it asks again, if the answers were inconclusive and time is left
//   kKeeping     saves in the data directory what a later start will need
//   kDone
//
// An empty directory is only a suspicion: its volume may be mounted late. So after each answer and
// each pause, an empty node looks at its path, and ends with kCovered if data has appeared there.
#pragma once

#include <deque>

#include "core/start/decide.h"
#include "core/start/directory.h"

namespace vesper::node {

class Search {
 public:
  // `earlier` has what the process heard before this look. Intent and host must outlive this.
  Search(const Intent& intent, Host& host, Heard earlier)
      : intent_(intent), host_(host), heard_(std::move(earlier)) {}
  Search(const Search&) = delete;
  Search& operator=(const Search&) = delete;

  // The next five functions may read the disk, which blocks. Search waits for at most one thing at
  // a time: a batch of disk operations, or the answer of a peer.
  void start();
  void on_disk_done(const Status& status);
  void on_answer(Result<PeerAnswer> answer);
  void on_replacement_answer(const Status& answer);
  // Call this at next_deadline().
  void on_time();
  Instant next_deadline() const {
    const bool waits =
        step_ == Step::kPausing || step_ == Step::kUnmounted || step_ == Step::kListening;
    return waits ? asks_at_ : Instant::never();
  }

  // Returns null until the search is done. Errors: kUnavailable (no answer in time), kRemoved,
  // kMismatch (the operator must act), kCovered (look again), and any error of the disk.
  const Result<Place>* result() const { return step_ == Step::kDone ? &result_ : nullptr; }
  const DirectoryFacts& facts() const { return facts_; }
  const Heard& heard() const { return heard_; }
  bool has_data() const { return facts_.own && facts_.own->has_data(); }

  // Only the simulator and tests check the invariants.
  void verify() const;

 private:
  enum class Step : std::uint8_t {
    kUnmounted,
    kPreparing,
    kAsking,
    kReplacing,
    kListening,
    kPausing,
    kKeeping,
    kDone
  };

  void go_on();
  void carry_out(const Decision::Prepare& /*prepare*/);
  void carry_out(const Decision::Ask& ask);
  void carry_out(const Decision::Replace& replace);
  void carry_out(const Decision::Run& run);
  void carry_out(const Decision::Wait& wait);
  void carry_out(const Decision::Refuse& refuse);
  void carry_out(const Decision::AwaitMount& /*wait*/);
  void carry_out(const Decision::Listen& /*listen*/);
  Status listen();
  void look_for_mount();
  void prepare();
  Status read_own_files();
  bool is_path_unchanged();
  void begin_round();
  void ask_next();
  void add_peers(const raft::Urls& urls);
  bool has_place_in(const PeerAnswer& answer) const;
  void take(PeerAnswer answer);
  void keep(Result<Place> result, bool keeps_answer);
  bool is_substitute(NodeId id) const;
  void submit(std::vector<storage::DiskOp> ops);
  void pause(const std::string& why);
  void finish(Result<Place> result);

  const Intent& intent_;
  Host& host_;
  Step step_ = Step::kPreparing;
  DirectoryFacts facts_;
  Heard heard_;
  std::optional<DirectoryPreparer> preparer_;
  std::uint64_t path_changes_ = 0;  // Host::path_changes at the last look

  raft::Urls given_peers_;  // by decide()
  raft::Urls peers_;        // those, the callers, and the members in the latest answers
  std::deque<std::string> to_ask_;
  std::string asked_;
  bool asks_leader_ = false;           // `asked_` is the leader that another peer has named
  bool has_leaders_answer_ = false;    // the leader has answered in this round of asking the peers
  std::string said_;                   // the last warning
  std::vector<std::string> warnings_;  // of the last decision that had any
  std::optional<NodeId> lost_;         // the member that this node has asked to replace
  bool is_listening_ = false;
  int slices_to_listen_ = 0;
  Instant asks_at_;
  Instant gives_up_at_;

  std::uint64_t ticket_ = 0;
  Result<Place> result_ = Place();
  bool waits_ = false;  // `result_` says why; the search goes on after kKeeping
};

}  // namespace vesper::node
