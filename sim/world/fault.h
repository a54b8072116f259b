// Injected faults, and their ends, as values. World reports each one to its observers when it
// happens, and adds it to the run's hash. Only describe() puts faults into words, so that the words
// can change without changing a hash.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/check.h"
#include "core/base/large_variant.h"
#include "core/base/types.h"
#include "sim/world/config.h"
#include "sim/world/marks.h"

namespace vesper::sim {

// Describes one kind of a fault that has no values besides its nodes. A new kind goes last in its
// enum, because the kind's number is hashed, and does not compile without a case in row_of().
struct FaultRow {
  const char* text;  // for traces and reports; each {} stands for a node
  // Unset for the end of a fault, and for a fault that is counted only when it takes effect.
  std::optional<Mark> mark = std::nullopt;
  // The group in which a hunt counts the fault for each transient state of the struck node.
  std::optional<Strike> strike = std::nullopt;
};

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
inline FaultRow row_of(LinkFault::Kind kind) {
  using enum LinkFault::Kind;
  switch (kind) {
    case kCut:
      return {"cut {} -> {}", Mark("one direction cut"), Strike::kCut};
    case kMended:
      return {"mend {} -> {}"};
    case kClogged:
      return {"clog {} -> {}", Mark("link clogged")};
    case kUnclogged:
      return {"unclog {} -> {}"};
    case kChanged:
      return {"link {} -> {}", std::nullopt, Strike::kBadLink};
    case kReplayed:
      return {"replay {} -> {}"};
    case kStray:
      return {"stray {} -> {}"};
  }
  VESPER_UNREACHABLE();
}

// A change to all links.
struct NetworkFault {
  enum class Kind : std::uint8_t {
    kChanged,
    kHealed,    // partitions, cuts and clogs ended
    kReleased,  // held messages were sent
  };
  Kind kind = Kind::kChanged;
};
inline FaultRow row_of(NetworkFault::Kind kind) {
  using enum NetworkFault::Kind;
  switch (kind) {
    case kChanged:
      return {"network", Mark("network changed")};
    case kHealed:
      return {"heal"};
    case kReleased:
      return {"release"};
  }
  VESPER_UNREACHABLE();
}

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
    kMounted,       // its volume appears over the directory of its running process
    kBootstrapped,  // it begins a second cluster, because all data is on volumes that are missing
    kCopiedBack,    // the operator has copied the directory beneath its mount point to its volume
    kAskedToBootstrap,
    kMarkerRefused,  // its disk has refused the marker of a covered directory
    kVolumeCopied,
    kRolledBack,  // its volume has the files of its last copy again
    kUnplugged,   // from the network
    kPluggedIn,
  };
  Kind kind = Kind::kCrashed;
  NodeId node;
};
inline FaultRow row_of(ProcessFault::Kind kind) {
  using enum ProcessFault::Kind;
  switch (kind) {
    case kStarted:
      return {"start {}"};
    case kRestarted:
      return {"restart {}"};
    case kCrashed:
      return {"crash {}", std::nullopt, Strike::kCrash};
    case kPaused:
      return {"pause {}", std::nullopt, Strike::kPause};
    case kResumed:
      return {"resume {}"};
    case kTimerFired:
      return {"timeout of {}"};
    case kAltered:
      return {"alter {}"};
    case kWiped:
      return {"wipe {}", Mark("disk wiped")};
    case kSlowed:
      return {"slow down {}", Mark("node slowed"), Strike::kSlowness};
    case kAskedToRaise:
      return {"raise the version at {}"};
    case kTerminated:
      return {"stop {}", std::nullopt, Strike::kStop};
    case kExited:
      return {"exit of {}"};
    case kRestored:
      return {"restore {}"};
    case kForced:
      return {"force a new cluster at {}"};
    case kUnlinked:
      return {"delete the files of {}"};
    case kCloned:
      return {"clone {}", Mark("machine cloned")};
    case kCloneEnded:
      return {"end the clone of {}"};
    case kMoved:
      return {"move {}", Mark("machine moved")};
    case kDetached:
      return {"detach the volume of {}"};
    case kReattached:
      return {"return the old volume of {}"};
    case kImpersonated:
      return {"an impostor asks to replace {}"};
    case kMounted:
      return {"mount the volume over the directory of {}", Mark("volume mounted late")};
    case kBootstrapped:
      return {"{} bootstraps a second cluster",
              Mark("cluster bootstrapped beside missing volumes")};
    case kAskedToBootstrap:
      return {"vesperctl init at {}"};
    case kMarkerRefused:
      return {"refuse the marker of {}"};
    case kVolumeCopied:
      return {"copy the volume of {}"};
    case kRolledBack:
      return {"roll the volume of {} back", Mark("volume rolled back")};
    case kUnplugged:
      return {"unplug {}"};
    case kPluggedIn:
      return {"plug {} in"};
    case kCopiedBack:
      return {"copy the covered directory of {} to its volume", Mark("covered directory copied")};
  }
  VESPER_UNREACHABLE();
}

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
inline FaultRow row_of(DiskFault::Kind kind) {
  using enum DiskFault::Kind;
  switch (kind) {
    case kChanged:
      return {"disk of {}", Mark("disk slowed")};
    case kStalled:
      return {"stall the disk of {}", Mark("disk stalled"), Strike::kDiskStall};
    case kMended:
      return {"mend the disk of {}"};
    case kHasRoom:
      return {"disk of {} has room"};
  }
  VESPER_UNREACHABLE();
}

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

struct Fault final
    : std::variant<Partition, LinkFault, NetworkFault, ProcessFault, TransferAsked, MembersWanted,
                   DiskFault, DiskFilled, DiskRefuses, WriteAimedAt, BytesDamaged, WriteMisdirected,
                   WriteLost, NameChanged, ClockFault> {
  Fault() = default;
  VESPER_LARGE_VARIANT(Fault);
};

// "partition n0 n1 | n2 n3 n4", "crash n2", ...
std::string describe(const Fault& fault);

// A hash of all fields, for the run's hash.
std::uint64_t hash_of(const Fault& fault);

}  // namespace vesper::sim
