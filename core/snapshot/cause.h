// Why a node has a new snapshot.
#pragma once

#include <array>
#include <cstdint>

#include "core/base/reason.h"

namespace vesper::node {

enum class SnapshotCause : std::uint8_t {
  kLoaded,
  kReceived,
  kLogGrew,
  kStoreShrank,
  kDiskSpace,
  kPeerDiskSpace,
  kRequested,
};

inline constexpr auto kSnapshotCauses = std::to_array<Reason>({
    {"loaded", "the node has started"},
    {"received", "the leader sent its state"},
    {"log_grew", "the log has grown"},
    {"store_shrank", "the store has shrunk"},
    {"disk_space", "disk space is short"},
    {"peer_disk_space", "a member's disk is full"},
    {"requested", "a client has asked"},
});

constexpr const char* describe(SnapshotCause why) {
  return kSnapshotCauses.at(static_cast<std::size_t>(why)).text;
}

}  // namespace vesper::node
