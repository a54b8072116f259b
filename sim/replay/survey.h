// The times and the frames of one life of a node, from a first replay of its recording. A time line
// (timeline.h) needs them for all lives before it can draw any. alignment.h and diagnosis.h fill in
// the fields that depend on other lives.
#pragma once

#include <optional>
#include <vector>

#include "sim/replay/replay.h"

namespace vesper::sim {

struct Survey;

// A frame, as its sender or its receiver has recorded it.
struct FrameEnd {
  std::uint64_t hash = 0;  // of the bytes, which name both nodes
  std::size_t step = 0;
  NodeId peer;
  bool is_of_raft = false;

  std::optional<FrameStep::Kind> loss;  // at the sender; none: arrived, or the fate is unknown
  const Survey* life = nullptr;
  FrameEnd* other = nullptr;  // the same frame in the peer's recording
  std::uint64_t number = 0;   // at the sender: in the picture; 0: not drawn yet

  Instant at() const;
};

struct Survey {
  ByteView file;
  node::NodeConfig config;
  // For each NodeReplay::step(), the step's first reading of the clock, or else the next reading.
  // So a frame is sent after the time of its step, and received before the time of its step.
  // Empty: the node has never read its clock.
  std::vector<Instant> steps;
  std::vector<FrameEnd> sent;
  std::vector<FrameEnd> received;
  // The steps after which the process did not run until long after the node's deadline.
  std::vector<std::size_t> stalls;
  bool has_exited = false;
  std::uint64_t records = 0;

  // The last sign of the process. Another node may have a frame from a turn that a kill has cut.
  Instant end;
  // Other nodes hear of the node after `end`, and before its next recorded life.
  bool is_heard_later = false;

  // A delay below this limit is normal, and cannot cause an election.
  Duration patience() const { return config.raft.election_timeout_min; }
  bool has_step_between(Instant from, Instant to) const;
};

inline Instant FrameEnd::at() const {
  return life->steps[step];
}

// Errors: those of NodeReplay::open().
Result<Survey> survey(ByteView file, const ReplayOptions& options);

}  // namespace vesper::sim
