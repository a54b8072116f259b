// Checks how a member forwards writes, keep-alives and reads to its leader.
//   forwarding        the member forwards at once, and again after an election or a timeout
//   needless-message  the member resends only after a pause, and only while a client waits
//   needless-entry    a leader appends a repeated write only once
#include "core/node/flow/write_window.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class ForwardingInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  // The state of forwarding for either writes or keep-alives. `epoch` is 0 if nothing has been
  // forwarded since `waiting` last rose from 0.
  struct Flow {
    std::uint64_t waiting = 0;
    std::uint64_t epoch = 0;   // NodeFacts::epoch when a request last went to the leader
    std::uint64_t steps = 0;   // counts messages and results, as a measure of progress
    std::uint64_t number = 0;  // the sequence number of the newest message
    Instant round_at;          // the earliest possible start of the node's resend timer
  };

  Flow* flow_of(const OpenRequest& asked) {
    if (asked.access == kv::Access::kWrite) return &writes_;
    return is_any_of<node::KeepAlive>(asked.request) ? &keep_alives_ : nullptr;
  }

  void on_request(OpenRequest& asked) override {
    if (facts_.raft.is_leader()) led_at_ = asked.at;  // the node may be deposed in this turn
    if (Flow* const flow = flow_of(asked); flow && flow->waiting++ == 0) flow->epoch = 0;
    if (asked.access == kv::Access::kRead && facts_.raft.leader() && !facts_.raft.is_leader() &&
        facts_.config.raft.waiting_reads_max >= limits::kWaitingReads)
      new_read_ = {facts_.epoch, facts_.node.view().follower_reads};
  }

  void on_answer(const OpenRequest& asked, const node::Answer& answer) override {
    if (is_any_of<node::Overloaded, node::Failed>(answer)) new_read_.reset();
    Flow* const flow = flow_of(asked);
    if (flow == nullptr) return;
    --flow->waiting;
    ++flow->steps;
  }

  void on_sent(const node::Frame& frame) override {
    if (const auto* forward = std::get_if<node::Forward>(&frame.body)) {
      const kv::Origin origin = kv::decode_call(forward->command.view()).value().origin.value();
      const auto asked = std::ranges::find(facts_.open, origin.request, &OpenRequest::id);
      facts_.require(asked != facts_.open.end() && !asked->is_cancelled, "needless-message",
                     "forwards a write for which no client waits");
      // Writes are sent in the order of their sequence numbers. So if this number is not above the
      // previous one, the node has begun to resend.
      on_passed(writes_, origin.number <= writes_.number);
      writes_.number = origin.number;
    } else if (const auto* request = std::get_if<node::LeaseRequest>(&frame.body)) {
      on_passed(keep_alives_, request->batch == keep_alives_.number);
      keep_alives_.number = request->batch;
    }
  }

  void on_passed(Flow& flow, bool is_repeated) {
    const Duration pause =
        facts_.wait(&flow == &writes_ ? WaitKind::kWriteRepeat : WaitKind::kKeepAliveRepeat,
                    std::min(facts_.heartbeat, facts_.config.raft.election_timeout_min / 2));
    const bool is_first = std::exchange(flow.epoch, facts_.epoch) != facts_.epoch;
    facts_.require(
        flow.waiting > 0 && (is_first || !is_repeated || facts_.now() - flow.round_at >= pause),
        "needless-message", "repeats a {} before it can be taken for lost",
        &flow == &writes_ ? "write" : "keep-alive");
    if (is_first || is_repeated) flow.round_at = facts_.now();
    // The resend timer may already be running for a put that this node accepted as a leader.
    if (is_first && facts_.has_open<node::Put, node::Register>()) flow.round_at = {};
    ++flow.steps;
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* call) override {
    if (call == nullptr || !call->call.origin) return;
    const kv::Origin& origin = *call->call.origin;
    if (origin.node == facts_.config.id) writes_.epoch = facts_.epoch;
    const auto [term, before] = std::exchange(proposed_[origin.node], {entry.term(), origin});
    facts_.require(
        term != entry.term() || before.life != origin.life || before.number < origin.number,
        "needless-entry", "appends entry {}, a repeated write that cannot take effect",
        entry.index().value());
  }

  void on_applied(const raft::Entry& entry, kv::Verdict /*verdict*/) override {
    if (writes_.waiting == 0) return;
    const auto call = kv::decode_call(entry.payload());
    if (call && call->origin && call->origin->node == facts_.config.id) ++writes_.steps;
  }

  void on_turn_end() override {
    if (const auto read = std::exchange(new_read_, std::nullopt);
        read && read->first == facts_.epoch)
      facts_.require(facts_.node.view().follower_reads > read->second, "forwarding",
                     "does not ask its leader for a read index");
    if (facts_.raft.is_leader()) led_at_ = facts_.last_turn;
    // A former leader may still be delaying writes, because its own log was full.
    if (!facts_.raft.leader() || facts_.last_turn - led_at_ < facts_.heartbeat) return;
    facts_.require(!is_held(writes_), "forwarding", "does not send a write to its leader");
    facts_.require(!is_held(keep_alives_), "forwarding",
                   "does not send a keep-alive to its leader");
  }

  bool is_held(const Flow& flow) const {
    if (flow.waiting == 0 || flow.epoch == facts_.epoch) return false;
    // Writes may rightly wait for admission in the node's backlog, because puts of the REST API can
    // use up the limit on writes in flight.
    return &flow != &writes_ || facts_.node.counts().backlog < flow.waiting;
  }

  void on_sample(const node::NodeView& view) override {
    const bool follows = view.leader && view.leader != view.id;
    lost_write_.check(
        {follows && writes_.waiting > facts_.node.counts().backlog,
         view.applied == view.commit && 2 * facts_.write_bytes < node::WriteCost::kLight,
         writes_.steps});
    lost_keep_alive_.check({follows && keep_alives_.waiting > 0, true, keep_alives_.steps});
    own_write_.check({is_held(writes_) && facts_.can_append() && !facts_.is_short_of_memory(), true,
                      writes_.steps + view.last.value()});
  }

  Flow writes_;
  Flow keep_alives_;
  std::optional<std::pair<std::uint64_t, std::uint64_t>>
      new_read_;  // the epoch and `follower_reads` when a read arrived in this turn
  Instant led_at_;
  std::map<NodeId, std::pair<Term, kv::Origin>> proposed_;
  Overdue lost_write_{facts_, "forwarding", "repeat a write",
                      facts_.wait(WaitKind::kWriteRepeat, facts_.config.raft.election_timeout_min)};
  // Overdue adds three heartbeat intervals of tolerance, which cover the default resend delay of
  // two intervals. So only the part of the delay beyond two intervals is passed here.
  Overdue lost_keep_alive_{
      facts_, "forwarding", "repeat a keep-alive",
      std::max(Duration(), facts_.wait(WaitKind::kKeepAliveRepeat, facts_.heartbeat * 2) -
                               facts_.heartbeat * 2)};
  Overdue own_write_{facts_, "forwarding", "append a write of its own client"};
};

}  // namespace

std::unique_ptr<NodeInvariants> forwarding_invariants(const NodeFacts& facts) {
  return std::make_unique<ForwardingInvariants>(facts);
}

}  // namespace vesper::sim
