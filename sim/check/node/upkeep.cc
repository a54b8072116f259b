// Checks the background work that no client asks for. That includes hellos, with which a node looks
// for its cluster; profiles, in which members describe themselves; and check points, which are
// entries at which members compare fingerprints (hashes) of their states.
//   needless-message  a node sends a hello, a profile, a fingerprint or a reply only for a cause
//   needless-entry    a leader appends no unchanged configuration, no early check point, and no
//                     second revocation of a lease
//   upkeep            profiles are published, learners promoted and states compared in time
//   status            the node's NodeView agrees with its Raft state and its state machine
#include "core/node/members/changes.h"
#include "core/storage/lineage.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class UpkeepInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  struct Peer {
    std::uint64_t lease_requests = 0;  // the peer's requests that are not answered yet
    std::uint64_t fingerprints = 0;  // extra fingerprints allowed because the peer's state differs
    Index fingerprint;
    bool is_astray = false;     // the peer has sent a frame with a missing or foreign cluster id
    storage::Founders lineage;  // as the node has last sent it to the peer
  };

  void on_received(const node::Frame& frame) override {
    if (is_any_of<node::LeaseRequest>(frame.body)) ++peers_[frame.from].lease_requests;
    // Restored members exchange their lineages in Form frames (core/node/members/lineage.h).
    const auto* form = std::get_if<node::Form>(&frame.body);
    if (!facts_.is_own(frame) || (form != nullptr && !form->lineage.empty()))
      peers_[frame.from].is_astray = true;
  }

  // A restored member announces its lineage when that has grown, and until it knows a quorum.
  static bool is_announcement(const node::Form& form, Peer& peer) {
    const auto unknown = static_cast<std::size_t>(std::ranges::count(form.lineage, Incarnation()));
    return std::exchange(peer.lineage, form.lineage) != form.lineage ||
           (unknown > 0 && 2 * unknown >= form.lineage.size());
  }

  bool is_unpublished() const {
    const raft::Member* const own = facts_.raft.configuration().find(facts_.config.id);
    return own && own->profile != facts_.config.profile;
  }

  void on_sent(const node::Frame& frame) override {
    Peer& peer = peers_[frame.to];
    const auto needs = [&](bool has_cause, const char* what) {
      facts_.require(has_cause, "needless-message", "sends n{} {} without need", frame.to.value(),
                     what);
    };
    needs(frame.to != frame.from, "a message");
    if (is_any_of<node::Publish>(frame.body)) {
      needs(is_unpublished() && frame.to == facts_.raft.leader(), "its profile");
      ++profiles_;
    } else if (is_any_of<node::Hello>(frame.body)) {
      // A hello is needed when a node that cannot campaign looks for its leader, or when a member
      // that joined later, or has a name, warns empty nodes not to bootstrap.
      const bool campaigns =
          facts_.raft.configuration().is_voter(frame.from) && !facts_.raft.doubt();
      const bool is_lost = !facts_.raft.leader() && !campaigns;
      needs(is_lost || facts_.config.is_joining() || facts_.config.profile.is_named(), "a hello");
      ++hellos_;
    } else if (const auto* form = std::get_if<node::Form>(&frame.body)) {
      needs(is_announcement(*form, peer) || std::exchange(peer.is_astray, false),
            "the initial members");
    } else if (is_any_of<node::LeaseReply>(frame.body)) {
      needs(peer.lease_requests-- > 0, "the times of leases");
    } else if (const auto* own = std::get_if<node::Fingerprint>(&frame.body)) {
      needs(own->index > peer.fingerprint || peer.fingerprints-- > 0, "a fingerprint");
      peer.fingerprint = std::max(peer.fingerprint, own->index);
    }
  }

  void on_event(const node::NodeEvent& event) override {
    const auto* differs = std::get_if<node::StateDiffers>(&event.body);
    if (differs == nullptr) return;
    ++peers_[differs->node].fingerprints;
    ++differences_;
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* call) override {
    const auto needs = [&](bool has_cause, const char* what) {
      facts_.require(has_cause, "needless-entry", "appends entry {}, {}", entry.index().value(),
                     what);
    };
    if (entry.kind() == raft::EntryKind::kConfiguration) {
      const raft::Configurations& all = facts_.raft.configurations();
      needs(all.at(entry.index()) != all.at(entry.index().previous()) ||
                facts_.has_open<node::MoveMember, node::ChangeMembers>(),
            "a configuration that changes nothing");
    } else if (entry.kind() == raft::EntryKind::kCommand && kv::is_check_point(entry.payload())) {
      const Duration interval = facts_.config.check_interval;
      needs(interval != Duration() &&
                facts_.now() - std::exchange(compared_at_, facts_.last_turn) >= interval &&
                facts_.applied != check_point_,
            "a check point that is not due");
      ++comparisons_;
    } else if (const auto* revoke = call && !call->call.origin
                                        ? std::get_if<kv::Revoke>(&call->operation.what)
                                        : nullptr) {
      const std::tuple end(entry.term(), revoke->lease, revoke->serial);
      needs(facts_.machine.store().lease(revoke->lease) && std::exchange(revoked_, end) != end,
            "the end of a lease that has ended");
    }
  }

  void on_applied(const raft::Entry& entry, kv::Verdict /*verdict*/) override {
    if (entry.kind() != raft::EntryKind::kCommand || !kv::is_check_point(entry.payload())) return;
    check_point_ = entry.index();
    owes_fingerprints_ = true;
  }

  void on_turn_end() override {
    if (!std::exchange(owes_fingerprints_, false)) return;
    for (const raft::Member& each : facts_.raft.configuration().members()) {
      facts_.require(each.id == facts_.config.id || peers_[each.id].fingerprint == check_point_,
                     "upkeep", "does not tell n{} its fingerprint", each.id.value());
    }
  }

  void on_sample(const node::NodeView& view) override {
    const raft::Configuration& members = facts_.raft.configuration();
    facts_.require(view.members == members.members().size() &&
                       view.is_joint == members.is_joint() &&
                       view.is_voter == members.is_voter(view.id) &&
                       view.configuration == facts_.raft.configurations().latest_index() &&
                       view.leader == facts_.raft.leader() && view.applied == facts_.applied &&
                       view.restored == facts_.restored && view.differences == differences_ &&
                       view.sessions == facts_.machine.sessions().size(),
                   "status", "shows a state that it does not have");
    const bool leads = view.role == node::Role::kLeader;
    // The WAL has no room while it waits for its next segment.
    const bool has_room = facts_.disk.is_idle(storage::DiskLane::kBackground);
    const bool can_change = leads && !view.disk_full && facts_.raft.may_change_members().ok() &&
                            !facts_.has_open<node::ChangeMembers>();
    const auto is_ready = [&](const raft::Member& each) {
      return each.becomes_voter &&
             node::changes::plan_change(facts_.raft, {.promote = {each.id}}).ok();
    };
    const bool can_promote = can_change && std::ranges::any_of(members.members(), is_ready);
    profile_.check({view.leader && is_unpublished(),
                    !leads || (can_change && has_room && !can_promote),
                    profiles_ + view.configuration.value()});
    promotion_.check(
        {can_promote,
         can_promote && raft::is_confirmed_by(facts_.raft, members, facts_.as_leader()->last_round,
                                              view.commit),
         view.configuration.value()});
    search_.check({!view.leader && (!view.is_voter || view.doubt) && members.members().size() > 1,
                   true, hellos_});
    comparison_.check({facts_.config.check_interval != Duration() &&
                           std::max(check_point_, started_with_) < view.applied &&
                           facts_.is_active_leader() && !facts_.table().is_sweeping(),
                       facts_.can_append(), comparisons_});
  }

  std::map<NodeId, Peer> peers_;
  Instant compared_at_;
  const Index started_with_ = facts_.applied;
  Index check_point_;
  bool owes_fingerprints_ = false;
  std::tuple<Term, kv::LeaseId, decltype(kv::Revoke::serial)> revoked_;
  std::uint64_t profiles_ = 0;
  std::uint64_t hellos_ = 0;
  std::uint64_t comparisons_ = 0;
  std::uint64_t differences_ = 0;
  Overdue profile_{facts_, "upkeep", "publish its profile", facts_.config.request_timeout};
  Overdue promotion_{facts_, "upkeep", "promote a learner that has caught up",
                     facts_.config.request_timeout * 2};
  Overdue search_{facts_, "upkeep", "look for a leader", facts_.config.hello_interval * 10};
  Overdue comparison_{facts_, "upkeep", "compare the members' states",
                      facts_.config.check_interval * 8};
};

}  // namespace

std::unique_ptr<NodeInvariants> upkeep_invariants(const NodeFacts& facts) {
  return std::make_unique<UpkeepInvariants>(facts);
}

}  // namespace vesper::sim
