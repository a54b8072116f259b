#include "sim/check/safety/safety.h"

#include <fmt/format.h>

#include "core/raft/raft.h"

namespace vesper::sim {

namespace {

bool takes_part_in_election(const raft::MessageBody& body) {
  if (const auto* reply = std::get_if<raft::VoteReply>(&body)) return reply->granted;
  if (const auto* reply = std::get_if<raft::PreVoteReply>(&body)) return reply->granted;
  return node::is_any_of<raft::VoteRequest, raft::PreVoteRequest>(body);
}

}  // namespace

SafetyChecker::SafetyChecker(std::size_t founders, std::size_t spares, std::size_t sessions_max)
    : terms_(founders + spares, violations_),
      logs_(founders, spares, violations_),
      applied_(founders + spares, violations_, sessions_max),
      lives_(founders + spares),
      snapshots_(founders + spares),
      disks_(founders + spares) {}

Marks SafetyChecker::marks() const {
  Marks marks = terms_.marks();
  marks.add(logs_.marks());
  marks.add(applied_.marks());
  return marks;
}

void SafetyChecker::begin_with(const node::Node& node) {
  const Index index = node.view().applied;
  const LogPosition last{node.raft()->log().term_at(index), index};
  logs_.begin_with(last, node.raft()->configurations().at(index));
  applied_.begin_with(last, *node.machine());
}

void SafetyChecker::on_start(Instant at, NodeId node, std::uint64_t /*life*/) {
  violations_.set_now(at);
  ++lives_[node.value()];
  terms_.on_start(node);
  logs_.on_start(node);
  applied_.altered().on_start(node);
}

void SafetyChecker::on_wipe(Instant at, NodeId node) {
  violations_.set_now(at);
  terms_.on_wipe(node);
  logs_.on_wipe(node);
  disks_[node.value()].is_damaged = true;
}

void SafetyChecker::on_opened(Instant at, const node::Node& node) {
  violations_.set_now(at);
  const node::NodeView view = node.view();
  const std::uint64_t life = lives_[view.id.value()];
  Disk& disk = disks_[view.id.value()];
  // An altered node may have written a snapshot that does not match its header: that is damage too.
  const bool is_altered = applied_.altered().is_altered(view.id);
  if (view.doubt && !disk.is_damaged && !disk.may_be_in_doubt() && !is_altered) {
    violations_.blame({view.id}, "sound-disk", " is in doubt: {}", view.doubt->where);
  }
  disk = {.is_damaged = disk.is_damaged && node.raft() == nullptr,
          .had_doubt = view.doubt.has_value()};
  terms_.on_recovered(view);
  const auto whole = node.raft() == nullptr ? raft::Log() : node.read_whole_log();
  if (!whole.ok()) {
    return violations_.blame({view.id}, "durable-log", " starts, but {}", whole.error().message);
  }
  const raft::Log* const log = node.raft() == nullptr ? nullptr : &whole.value();
  logs_.on_recovered(view, log);
  if (log != nullptr) logs_.on_members_recovered(view, node.raft()->configurations());
  applied_.on_recovered(view, life, log);
  snapshots_[view.id.value()] = view.snapshot;
}

// A crash never causes damage. If no fault caused it, the node did.
void SafetyChecker::on_stopped(Instant at, NodeId node, const Error& reason) {
  violations_.set_now(at);
  if (reason.code == ErrorCode::kDiverged) return applied_.altered().on_diverged(node, reason);
  if (reason.code != ErrorCode::kCorruption || disks_[node.value()].is_damaged) return;
  // An altered node may have written a snapshot that does not match its header.
  if (applied_.altered().is_altered(node)) return;
  violations_.blame({node}, "sound-disk", " stops: {}", reason.message);
}

void SafetyChecker::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  violations_.set_now(at);
  if (!view.doubt) disks_[view.id.value()].is_repaired = true;
  terms_.on_view(view);
  const bool is_elected = terms_.is_new_leader(view);
  logs_.on_ready(view, ready);
  if (is_elected) logs_.on_new_leader(view);
  if (view.snapshot != snapshots_[view.id.value()]) on_snapshot(view);
}

void SafetyChecker::on_snapshot(const node::NodeView& view) {
  snapshots_[view.id.value()] = view.snapshot;
  logs_.on_snapshot(view);
  applied_.on_snapshot(view.snapshot);
  if (logs_.settle()) applied_.settle(logs_.settled(), logs_.newest());
}

void SafetyChecker::on_send(Instant at, const node::NodeView& view, const raft::Message& message) {
  violations_.set_now(at);
  const bool helps_its_leader =
      view.doubt && std::holds_alternative<raft::VoteReply>(message.body) &&
      message.term > view.doubt->term && terms_.has_led(message.to, message.term.previous());
  if (view.doubt && takes_part_in_election(message.body) && !helps_its_leader) {
    violations_.blame({view.id}, "doubt-abstains", " sends {} although it is in doubt",
                      raft::message_name(message.body));
  }
  terms_.on_send(view, message, logs_.durable_hard_state(view.id));
  logs_.on_send(view, message);
}

void SafetyChecker::on_damage(Instant /*at*/, NodeId node) {
  disks_[node.value()].is_damaged = true;
  logs_.on_damage(node);
}

// A forced start refuses damage that an earlier start has found, and that is not repaired yet.
void SafetyChecker::on_fault(Instant /*at*/, const Fault& fault) {
  const auto* const process = std::get_if<ProcessFault>(&fault);
  if (process == nullptr || process->kind != ProcessFault::Kind::kForced) return;
  Disk& disk = disks_[process->node.value()];
  disk.is_damaged |= disk.may_be_in_doubt();
}

void SafetyChecker::on_corrupted(Instant at, NodeId from, NodeId to, ByteView frame,
                                 bool left_trace) {
  violations_.set_now(at);
  if (!left_trace) return;
  violations_.report("frame-integrity",
                     fmt::format("n{} acts on a corrupted message of {} bytes from n{}", to.value(),
                                 frame.size(), from.value()),
                     {.nodes = {to, from}});
}

void SafetyChecker::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                               const node::Applied& applied) {
  violations_.set_now(at);
  cluster_ = view.cluster;
  applied_.on_applied(view, entry, applied);
  applied_.altered().on_applied(at, view.id);
}

void SafetyChecker::on_restored(Instant at, const node::NodeView& view, LogPosition last,
                                std::uint64_t state_hash) {
  violations_.set_now(at);
  logs_.on_restored(view, last);
  applied_.on_restored(view, last, state_hash);
}

void SafetyChecker::on_node_event(Instant at, const node::NodeEvent& event) {
  violations_.set_now(at);
  if (std::holds_alternative<node::Formed>(event.body) && cluster_ != ClusterId() &&
      event.view.cluster != cluster_) {
    violations_.blame(
        {event.view.id}, "one-cluster",
        " has an empty disk, and bootstraps a second cluster instead of waiting for the first");
  }
  terms_.on_view(event.view);
  if (const auto* doubt = std::get_if<node::InDoubt>(&event.body)) {
    disks_[event.view.id.value()].is_doubt_new |= doubt->is_new;
  }
  if (std::holds_alternative<node::StateDiffers>(event.body)) {
    applied_.altered().on_differs(event.view.id);
  }
}

void SafetyChecker::on_invoke(Instant at, const Operation& operation) {
  violations_.set_now(at);
  applied_.on_invoke(operation);
}

void SafetyChecker::on_answer(Instant at, OperationId id, const node::Answer& answer) {
  violations_.set_now(at);
  applied_.on_answer(id, answer);
}

}  // namespace vesper::sim
