// Keeps the NodeFacts of each node up to date, and passes the node's events to the invariants in
// this folder. This file checks two invariants itself:
//   needless-write  the WAL is written only for Raft's work, or for a new commit index
//   wakeup          a message that waits for a batch leaves within 20 ms
#include "sim/check/node/checker.h"

#include "sim/check/node/ballots.h"
#include "sim/check/node/conduct.h"
#include "sim/check/node/facts.h"
#include "sim/check/node/leases.h"
#include "sim/check/node/promises.h"
#include "sim/check/node/raw_message.h"
#include "sim/check/node/records.h"
#include "sim/check/node/replicas.h"
#include "sim/check/node/verifier.h"

namespace vesper::sim {

namespace {

// Reads the header's bytes directly (core/node/api/wire.h has the layout), because decoding all
// frames would slow the simulator.
bool is_raft_frame(ByteView frame, ClusterId cluster) {
  return frame[4] == std::byte{1} &&
         load_little<std::uint64_t>(frame.data() + 16) == cluster.value();
}

class NodeDispatcher final : public NodeChecker {
 public:
  explicit NodeDispatcher(std::size_t nodes)
      : lives_(nodes),
        directories_(nodes),
        fences_(nodes),
        verifier_(nodes),
        conduct_(nodes, violations_) {}

  Observers observers() override { return {this, &verifier_, &conduct_}; }

  void on_opened(Instant /*at*/, const node::Node& node) override {
    commits_.on_opened(node.view());
  }
  void on_crash(Instant /*at*/, NodeId node) override {
    const std::unique_ptr<Life> life = std::move(lives_[node.value()]);
    fences_[node.value()] = life ? life->records->certain_fence() : std::nullopt;
  }
  void on_wipe(Instant at, NodeId node) override { on_damage(at, node); }
  void on_altered(Instant at, NodeId node) override { on_damage(at, node); }
  void on_damage(Instant /*at*/, NodeId node) override {
    directories_[node.value()].was_damaged = true;
  }
  void on_fault(Instant /*at*/, const Fault& fault) override {
    if (const auto* filled = std::get_if<DiskFilled>(&fault))
      directories_[filled->node.value()].was_limited = true;
  }

  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId /*operation*/) override {
    Life* const life = enter(at, node);
    if (life == nullptr) return;
    OpenRequest asked{.id = id,
                      .request = request,
                      .at = life->now(),
                      .epoch = life->epoch,
                      .leader = life->raft.leader(),
                      .restored = life->restored};
    if (const auto* call = std::get_if<node::Call>(&request)) {
      asked.bytes += call->operation.size() + call->caller.user.size();
      if (kv::Operation what;
          !kv::decode_operation(as_bytes(call->operation), what, RequestLimits::widest()))
        asked.access = kv::access_of(what);
    } else if (const auto* put = std::get_if<node::Put>(&request)) {
      asked.bytes += put->key.size() + put->value.size() + put->caller.user.size();
    } else if (const auto* cancel = std::get_if<node::Cancel>(&request)) {
      for (OpenRequest& each : life->open) each.is_cancelled |= each.id == cancel->call;
    } else if (const auto* close = std::get_if<node::CloseBackup>(&request)) {
      for (OpenRequest& each : life->open) each.is_cancelled |= each.id == close->backup;
    }
    for (const auto& each : life->invariants) each->on_request(asked);
    if (asked.writes()) life->write_bytes += asked.bytes;
    life->open.push_back(std::move(asked));
  }

  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override {
    Life* const life = enter(at, node);
    if (life == nullptr) return;
    const auto found = std::ranges::find(life->open, id, &OpenRequest::id);
    if (found == life->open.end()) return;  // the request came before the node was a member
    const OpenRequest asked = std::move(*found);
    life->open.erase(found);
    if (asked.writes()) life->write_bytes -= asked.bytes;
    for (const auto& each : life->invariants) each->on_answer(asked, answer);
  }

  void on_send(Instant at, const node::NodeView& view, const raft::Message& message) override {
    violations_.set_now(at);
    ballots_.on_send(message);
    if (const auto& life = lives_[view.id.value()]) {
      ++life->batched_messages;
      life->batched_with.insert(life->node.frame_cluster());
      life->records->on_send(message);
    }
  }

  void on_frame(Instant at, const FrameStep& step) override {
    const bool is_sent = step.kind == FrameStep::Kind::kSent;
    if (step.is_corrupt || (!is_sent && step.kind != FrameStep::Kind::kArrived)) return;
    const NodeId node = is_sent ? step.from : step.to;
    if (const auto& life = lives_[node.value()]; life && life->is_own_raft_frame(step, is_sent)) {
      if (is_sent && life->batched_messages > 0) --life->batched_messages;
      if (!is_sent && RawMessage(step.bytes).commit() > life->raft.log().last_index())
        ++life->overtaking_appends;
      return;
    }
    Life* const life = enter(at, node);
    node::Frame frame;
    if (life == nullptr || !node::decode_frame(SharedBytes::copy_of(step.bytes), frame).ok())
      return;
    if (is_sent && !life->is_own(frame)) return;  // the simulator has forged this frame
    for (const auto& each : life->invariants)
      is_sent ? each->on_sent(frame) : each->on_received(frame);
  }

  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override {
    highest_commit_ = std::max(highest_commit_, view.commit);
    violations_.set_now(at);
    commits_.on_ready(view, violations_);
    if (const auto& known = lives_[view.id.value()]) known->committed.note_members(known->raft);
    if (ready.write == WriteId() && ready.chunks_received.empty()) return;
    Life* const life = enter(at, view.id);
    if (life == nullptr) return;
    life->idle_writes = 0;
    ballots_.on_ready(*life, ready);
    if (view.role == node::Role::kLeader && !ready.entries.empty()) {
      for (const raft::Entry& entry : ready.entries) {
        if (entry.term() == view.term) tell_proposed(*life, entry);
      }
    }
    if (!ready.chunks_received.empty())
      life->incoming = ready.chunks_received.back().snapshot.last.index;
    for (const auto& each : life->invariants) each->on_stored(ready);
  }

  void on_log_submitted(Instant at, const node::NodeView& view, std::uint64_t /*ticket*/,
                        WriteId last) override {
    // An idle node may still write a fence (core/node/log/freshness.h), begin a segment, or change
    // the WAL's format.
    constexpr int kIdleWritesMax = 8;
    Life* const life = enter(at, view.id);
    if (life == nullptr) return;
    life->records->on_log_submitted();
    const std::pair state(view.commit, last);
    const bool has_work = view.durable < view.last || view.doubt || view.disk_full;
    if (std::exchange(life->written, state) != state || has_work) life->idle_writes = 0;
    // A write that frees disk space or memory is not needless. A node may need many such writes to
    // remove old segments, or to drain a backlog of entries that a snapshot already covers.
    const auto held = [life] { return life->disk.used() + life->node.memory().log; };
    if (life->idle_writes > 0 && std::exchange(life->log_bytes, held()) > held())
      life->idle_writes = 0;
    life->require(++life->idle_writes <= kIdleWritesMax, "needless-write",
                  "keeps writing its WAL, although nothing changes");
  }

  void on_log_durable(Instant /*at*/, NodeId node, std::uint64_t ticket) override {
    if (const auto& life = lives_[node.value()]) life->records->on_log_durable(ticket);
  }

  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override {
    Life* const life = enter(at, view.id);
    if (life == nullptr) return;
    life->applied = entry.index();
    replicas_.on_applied(*life);
    for (const auto& each : life->invariants) each->on_applied(entry, applied.verdict);
  }

  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t /*state_hash*/) override {
    Life* const life = enter(at, view.id);
    if (life == nullptr) return;
    life->applied = last.index;
    ++life->restored;
  }

  void on_node_event(Instant at, const node::NodeEvent& event) override {
    if (const auto& last = lives_[event.view.id.value()];
        last && is_any_of<node::Stopped>(event.body)) {
      violations_.set_now(at);
      judge_stop(*last, last->committed);
    }
    Life* const life = enter(at, event.view.id);
    if (life == nullptr) return;
    for (const auto& each : life->invariants) each->on_event(event);
  }

  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override {
    if (node.raft() == nullptr) return;
    if (!lives_[node.config().id.value()]) begin_life(node, disk);
    Life& life = *enter(at, node.config().id);
    life.last_turn = life.now();
    commits_.on_turn_end(life);
    Index& highest = life.directory.highest_entry;
    highest = std::max(highest, life.raft.log().last_index());
    life.require(life.batched_messages == 0 ||
                     node.next_deadline() <= life.last_turn + life.wait(WaitKind::kBatching,
                                                                        Duration::milliseconds(20)),
                 "wakeup", "holds a message back for longer than batching allows");
    for (const auto& each : life.invariants) each->on_turn_end();
    if (life.last_turn < life.next_sample) return;
    life.next_sample = life.last_turn + life.heartbeat;
    const node::NodeView& view = node.view();
    for (const auto& each : life.invariants) each->on_sample(view);
  }

 private:
  struct Life : NodeFacts {
    Life(NodeFacts facts, CommitLedgers& ledgers)
        : NodeFacts(std::move(facts)), committed(ledgers.of(cluster)) {}
    // A restored node's id in frames may change while a message waits for its batch.
    bool is_own_raft_frame(const FrameStep& step, bool is_sent) const {
      const auto has_id = [&](ClusterId id) { return is_raft_frame(step.bytes, id); };
      return has_id(node.frame_cluster()) || (is_sent && std::ranges::any_of(batched_with, has_id));
    }

    CommitLedger& committed;
    RecordInvariants* records = nullptr;  // one of `invariants`

    std::vector<std::unique_ptr<NodeInvariants>> invariants;
    Instant next_sample;
    std::uint64_t batched_messages = 0;
    std::set<ClusterId> batched_with;  // the cluster ids of all Raft frames of this life
    std::pair<Index, WriteId> written;
    std::uint64_t log_bytes = 0;
    int idle_writes = 0;
  };

  void begin_life(const node::Node& node, const SimDisk& disk) {
    const std::size_t id = node.config().id.value();
    lives_[id] = std::make_unique<Life>(
        NodeFacts{node, disk, directories_[id], highest_commit_, violations_, marks_}, commits_);
    for (const auto make :
         {admission_invariants, answer_invariants, backup_invariants, compaction_invariants,
          disk_invariants, forwarding_invariants, health_invariants, memory_invariants,
          snapshot_invariants, upkeep_invariants, version_invariants})
      lives_[id]->invariants.push_back(make(*lives_[id]));
    lives_[id]->invariants.push_back(lease_invariants(*lives_[id], leases_));
    Life& life = *lives_[id];
    life.invariants.push_back(promise_invariants(life, life.committed));
    auto records = std::make_unique<RecordInvariants>(life, std::move(fences_[id]));
    life.records = records.get();
    life.invariants.push_back(std::move(records));
  }

  // Prepares the node's facts for an event. Returns nullptr if the node does not run as a member.
  Life* enter(Instant at, NodeId node) {
    Life* const life = lives_[node.value()].get();
    if (life == nullptr || life->node.stopped()) return nullptr;
    violations_.set_now(at);
    const std::pair leadership(life->raft.term(), life->raft.leader());
    if (std::exchange(life->leadership, leadership) != leadership) ++life->epoch;
    return life;
  }

  static void tell_proposed(const Life& life, const raft::Entry& entry) {
    const Result<kv::Command> command = kv::decode_command(entry.payload());
    const bool is_command = entry.kind() == raft::EntryKind::kCommand && command.ok();
    const auto* call = is_command ? std::get_if<kv::DecodedCall>(&command.value()) : nullptr;
    for (const auto& each : life.invariants) each->on_proposed(entry, call);
  }

  std::vector<std::unique_ptr<Life>> lives_;
  std::vector<DirectoryFacts> directories_;
  std::vector<std::optional<RecordInvariants::Fence>> fences_;  // that the last crashes have left
  Index highest_commit_;
  LeaseLedger leases_;
  CommitLedgers commits_;
  Ballots ballots_;
  Replicas replicas_;
  Verifier verifier_;
  Conduct conduct_;
};

}  // namespace

std::unique_ptr<NodeChecker> NodeChecker::make(std::size_t nodes) {
  return std::make_unique<NodeDispatcher>(nodes);
}

}  // namespace vesper::sim
