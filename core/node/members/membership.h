// Handles membership in a running node: operators' changes, Hellos from new nodes, and messages
// from former members. The rules for changes are in changes.h.
//
// How a node joins. An operator adds a learner with an address, and the cluster gives it a new id.
// The new node starts with this id and an empty directory, and sends Hellos. The leader writes the
// node's incarnation into the configuration. From then on the id belongs to this directory, so a
// wiped disk cannot come back under it. When this is committed, the node is told what the cluster
// is, and receives entries like every follower.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/node/api/ports.h"
#include "core/node/log/waiters.h"
#include "core/node/members/lineage.h"
#include "core/node/members/publisher.h"
#include "core/node/members/replacements.h"
#include "core/raft/raft.h"
#include "core/storage/identity.h"

namespace vesper::node {

// An empty directory cannot use a member's id. The message starts with `says` ("n1 says that ").
Error other_directory(NodeId id, const std::string& says);
// A directory has data, but the cluster knows another directory under that member's id.
Error superseded_directory(NodeId id, const std::string& says);
Error removed(NodeId id, const std::string& says);

class Membership {
 public:
  struct Inputs {
    const std::vector<std::string>& addresses;
    bool is_joining;
    Duration request_timeout;
    Duration hello_interval;
    const storage::Identity& identity;
    const Clock& clock;
    raft::Raft& raft;
    Network& network;
    storage::Disk& disk;
    FrameSink& peers;
    Reporter& reporter;
    Waiters& waiters;
    Answers& answers;
  };
  Membership(const Inputs& inputs, const Publisher::Inputs& publisher, storage::Founders lineage)
      : in_(inputs), publisher_(publisher), lineage_(inputs.identity, std::move(lineage)) {}

  // Whether this restored member has yet to meet a quorum, before which no member takes its frames.
  bool is_lineage_open() const { return lineage_.is_open(); }
  ClusterId frame_cluster() const { return lineage_.frame_cluster(); }
  void on_lineage_written(const Status& status);

  // --- Operator requests ---

  void take(RequestId id, const ListMembers& request);
  void take(RequestId id, const ReplaceMember& request);
  // These require that this node is the leader.
  void take(RequestId id, const AddMember& request);
  void take(RequestId id, const MoveMember& request);
  void take(RequestId id, const ChangeMembers& request);

  // --- Frames ---

  // From a node that is up and empty, or from a member that hears no leader or no founder.
  void on_hello(const Frame& frame, const Hello& hello);
  void on_form(const Frame& frame, const Form& form);
  void on_refusal(const Frame& frame, const Refusal& refusal);
  void on_publish(const Frame& frame, const Publish& publish);
  void on_other_cluster(const Frame& frame);
  // Whether to ignore the frame: its sender was removed, or the id belongs to another directory.
  bool is_foreign(const Frame& frame);
  // Tells this node in the next turn that the cluster is formed.
  void tell_formed(NodeId to) {
    if (!raft::has(tell_formed_, to)) tell_formed_.push_back(to);
  }

  // --- Parts of a turn ---

  // The node has stopped.
  void end_requests();
  // Call these three before Raft's work is collected.
  void begin_confirmed_change(Instant now);
  void publish_profiles(Instant now);
  void promote_learners();
  // Handles changes of Raft's configuration.
  void follow();
  void speak(Instant now);
  Instant next_deadline() const;
  void stop_if_removed();
  // A snapshot that ends at `last` replaced the log.
  void on_restored(Index last);

  void look(NodeView& view) const;
  ReplacementReport replacements() const { return replacements_.report(); }
  std::vector<NodeId> foreign_callers() const;
  void verify() const;

 private:
  void prepare_change();
  Result<std::vector<std::string>> addresses_to_record(const std::vector<NodeId>& leaving);
  Result<LogPosition> begin_change(Instant now, const raft::Configuration::Change& change);
  Result<LogPosition> add_substitute(const ReplaceMember& request);
  void await_change(RequestId id, const Result<LogPosition>& begun, std::optional<NodeId> added,
                    std::optional<Instant> arrived = std::nullopt);
  void confirm(raft::Configuration::Change change, std::optional<RequestId> request);
  void follow_change();
  void answer_change(Answer verdict);
  void follow_configuration();
  void meet_members();
  const raft::Configuration& committed_members() const;
  void refuse(const Frame& frame, Refusal::Reason reason);
  bool is_outnumbered_by(const std::set<NodeId>& nodes) const;
  void note_foreign_caller(NodeId caller);
  void announce_lineage(Instant now);
  bool is_founder(NodeId id) const;
  bool is_caller() const;
  void call_members(Instant now);
  void say_hello(Instant now);

  // The membership change that a request waits for.
  struct Change {
    LogPosition begins;
    std::optional<NodeId> added;
  };
  // A change of the voters that waits until a quorum of the new ones answers a heartbeat, and has
  // the committed entries or is catching up. One that was heard a moment ago may be gone, or its
  // disk may take nothing. The change would then stop the cluster.
  struct Unconfirmed {
    raft::Configuration::Change change;
    std::optional<RequestId> request;  // not set: the leader promotes a learner by itself
    Term term;
    Round round;
    Index awaited;
    Instant began;
  };
  // The configuration in force, as last reported.
  struct InForce {
    std::optional<LogPosition> position;
    bool is_joint = false;
    bool is_voter = false;
    std::uint32_t count = 0;
  };

  const Inputs in_;
  Publisher publisher_;
  Lineage lineage_;
  Replacements replacements_{in_.raft, in_.reporter};
  std::optional<Unconfirmed> unconfirmed_;
  Change change_;
  InForce in_force_;
  std::optional<AddressRecord::Version> met_;  // what the network was last told
  std::optional<Index> judged_commit_;         // the commit index that stop_if_removed last checked
  std::set<NodeId> strangers_;                 // members that belong to another cluster
  std::set<NodeId> refusers_;                  // members that know another directory of this node
  std::map<NodeId, Instant> foreign_calls_;    // the last frame of each node of another cluster
  bool has_known_leader_ = false;
  std::vector<NodeId> tell_formed_;                   // to be told in the next turn
  std::vector<std::pair<NodeId, Refusal>> refusals_;  // to be sent in the next turn
  Instant next_hello_;
  Instant next_announcement_ = lineage_.is_open() ? Instant() : Instant::never();
  Instant next_call_;  // of call_members; never: this node need not call, or is alone
};

}  // namespace vesper::node
