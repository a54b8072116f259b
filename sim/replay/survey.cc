#include "sim/replay/survey.h"

#include <algorithm>

#include "core/record/values.h"

namespace vesper::sim {

namespace {

// A recording may contain any numbers. Within these bounds, sums of times do not overflow.
constexpr Instant kReadingMost = Instant::from_nanoseconds(std::int64_t{1} << 59);
constexpr Duration kOriginMost = Duration::nanoseconds(std::int64_t{1} << 62);
// A busy machine often delays a process by a part of a heartbeat interval.
constexpr std::int64_t kStallHeartbeats = 2;

class Surveyor final : public Narrator {
 public:
  explicit Surveyor(Survey& survey) : survey_(survey) {}

  void read_clock(Instant reading) override {
    now_ = std::clamp(reading, now_, kReadingMost);
    std::vector<Instant>& steps = survey_.steps;
    if (steps.size() > step_) return;
    // The first deadline is skipped, because a long recovery passes it.
    if (steps.size() > 1 && (now_ - std::max(deadline_, steps.back())) / kStallHeartbeats >
                                survey_.config.raft.heartbeat_interval) {
      survey_.stalls.push_back(steps.size() - 1);
    }
    steps.resize(step_ + 1, now_);
  }
  void sent(NodeId to, ByteView frame) override { survey_.sent.push_back(end_of(frame, to, to)); }
  void received(NodeId from, ByteView frame) override {
    survey_.received.push_back(end_of(frame, survey_.config.id, from));
  }

  // An input asks for a turn at once. So only a turn sets a later deadline.
  void end_step(const Replayed& so_far) {
    const bool was_turn = std::exchange(turns_, so_far.turns) != so_far.turns;
    if (survey_.steps.size() > step_) deadline_ = was_turn ? so_far.deadline : now_;
    ++step_;
  }
  void finish() {
    if (!survey_.steps.empty()) survey_.steps.resize(step_, now_);
  }

 private:
  FrameEnd end_of(ByteView frame, NodeId to, NodeId peer) const {
    constexpr std::size_t kKindAt = 4;  // see core/node/api/wire.h
    return {.hash = node::hash_of_frame(to, frame),
            .step = step_,
            .peer = peer,
            .is_of_raft = frame[kKindAt] == std::byte{1}};
  }

  Survey& survey_;
  std::size_t step_ = 0;
  std::uint64_t turns_ = 0;
  Instant deadline_;
};

}  // namespace

bool Survey::has_step_between(Instant from, Instant to) const {
  const auto next = std::ranges::lower_bound(steps, from);
  return next != steps.end() && *next <= to;
}

Result<Survey> survey(ByteView file, const ReplayOptions& options) {
  Survey found{.file = file};
  Surveyor surveyor(found);
  const auto opened = NodeReplay::open(file, options, surveyor);
  if (!opened.ok()) return opened.error();
  NodeReplay& replay = *opened.value();
  found.config = replay.config();
  found.config.clock_origin = std::clamp(found.config.clock_origin, Duration(), kOriginMost);
  while (replay.step()) surveyor.end_step(replay.so_far());
  surveyor.finish();
  found.has_exited = replay.so_far().has_ended;
  found.records = replay.so_far().events;
  return found;
}

}  // namespace vesper::sim
