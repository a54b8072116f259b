// Names the limits that make an overloaded node refuse a request. A refused request has no effect.
#pragma once

#include <array>
#include <cstdint>

#include "core/base/reason.h"

namespace vesper::node {

enum class Overload : std::uint8_t {
  kRequests,
  kWrites,
  kReads,
  kDeadline,
  kCommit,
  kApply,
  kMemory,
  kDisk,
  kBackups,
  kInProgress,
};

inline constexpr auto kOverloads = std::to_array<Reason>({
    {"requests", "too many requests wait"},
    {"writes", "earlier writes wait for the log"},
    {"reads", "too many reads wait for a quorum"},
    {"deadline", "the queue is longer than the client's deadline"},
    {"commit", "earlier entries wait for a quorum"},
    {"apply", "committed entries wait to be applied"},
    {"memory", "memory is short"},
    {"disk", "the WAL waits for the disk"},
    {"backups", "too many backups are open"},
    {"in_progress", "the same operation is in progress"},
});

constexpr const char* describe(Overload why) {
  return kOverloads.at(static_cast<std::size_t>(why)).text;
}

}  // namespace vesper::node
