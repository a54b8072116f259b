// Frames between nodes: sending, faults on the way, and delivery. Observers are told each step.
#include <algorithm>
#include <utility>

#include "sim/world/acting_node.h"
#include "sim/world/clone.h"
#include "sim/world/draws.h"
#include "sim/world/tamper.h"
#include "sim/world/world_impl.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kFrameSumOffset = 12;  // core/node/api/wire.h
// The frames that can wait in one clogged link, as in the buffers of a connection.
constexpr std::size_t kClogged = 4096;

// Identifies a frame in the run's hash.
std::uint64_t mark_of(const Member::Frame& frame) {
  if (frame.is_corrupt) return hash64(frame.bytes.view());
  return load_little<std::uint32_t>(frame.bytes.view().data() + kFrameSumOffset);
}

}  // namespace

void WorldImpl::tell_frame_step(FrameStep step, NodeId to, const Frame& frame) {
  step.number = frame.number;
  step.from = frame.from;
  step.to = to;
  step.bytes = frame.bytes.view();
  step.is_corrupt = frame.is_corrupt;
  observers.tell<&WorldObserver::on_frame>(now, step);
}

void WorldImpl::lose(FrameStep::Kind why, NodeId to, const Frame& frame) {
  marks.hit("frame lost");
  tell_frame(why, to, frame);
}

void WorldImpl::send_frame(NodeId from, NodeId to, ByteView bytes) {
  Frame frame{.from = from, .bytes = SharedBytes::copy_of(bytes), .number = ++frames_sent};
  tell_frame(FrameStep::Kind::kSent, to, frame);
  if (const Member& receiver = member(to); !receiver.has_one_site()) {
    const node::PeerClaim* const answerer = dial(member(from), receiver);
    if (answerer != nullptr && answerer != &receiver.site) receiver.clone->receive(frame.bytes);
    if (answerer != &receiver.site) return lose(FrameStep::Kind::kCut, to, frame);
  }
  if (interceptor == nullptr) return transmit(to, std::move(frame), Duration());

  node::Frame decoded;
  VESPER_CHECK(node::decode_frame(frame.bytes, decoded).ok());
  const Fate fate = interceptor->on_frame(decoded);
  const bool withholds = fate.kind == Fate::Kind::kDrop || fate.kind == Fate::Kind::kHold ||
                         fate.delay * 2 >= std::min(config.node.raft.election_timeout_min,
                                                    config.node.shorter_timeout());
  Links::Intercepted& last = links.intercepted(from, to);
  (withholds ? last.withheld : last.passed) = now;
  if (fate.ends_turn) {
    marks.hit("death in the middle of a turn");
    members[from.value()]->is_silenced = true;
    members[from.value()]->disk.close();
  }
  switch (fate.kind) {
    case Fate::Kind::kSend:
      return transmit(to, std::move(frame), Duration());
    case Fate::Kind::kDrop:
      return lose(FrameStep::Kind::kDropped, to, frame);
    case Fate::Kind::kHold:
      marks.hit("frame held back");
      held.push_back({to, std::move(frame)});
      return;
    case Fate::Kind::kDuplicate:
      marks.hit("frame repeated");
      transmit(to, Frame(frame), Duration());
      return transmit(to, repeated(to, frame), Duration());
    case Fate::Kind::kDelay:
      marks.hit("frame delayed by a rule");
      frame.is_delayed = true;
      return transmit(to, std::move(frame), fate.delay);
  }
  VESPER_UNREACHABLE();
}

Member::Frame WorldImpl::repeated(NodeId to, const Frame& original) {
  Frame frame{.from = original.from, .bytes = original.bytes, .number = ++frames_sent};
  tell_frame_step({.kind = FrameStep::Kind::kRepeated, .original = original.number}, to, frame);
  return frame;
}

void WorldImpl::transmit(NodeId to, Frame&& frame, Duration extra) {
  const NodeId from = frame.from;
  if (config.remembers_frames) old_frames.remember(from, to, {now, frame.number, frame.bytes});
  const Links::Arrivals arrivals = links.draw(now, from, to, frame.bytes.view());
  if (arrivals.copies == 0) {
    lose(links.passes(from, to) ? FrameStep::Kind::kDropped : FrameStep::Kind::kCut, to, frame);
  }
  if (arrivals.is_lost_in_burst) marks.hit("frame lost in a burst");
  if (arrivals.is_retransmitted) marks.hit("frame retransmitted");
  if (arrivals.copies > 1) marks.hit("frame repeated");
  if (arrivals.copies == 1) {
    send_copy(to, std::move(frame), arrivals.after[0], extra);
  } else {
    for (std::size_t copy = 0; copy < arrivals.copies; ++copy) {
      send_copy(to, copy == 0 ? Frame(frame) : repeated(to, frame), arrivals.after[copy], extra);
    }
  }
  if (happens(links.config(from, to).replay, links.replays(from, to))) {
    const Duration age = links.config(from, to).replay_age.value();
    replay(from, to, {.type = {}, .since = now - Instant() > age ? now - age : Instant()});
  }
}

void WorldImpl::send_copy(NodeId to, Frame&& frame, Duration delay, Duration extra) {
  const bool is_limited = links.config(frame.from, to).bandwidth.value().is_limited();
  const node::Lane lane = is_limited ? node::lane_of(frame.bytes.view()) : node::Lane();
  if (RandomStream* const draws = links.draw_corruption(frame.from, to)) {
    frame.bytes = tampered(frame.bytes.view(), *draws);
    frame.is_corrupt = true;
  }
  // A frame that an interceptor has held may outlive its sender's queues.
  if (is_limited && member(frame.from).node)
    return enqueue(to, {std::move(frame), lane, now, delay, extra});
  deliver_in(delay + extra, to, std::move(frame));
}

// Delivers it without a delay: the frame is old already.
void WorldImpl::replay(NodeId from, NodeId to, const OldFrames::Wanted& which) {
  const OldFrames::Old* const old = old_frames.choose(from, to, which, links.replays(from, to));
  if (old == nullptr) return;
  ++counts.replayed;
  const Frame original{.from = from, .bytes = old->bytes, .number = old->number};
  deliver_in(Duration(), to, repeated(to, original));
}

void WorldImpl::deliver_in(Duration after, NodeId to, Frame&& frame) {
  const std::uint32_t slot = in_flight.put(std::move(frame));
  queue.push({.at = now + after, .what = slot, .who = to.value(), .kind = EventKind::kDeliver});
}

void WorldImpl::on_deliver(const Event& event) {
  Frame frame = in_flight.take(event.what);
  // An empty node at the address of a substitute must notice the frames for that substitute.
  Member& present = occupant(NodeId(event.who));
  Member& member = present.id.value() != event.who && present.runs() && !present.node->raft()
                       ? present
                       : *members[event.who];
  if (frame.is_delayed) ++counts.delayed;
  if (links.is_clogged(frame.from, member.id)) return clog_up(member.id, std::move(frame));
  if (member.node == nullptr || member.has_stopped) {
    return lose(FrameStep::Kind::kNotRunning, member.id, frame);
  }
  // A partition also loses the frames that were in flight when it began.
  if (!links.passes(frame.from, member.id)) return lose(FrameStep::Kind::kCut, member.id, frame);
  stir(mark_of(frame));
  if (member.is_paused) {
    const bool has_room = put_in_inbox(member, frame);
    if (!has_room) return lose(FrameStep::Kind::kNoRoom, member.id, frame);
    return tell_frame(FrameStep::Kind::kWaits, member.id, frame);
  }
  ++counts.deliveries;
  hand_frame(member, frame);
  after_input(member);
}

void WorldImpl::hand_frame(Member& member, const Frame& frame) {
  const ActingNode acting(member.id);
  if (member.starter) return lose(FrameStep::Kind::kNotRunning, member.id, frame);
  const Member& sender = *members[frame.from.value()];
  if (!sender.has_one_site() && !admits(member, sender.site, sender.roster.own_record()))
    return lose(FrameStep::Kind::kCut, member.id, frame);
  tell_frame(FrameStep::Kind::kArrived, member.id, frame);
  member.cpu.count_input();
  member.cpu.count_bytes(frame.bytes.size());
  if (!frame.is_corrupt) {
    member.node->on_message(frame.bytes);
    if (member.node->was_called()) {
      std::optional<NodeId>& caller = members[member.origin.value()]->starts.caller;
      caller = caller.value_or(frame.from);
    }
    return;
  }
  ++counts.corrupted;
  const node::NodeView before = member.node->view();
  const Instant deadline = member.node->next_deadline();
  member.node->on_message(frame.bytes);
  const bool left_trace = node::decode_frame(frame.bytes).ok() ||
                          !(member.node->view() == before) ||
                          member.node->next_deadline() != deadline;
  observers.tell<&WorldObserver::on_corrupted>(now, frame.from, member.id, frame.bytes.view(),
                                               left_trace);
}

// --- Clogged links ---

void WorldImpl::clog_up(NodeId to, Frame frame) {
  std::vector<Frame>& waiting = clogged[{frame.from, to}];
  if (waiting.size() >= kClogged) return lose(FrameStep::Kind::kNoRoom, to, frame);
  ++counts.waited;
  tell_frame(FrameStep::Kind::kWaits, to, frame);
  waiting.push_back(std::move(frame));
}

bool WorldImpl::unclog(NodeId from, NodeId to) {
  if (!links.unclog(from, to)) return false;
  std::vector<Frame> waiting = std::exchange(clogged[{from, to}], {});
  std::ranges::stable_sort(waiting, {}, &Frame::number);
  for (Frame& frame : waiting) deliver_in(Duration(), to, std::move(frame));
  return true;
}

}  // namespace vesper::sim
