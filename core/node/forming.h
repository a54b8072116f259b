// What a node does before Raft starts. It gives its data directory an identity, finds out whether
// its cluster exists, and if not, forms it when every node in the list is up and empty.
//
// The list does not name members that were added later. If all founders have lost their disks, only
// those members know of the cluster, and they call (Membership::call_members). So a
// founder listens first, and neither forms a cluster nor agrees to one while it is called, even
// under the id of a member that has taken over its address.
// With --auto-replace, an empty node stops at such a call, and also when the cluster refuses its
// id, so that its next process can look for the right id (core/start/search.h).
//
// A boot without the volumes also looks like a first start. So each founder must consent to a
// bootstrap: by its command, or else after `vesperctl init` (NodeConfig::awaits_init). That request
// may go to any founder, which passes it on in its Hellos. Such a Hello names the incarnation of
// its receiver, so a delayed one cannot speak for another directory.
#pragma once

#include <optional>
#include <vector>

#include "core/node/context.h"
#include "core/storage/identity.h"
#include "core/storage/lineage.h"

namespace vesper::node {

// Decides when to form a new cluster. A wiped disk looks like a first start. So a cluster may be
// formed only when every node in the list is up and says that it is empty: then no vote and no
// entry can have been lost. Node 0 decides, after it has recently heard from all others. Every node
// then stores the new cluster id and the incarnations of all founders. A Hello counts only if it
// answers a Hello from this node's present incarnation. An older one, sent before this node lost
// its disk, proves nothing: its sender may have formed a cluster since. A pure value: Forming
// passes Hellos to it and asks it.
class Formation {
 public:
  // A Hello older than `fresh_for` no longer proves that its sender is up.
  struct Options {
    NodeId id;
    std::size_t cluster_size = 0;
    Incarnation incarnation;
    Duration fresh_for;
  };
  explicit Formation(Options options);

  // `heard`: the incarnation of this node that the sender last heard of; 0: none. Requires: `node`
  // is another node in the list.
  struct HelloFrom {
    NodeId node;
    Incarnation incarnation;
    Incarnation heard;
  };
  void on_hello(Instant now, const HelloFrom& hello);
  // The incarnation in the last Hello from `node`; 0: none came.
  Incarnation heard_of(NodeId node) const { return heard_[node.value()].incarnation; }

  // The nodes that were not heard recently: formation waits for them.
  std::vector<NodeId> waiting_for(Instant now) const;
  // The nodes that have recently sent no Hello at all. Any other node in waiting_for() is up and
  // empty, but does not consent yet.
  std::vector<NodeId> absent(Instant now) const;
  // Whether this node decides, and all others are up and empty.
  bool is_complete(Instant now) const;
  // The founders' incarnations by node id. Requires: is_complete().
  std::vector<Incarnation> founders() const;

 private:
  struct Heard {
    Incarnation incarnation;
    std::optional<Instant> at;           // of the last Hello that answered one of ours
    std::optional<Instant> any_at = {};  // of the last Hello
  };
  std::vector<NodeId> silent(Instant now, std::optional<Instant> Heard::*last) const;

  Options options_;
  std::vector<Heard> heard_;  // by node id; this node's own element is unused
};

class Forming final : public CurrentPhase {
 public:
  explicit Forming(Context& context) : context_(context) {}

  // Requires: the directory belongs to no cluster yet; it may have an identity.
  // Errors: kMismatch (the node is to join a cluster, and no member is named).
  Status begin(bool has_identity);
  // True: the frame of a cluster, for any id, was handled or is to be dropped.
  bool is_overheard(const Frame& frame);
  // Whether a member of an existing cluster has called so recently that the node forms no other.
  bool is_called() const {
    return caller_ && (intervals_to_listen_ > 0 || was_called_by_later_member_);
  }
  bool was_called_by_later_member() const { return was_called_by_later_member_; }
  // See Node for these two.
  bool awaits_init() const;
  bool takes_call_for(NodeId member) const;
  void on_frame(const Frame& frame);
  Answer on_bootstrap_request(Instant now);
  void on_disk_done(const Status& status);
  void run_turn(Instant now);
  Instant next_deadline() const { return next_hello_; }
  // How the cluster in the identity was formed.
  const Formed& how() const { return how_; }
  // Of its frames, and of a cluster that it forms: the newest, unless a peer speaks an older one.
  ClusterVersion version() const { return version_; }
  void look(NodeView& view) const override { view.phase = Phase::kForming; }
  void stamp(Frame& frame) const override;
  void verify() const;

 private:
  std::uint64_t draw_identity();
  void decide_to_form(Instant now);
  void form(ClusterId cluster, Form founding, const Formed& how);
  void submit_identity();
  void look_at_directory(Instant now);
  void say_hello(Instant now);
  bool consents(Instant now) const;
  void listen_longer(NodeId caller);
  void on_called(const Frame& frame);
  void yield_to(NodeId caller);
  void on_hello(const Frame& frame, const Hello& hello);
  void on_form(const Frame& frame, const Form& form);
  void on_refusal(const Frame& frame, const Refusal& refusal);

  Context& context_;
  std::optional<Formation> formation_;  // not set: the node joins a cluster
  std::optional<NodeId> later_member_;  // the last one that has called, of those it does not know
  // Counted in turns, not by the clock: a process that was paused has not listened.
  std::int64_t intervals_to_listen_ = 0;
  std::optional<storage::Identity> to_write_;
  std::optional<storage::Identity> in_flight_;
  storage::Founders lineage_;  // of the cluster that it joins
  bool is_looking_ = false;    // the batch of look_at_directory is in flight
  Instant next_look_;
  std::optional<NodeId> caller_;  // the last member of an existing cluster that has called
  bool was_called_by_later_member_ = false;
  Instant requested_until_;  // a Bootstrap request to this node counts until then
  Instant consents_until_;   // a Bootstrap request to any founder counts until then
  bool is_stored_ = false;   // the identity is on disk
  std::uint64_t ticket_ = 0;
  std::uint64_t draws_ = 0;
  Formed how_;
  ClusterVersion version_ = kNewestVersion;
  Instant next_hello_;
  std::optional<std::vector<NodeId>> reported_missing_;
};

}  // namespace vesper::node
