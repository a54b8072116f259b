// Injected faults, and their ends, as values. World reports each one to its observers when it
// happens, and adds it to the run's hash. Only describe() puts faults into words, so that the words
// can change without changing a hash.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/types.h"
#include "sim/world/config.h"

namespace vesper::sim {

// --- Links ---

struct Partition {
  std::vector<std::vector<NodeId>> groups;
  bool is_end = false;  // one group has all machines
};
// One direction between two nodes.
struct LinkFault {
  enum class Kind : std::uint8_t {
    kCut,
    kMended,
    kClogged,
    kUnclogged,
    kChanged,   // new delay or loss settings
    kReplayed,  // old messages arrived again
    kStray,     // messages from another cluster arrived
  };
  Kind kind = Kind::kCut;
  NodeId from;
  NodeId to;
};
// A change to all links.
struct NetworkFault {
  enum class Kind : std::uint8_t {
    kChanged,
    kHealed,    // partitions, cuts and clogs ended
    kReleased,  // held messages were sent
  };
  Kind kind = Kind::kChanged;
};

// --- Processes and members ---

struct ProcessFault {
  enum class Kind : std::uint8_t {
    kStarted,  // the first start of a machine that joins
    kRestarted,
    kCrashed,
    kPaused,
    kResumed,
    kTimerFired,
    kAltered,       // its memory was changed
    kWiped,         // its disk was emptied
    kSlowed,        // how late it reacts was changed
    kAskedToRaise,  // the cluster version
    kTerminated,    // a graceful stop begins
    kExited,        // and ends
    kRestored,      // its directory is replaced by one from a backup
    kForced,        // its next start forces a new cluster
    kUnlinked,      // its files are deleted while it runs
    kCloned,        // a copy of its machine starts
    kCloneEnded,
    kMoved,     // to another address
    kDetached,  // its volume is gone, and may return
    kReattached,
    kImpersonated,  // an empty node elsewhere asks to replace it
  };
  Kind kind = Kind::kCrashed;
  NodeId node;
};
// An operator asks the leader to transfer leadership.
struct TransferAsked {
  NodeId node;
  std::optional<NodeId> to;
};
// An operator starts to change the voters to these.
struct MembersWanted {
  std::vector<NodeId> voters;
};

// --- Disks ---

struct DiskFault {
  enum class Kind : std::uint8_t {
    kChanged,  // its speed
    kStalled,
    kMended,  // stalls and errors ended
    kHasRoom,
  };
  Kind kind = Kind::kChanged;
  NodeId node;
};
struct DiskFilled {
  NodeId node;
  std::uint64_t bytes = 0;  // free space
  bool is_in_place = false;
};
// The next such operation fails; with `lasts`, every one from now on.
struct DiskRefuses {
  NodeId node;
  DiskOperation operation = DiskOperation::kSync;
  bool lasts = false;
};
// The next record that the log writes will go to a wrong place, or be lost.
struct WriteAimedAt {
  NodeId node;
  bool is_lost = false;
};

struct FilePlace {
  std::string file;
  std::uint64_t offset = 0;
};
// Stored bytes were changed, or became unreadable.
struct BytesDamaged {
  NodeId node;
  FilePlace at;
};
struct WriteMisdirected {
  NodeId node;
  FilePlace from;
  FilePlace to;
};
struct WriteLost {
  NodeId node;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
};
// A file disappeared, or a removed file came back.
struct NameChanged {
  NodeId node;
  std::string file;
  bool is_back = false;
};

// --- Clocks ---

struct ClockFault {
  NodeId node;
  ClockChange change;
};

using Fault = std::variant<Partition, LinkFault, NetworkFault, ProcessFault, TransferAsked,
                           MembersWanted, DiskFault, DiskFilled, DiskRefuses, WriteAimedAt,
                           BytesDamaged, WriteMisdirected, WriteLost, NameChanged, ClockFault>;

// "partition n0 n1 | n2 n3 n4", "crash n2", ...
std::string describe(const Fault& fault);

// A hash of all fields, for the run's hash.
std::uint64_t hash_of(const Fault& fault);

}  // namespace vesper::sim
