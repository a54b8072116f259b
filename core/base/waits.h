// Lets the simulator scale core's built-in waits (timeouts and intervals that have no option), as
// FoundationDB's "buggify" does. Scaling provokes races that need an unusual ratio of two waits. It
// also lets long waits expire within a short simulated run. A real node scales nothing.
//
// Safety must not depend on the length of any wait here. A duration on which a guarantee depends,
// such as a read lease, is derived directly from Raft's timeouts and has no WaitKind. Durations
// that only size a window or limit the rate of log lines have no WaitKind either.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/time.h"

namespace vesper {

// If the ratio between two waits must not change, both have the same kind, so that they are scaled
// together. sim/scenario/knobs.cc describes each kind.
enum class WaitKind : std::uint8_t {
  kTransfer,
  kReadRepeat,
  kLossCheck,
  kSnapshotKept,
  kBatching,
  kWriteRetry,
  kWriteRepeat,
  kKeepAliveRepeat,
  kLeaseRetry,
  kLeaseClock,
  kMemberRepeat,
  kLimits,
  kMeasure,
  kDiskRetry,
  kHungDisk,
  kSlowWrite,
  kPatience,
  kProbation,
  kQuestion,
  kTransferPause,
  kSickFollower,
  kFollowerProbe,
  kIdle,
  kLeaderless,
  kStall,
  kBlocking,
  kBackup,
  kScrub,
  kFreeing,
  kPoll,
  kPressure,
  kDeadlineGrace,
  kDrain,
  kNotice,
  kReplacement,
  kCount,
};

// A wait whose length is a constant, and is not derived from Raft's timeouts.
struct FixedWait {
  WaitKind kind;
  Duration real;
};

struct WaitScales {
  // The scale of each WaitKind, in percent. 0 means unscaled, like 100.
  std::array<std::uint16_t, static_cast<std::size_t>(WaitKind::kCount)> percents{};

  constexpr Duration of(WaitKind kind, Duration real) const {
    const std::uint16_t percent = percents[static_cast<std::size_t>(kind)];
    return percent == 0 ? real : real * percent / 100;
  }
  constexpr Duration of(FixedWait wait) const { return of(wait.kind, wait.real); }
};

}  // namespace vesper
