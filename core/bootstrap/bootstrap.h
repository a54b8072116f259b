// Decides, before there is a Node, whether a starting process restarts a member, bootstraps a new
// cluster, joins a running cluster, or starts from a restored backup. Bootstrap is a state machine
// without I/O of its own:
//
//   kPreparing   completes a restore, converts a backup or forces a new cluster (directory.h)
//   kAsking      asks one peer after another for its list of members (place.h)
//   kReplacing   with --auto-replace: asks the cluster to replace the member at this node's
//                address, which has lost its data (core/node/members/replacements.h)
//   kPausing     waits before it asks again, if the answers were inconclusive and time is left
//   kKeeping     saves in the data directory what a later start will need
//   kDone
//
// An empty directory is only a suspicion: its volume may be mounted late. So after each answer and
// each pause, an empty node looks at its path, and ends with kCovered if data has appeared there.
//
// Answers may be stale or missing, and the process may end at any point. So the resulting member id
// is only a proposal: Forming (core/node/forming.h) makes sure that the cluster agrees.
#pragma once

#include <deque>

#include "core/bootstrap/directory.h"

namespace vesper::node {

class Bootstrap {
 public:
  Bootstrap(BootstrapOptions options, BootstrapEnvironment environment)
      : options_(std::move(options)), environment_(environment) {}
  Bootstrap(const Bootstrap&) = delete;
  Bootstrap& operator=(const Bootstrap&) = delete;

  // The next four functions may read the disk, which blocks. Bootstrap waits for at most one thing
  // at a time: a batch of disk operations, or the answer of a peer.
  void start();
  void on_disk_done(const Status& status);
  void on_answer(Result<PeerAnswer> answer);
  void on_replacement_answer(const Status& answer);
  // Call this at next_deadline().
  void on_time();
  Instant next_deadline() const { return step_ == Step::kPausing ? asks_at_ : Instant::never(); }

  // Returns null until Bootstrap is done. Errors: kUnavailable (no answer in time), kRemoved,
  // kMismatch (the operator must act), kCovered (start again), and any error of the disk.
  const Result<Place>* result() const { return step_ == Step::kDone ? &result_ : nullptr; }

  void verify() const;

 private:
  enum class Step : std::uint8_t { kPreparing, kAsking, kReplacing, kPausing, kKeeping, kDone };

  void prepare();
  Status inspect();
  bool has_data() const { return stored_ && stored_->formed(); }
  bool is_path_unchanged();
  void restart_by_name();
  Place restart_by_line() const;
  void choose_peers();
  void weigh_evidence();
  void add_peers(const raft::Urls& urls);
  void begin_round();
  void ask_next();
  void take(PeerAnswer answer);
  void end_round();
  bool is_of_other_cluster(const PeerAnswer& answer) const;
  Result<Place> choose_by_name();
  Result<Place> choose_by_line() const;
  NodeId id_in(const PeerAnswer& list) const;
  Result<Place> choose_by_id();
  void pause(const std::string& why);
  void keep(Result<Place> result);
  bool is_substitute(NodeId id) const;
  void submit(std::vector<storage::DiskOp> ops);
  void finish(Result<Place> result);

  const BootstrapOptions options_;
  BootstrapEnvironment environment_;
  DirectoryPreparer preparer_{options_, environment_};
  Step step_ = Step::kPreparing;
  std::optional<storage::Identity> stored_;
  std::optional<PeerAnswer> kept_;  // the peer's answer that is saved in the data directory

  std::uint64_t path_changes_ = 0;  // DataPath::changes at the last look

  raft::Urls own_urls_;  // with --join, empty until a list of members has given them
  raft::Urls peers_;
  bool is_alone_ = false;   // the node's options name no peer
  bool is_called_ = false;  // a cluster is known to exist, so the node must not bootstrap one
  std::deque<std::string> to_ask_;
  std::string asked_;
  bool asks_leader_ = false;          // `asked_` is the leader that another peer has named
  std::optional<PeerAnswer> answer_;  // the leader's answer if there is one, else the latest
  bool has_leaders_answer_ = false;   // the leader has answered in this round of asking the peers
  std::string answered_by_;     // the source of `answer_`; empty until a peer answers this round
  std::string why_;             // why no peer has given a usable answer
  std::string said_;            // the last warning
  std::optional<NodeId> lost_;  // the member that this node has asked to replace
  Instant asks_at_;
  Instant gives_up_at_;

  std::uint64_t ticket_ = 0;
  Result<Place> result_ = Place();
  bool is_final_ = false;  // do not retry, even if `result_` is kUnavailable
};

}  // namespace vesper::node
