#include "sim/replay/diagnosis.h"

#include <algorithm>
#include <ranges>

namespace vesper::sim {

namespace {

using Loss = FrameStep::Kind;

Instant start_of(const Survey* life) {
  return life->steps.front();
}

// The last life that has begun by then, or nullptr.
Survey* life_at(const Diagnosis::Node& node, Instant at) {
  const auto later = std::ranges::upper_bound(node.lives, at, {}, start_of);
  return later == node.lives.begin() ? nullptr : *std::prev(later);
}

// The frame has arrived, but no recording has sent it.
void note_unknown_frame(Diagnosis::Node& sender, const FrameEnd& frame) {
  Survey* const life = life_at(sender, frame.at());
  if (life == nullptr) {
    sender.begins_unrecorded = true;
  } else if (frame.at() < life->steps.back() + life->patience()) {
    life->end = std::max(life->end, frame.at());
  } else if (frame.life->has_step_between(life->steps.back(), frame.at() - life->patience())) {
    life->is_heard_later = true;
  }
}

bool is_stalled(const Survey& life, Instant at) {
  return std::ranges::any_of(life.stalls, [&](std::size_t step) {
    return life.steps[step] <= at && at < life.steps[step + 1];
  });
}

std::optional<Loss> loss_of(const FrameEnd& frame, const Diagnosis& found) {
  const Diagnosis::Node& receiver = found.nodes.at(frame.peer);
  const Survey* const life = life_at(receiver, frame.at());
  if (life == nullptr)
    return receiver.begins_unrecorded ? std::nullopt : std::optional(Loss::kNotRunning);
  // A sender gives up its connection to a node that does not answer, so the link is not to blame.
  if (is_stalled(*life, frame.at())) return Loss::kNotRunning;
  if (frame.at() + life->patience() < life->end) return Loss::kDropped;
  const bool may_run = life->is_heard_later ||
                       (life == receiver.lives.back() && life->end + life->patience() > found.end);
  return may_run ? std::nullopt : std::optional(Loss::kNotRunning);
}

// Whether the frame was lost or very late, although its receiver ran.
bool is_blocked(const FrameEnd* frame) {
  if (frame->other == nullptr) return frame->loss == Loss::kDropped;
  const Duration margin = frame->life->patience() / 2;
  return frame->other->life->has_step_between(frame->at() + margin, frame->other->at() - margin);
}

// `frames`: all that one life has sent to one peer.
void find_broken_link(std::span<const FrameEnd* const> frames, Diagnosis& found) {
  using enum LinkFault::Kind;
  const Survey& sender = *frames.front()->life;
  const NodeId to = frames.front()->peer;
  // A node without a leader asks for votes at least this often. A longer silence proves nothing.
  const Duration silence = sender.config.raft.election_timeout_max * 2;
  const auto is_same_run = [&](const FrameEnd* a, const FrameEnd* b) {
    return is_blocked(a) == is_blocked(b) && b->at() - a->at() < silence;
  };
  for (const auto run : frames | std::views::chunk_by(is_same_run)) {
    const Instant first = run.front()->at();
    Instant last = run.back()->at();
    if (!is_blocked(run.front()) || last - first < sender.patience()) continue;
    const bool is_cut = std::ranges::contains(run, nullptr, &FrameEnd::other);
    found.links.emplace(first, LinkFault{is_cut ? kCut : kClogged, sender.config.id, to});
    const FrameEnd* const next = run.end() == frames.end() ? nullptr : *run.end();
    if (next != nullptr && next->other != nullptr && next->at() - last < silence) {
      last = next->other->at();
    } else if (last + silence > found.end) {
      continue;
    }
    found.links.emplace(last, LinkFault{is_cut ? kMended : kUnclogged, sender.config.id, to});
  }
}

}  // namespace

Diagnosis diagnose(std::span<Survey> lives) {
  Diagnosis found;
  for (Survey& life : lives) {
    life.end = life.steps.back();
    found.end = std::max(found.end, life.end);
    found.nodes[life.config.id].lives.push_back(&life);
    for (const FrameEnd& frame : life.sent) found.nodes.try_emplace(frame.peer);
  }
  for (Diagnosis::Node& node : found.nodes | std::views::values) {
    std::ranges::stable_sort(node.lives, {}, start_of);
    node.begins_unrecorded = node.lives.empty();
  }
  for (const Survey& life : lives) {
    for (const FrameEnd& frame : life.received) {
      if (frame.other == nullptr) note_unknown_frame(found.nodes[frame.peer], frame);
    }
  }
  for (Survey& life : lives) {
    std::map<NodeId, std::vector<const FrameEnd*>> links;
    for (FrameEnd& frame : life.sent) {
      if (frame.other == nullptr) frame.loss = loss_of(frame, found);
      links[frame.peer].push_back(&frame);
    }
    for (const auto& frames : links | std::views::values) find_broken_link(frames, found);
  }
  return found;
}

}  // namespace vesper::sim
