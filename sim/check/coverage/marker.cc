#include "sim/check/coverage/marker.h"

#include <algorithm>
#include <variant>

#include "sim/check/coverage/inputs.h"
#include "sim/check/liveness/reach.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

// Faults without a mark here are counted elsewhere, when they take effect.
struct FaultMarks {
  Marks& marks;
  const World* world;

  void strike(NodeId node, Strike fault) {
    for (std::size_t i = 0; world != nullptr && i < std::size(kTransientNames); ++i) {
      if (is_in(*world, node, static_cast<Transient>(i)))
        marks.hit(static_cast<Transient>(i), fault);
    }
  }
  void count(const FaultRow& row, std::initializer_list<NodeId> struck) {
    if (row.mark) marks.hit(*row.mark);
    if (!row.strike) return;
    for (const NodeId node : struck) strike(node, *row.strike);
  }

  void operator()(const Partition& fault) {
    if (!fault.is_end) marks.hit("partition");
  }
  void operator()(const LinkFault& fault) {
    // New settings of a link strike its ends only if they make the link bad.
    const bool is_harmless = fault.kind == LinkFault::Kind::kChanged && world != nullptr &&
                             reach_between(*world, fault.from, fault.to) >= Reach::kFair;
    if (!is_harmless) count(row_of(fault.kind), {fault.from, fault.to});
  }
  void operator()(const NetworkFault& fault) { count(row_of(fault.kind), {}); }
  void operator()(const ProcessFault& fault) {
    if (fault.kind == ProcessFault::Kind::kCrashed) marks.hit("crash");
    count(row_of(fault.kind), {fault.node});
  }
  void operator()(const DiskFault& fault) { count(row_of(fault.kind), {fault.node}); }
  void operator()(const DiskFilled& fault) { strike(fault.node, Strike::kDiskFull); }
  void operator()(const DiskRefuses& fault) { strike(fault.node, Strike::kDiskError); }
  void operator()(const WriteAimedAt& fault) { strike(fault.node, Strike::kDamage); }
  void operator()(const BytesDamaged& fault) {
    marks.hit("disk damaged");
    strike(fault.node, Strike::kDamage);
  }
  void operator()(const WriteMisdirected&) { marks.hit("write misdirected"); }
  void operator()(const WriteLost&) { marks.hit("write lost"); }
  void operator()(const NameChanged& fault) {
    marks.hit(fault.is_back ? Mark("removed file came back") : Mark("file's name lost"));
  }
  void operator()(const ClockFault& fault) {
    strike(fault.node, Strike::kClock);
    if (fault.change.jump > Duration()) marks.hit("clock leapt ahead");
    if (fault.change.drift_ppm) marks.hit("clock's drift changed");
    if (fault.change.stands_still.value_or(false)) marks.hit("clock stood still");
  }
  template <class Other>
  void operator()(const Other& /*no mark*/) {}
};

struct EventMarks {
  Marks& marks;

  void operator()(const node::Formed&) { marks.hit("cluster formed"); }
  void operator()(const node::Recovered& recovered) {
    for (const std::string& note : recovered.notes) {
      if (note.ends_with("the mark restores it")) marks.hit("bit restored by its mark");
    }
  }
  void operator()(const node::Ignored& ignored) {
    if (ignored.why.find("forms no cluster") != std::string::npos)
      marks.hit("empty founder called by a later member");
  }
  void operator()(const node::HandsOver&) { marks.hit("transfer started"); }
  void operator()(const node::HandOverFailed&) { marks.hit("transfer given up"); }
  void operator()(const node::DiskIsFull&) { marks.hit("disk full"); }
  void operator()(const node::DiskHasRoom&) { marks.hit("disk has room again"); }
  void operator()(const node::StateDiffers&) { marks.hit("difference reported"); }
  void operator()(const node::InDoubt&) { marks.hit("node in doubt about its log"); }
  void operator()(const node::DoubtOver&) { marks.hit("doubt over: repaired"); }
  template <class Other>
  void operator()(const Other& /*no mark*/) {}
};

constexpr std::array<Mark, kDiskOperations> kDiskErrors = {
    Mark("disk error: read"), Mark("disk error: write"), Mark("disk error: create"),
    Mark("disk error: rename"), Mark("disk error: sync")};

// Counts the increase of a counter in NodeView.
void hit_more(Mark mark, std::uint64_t now, std::uint64_t& before, Marks& marks) {
  if (now > before) marks.hit(mark, now - before);
  before = now;
}

}  // namespace

Marks Marker::marks(const World& world) const {
  Marks marks = marks_;
  marks.add(world.marks());
  const WorldCounts& counts = world.counts();
  marks.hit("corrupted frame ignored", counts.corrupted);
  marks.hit("frame of the past replayed", counts.replayed);
  marks.hit("frame waited in a clogged link", counts.waited);
  marks.hit("client's request lost", counts.lost_requests);
  marks.hit("client's answer lost", counts.lost_answers);
  marks.hit("transfer done", counts.transfers - counts.missed_transfers);
  marks.hit("put tried again", counts.retries);
  marks.hit("change of members done", counts.changes);
  marks.hit("frame queued behind another", counts.queued);
  marks.hit("link's queue overflowed", counts.overflows);
  marks.hit("turn waited for the CPU", counts.late_turns);
  for (const auto& [node, clock] : world.config().clocks) {
    if (clock.drift_ppm.value() != Drift()) marks.hit("clock drift");
  }
  return marks;
}

// --- Lives ---

void Marker::on_start(Instant, NodeId node, std::uint64_t life) {
  seen(node) = {.is_up = true, .is_wiped = seen(node).is_wiped};
  if (life > 1) marks_.hit("restart");
}

void Marker::on_opened(Instant, const node::Node& node) {
  const node::NodeView view = node.view();
  marks_.hit("torn tail cut", view.torn_tails);
  if (view.snapshot > Index(0)) marks_.hit("restart from a snapshot");
  seen(view.id).base = view.base;
}

void Marker::on_crash(Instant, NodeId node) {
  seen(node).is_up = false;
  if (std::ranges::none_of(seen_, &Seen::is_up)) marks_.hit("all nodes down");
}

void Marker::on_stopped(Instant, NodeId node, const Error& reason) {
  switch (reason.code) {
    case ErrorCode::kDiverged:
      return marks_.hit("node with a wrong state stopped");
    case ErrorCode::kIo:
      if (seen(node).disk_error == DiskOperation::kSync) marks_.hit("sync failed");
      return marks_.hit("node stopped by a disk's error");
    case ErrorCode::kCorruption:
      return marks_.hit("damaged directory refused");
    case ErrorCode::kVanished:
      return marks_.hit("node missed its files");
    case ErrorCode::kCovered:
      return marks_.hit("node noticed a late mount");
    case ErrorCode::kRemoved:
      return marks_.hit("removed node stopped");
    case ErrorCode::kMismatch:
      if (seen(node).is_wiped) marks_.hit("wiped node refused");
      return;
    case ErrorCode::kInvalid:
    case ErrorCode::kLimit:
    case ErrorCode::kUnavailable:
    case ErrorCode::kNoSpace:
      return;
  }
}

void Marker::on_fault(Instant, const Fault& fault) {
  std::visit(FaultMarks{marks_, world_}, fault);
}

void Marker::on_disk_error(Instant, NodeId node, DiskOperation operation) {
  seen(node).disk_error = operation;
  marks_.hit(kDiskErrors[static_cast<std::size_t>(operation)]);
}

// --- What nodes do ---

void Marker::see(const node::NodeView& view) {
  Seen& before = seen(view.id);
  hit_more("lease read", view.lease_reads, before.lease_reads, marks_);
  hit_more("follower read", view.follower_reads, before.follower_reads, marks_);
  hit_more("states compared and equal", view.checks, before.checks, marks_);
  if (view.base > before.base) marks_.hit("log cut");
  before.base = view.base;
  const bool is_all_cut = view.base > Index(0) && view.base == view.last;
  if (is_all_cut && !before.is_all_cut) marks_.hit("whole log cut");
  before.is_all_cut = is_all_cut;
}

void Marker::on_ready(Instant, const node::NodeView& view, const raft::Ready& ready) {
  see(view);
  if (ready.truncate_from) marks_.hit("entries truncated");
}

void Marker::on_send(Instant, const node::NodeView& view, const raft::Message& message) {
  see(view);
  if (const auto* reply = std::get_if<raft::AppendReply>(&message.body)) {
    if (!reply->accepted) marks_.hit("append rejected");
  } else if (const auto* piece = std::get_if<raft::SnapshotRequest>(&message.body)) {
    see_piece(message, *piece);
  }
}

// If a piece begins after everything that this leader sent, another leader sent the part before.
void Marker::see_piece(const raft::Message& message, const raft::SnapshotRequest& piece) {
  marks_.hit("snapshot piece sent");
  Sent& sent = seen(message.from).sent[message.to];
  if (sent.snapshot != piece.snapshot) sent = {.snapshot = piece.snapshot};
  if (piece.offset > sent.next) marks_.hit("snapshot sent on by another leader");
  sent.next = std::max(sent.next, piece.offset + piece.chunk.size());
}

void Marker::on_applied(Instant, const node::NodeView& view, const raft::Entry& entry,
                        const node::Applied& applied) {
  // Counted only on the leader, so that each entry counts once.
  if (view.role != node::Role::kLeader) return;
  if (!applied.state_hash) marks_.hit("entry applied during a sweep");
  if (entry.kind() == raft::EntryKind::kCommand && kv::raises_to(entry.payload()))
    marks_.hit("cluster version raised");
  if (kv::is_call(entry.payload())) return;
  switch (applied.verdict) {
    case kv::Verdict::kNone:
    case kv::Verdict::kDenied:
    case kv::Verdict::kStopped:
    case kv::Verdict::kNoSpace:
    case kv::Verdict::kApplied:
      return;
    case kv::Verdict::kRepeated:
      return marks_.hit("retry given the first answer");
    case kv::Verdict::kOtherBody:
      return marks_.hit("number refused: another body");
    case kv::Verdict::kBelowWindow:
      return marks_.hit("number refused: below the window");
    case kv::Verdict::kExpired:
      return marks_.hit("session refused: expired");
    case kv::Verdict::kNeverIssued:
      return marks_.hit("session refused: never issued");
  }
}

void Marker::on_restored(Instant, const node::NodeView& view, LogPosition last, std::uint64_t) {
  marks_.hit("snapshot installed");
  seen(view.id).restored = last.index;
}

void Marker::on_configuration(Instant, const node::NodeView& view, Index index,
                              const raft::Configuration& configuration) {
  Seen& before = seen(view.id);
  if (before.configuration && index < before.configuration_index) {
    marks_.hit("configuration rolled back");
  } else if (before.configuration && view.role == node::Role::kLeader) {
    see_change(*before.configuration, configuration);  // counted once, on the leader
  }
  before.configuration = configuration;
  before.configuration_index = index;
}

void Marker::see_change(const raft::Configuration& before, const raft::Configuration& now) {
  if (now.next_id() > before.next_id()) marks_.hit("learner added");
  if (now.is_joint() && !before.is_joint()) marks_.hit("joint configuration in force");
  if (!now.is_joint() && before.is_joint()) marks_.hit("joint configuration left");
  for (const raft::Member& member : now.members()) {
    const raft::Member* const was = before.find(member.id);
    if (was != nullptr && was->incarnation != member.incarnation) marks_.hit("learner joined");
  }
}

void Marker::on_node_event(Instant, const node::NodeEvent& event) {
  std::visit(EventMarks{marks_}, event.body);
  if (std::holds_alternative<node::RoleChanged>(event.body)) see_role(event.view);
  const bool has_snapshot = std::holds_alternative<node::HasSnapshot>(event.body);
  if (has_snapshot && event.view.snapshot != seen(event.view.id).restored) {
    marks_.hit("snapshot made");
  }
}

void Marker::see_role(const node::NodeView& view) {
  switch (view.role) {
    case node::Role::kFollower:
      return;
    case node::Role::kPreCandidate:
      return marks_.hit("pre-vote");
    case node::Role::kCandidate:
      return marks_.hit("election");
    case node::Role::kLeader:
      break;
  }
  seen(view.id).sent.clear();
  if (view.term <= leader_term_) return;
  marks_.hit("leader elected");
  if (leader_term_ > Term(0) && open_operations_ > 0) marks_.hit("leader change under load");
  leader_term_ = view.term;
}

// --- Clients ---

void Marker::on_submitted(Instant, NodeId, RequestId, const node::Request& request, OperationId) {
  mark_inputs(request, marks_);
}

void Marker::on_answer(Instant, OperationId, const node::Answer& answer) {
  --open_operations_;
  if (std::holds_alternative<node::Elsewhere>(answer)) marks_.hit("answer: redirect");
  if (std::holds_alternative<node::Overloaded>(answer)) marks_.hit("answer: overloaded");
  if (std::holds_alternative<node::DiskFull>(answer)) marks_.hit("answer: no room");
  if (std::holds_alternative<node::Unknown>(answer)) marks_.hit("answer: unknown");
}

}  // namespace vesper::sim
