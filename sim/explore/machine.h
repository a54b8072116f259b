// One node in an exploration: the production Raft, the contents of its disk, and its unfinished
// writes with the messages that wait for them. A value: each input makes a new one. step() drives
// Raft as node::Replication does, one turn per input, and checks what is visible at one node.
// Catalog stores the machines and the results, so that each is computed only once.
//
// There is no time here: timers fire when the exploration says so. Before each input, the node's
// clock moves forward so far that every comparison with an earlier reading has the same result:
//   - A follower or candidate moves by the minimum election timeout. So it never ignores a vote
//     request because it recently heard from a leader. (To ignore a request is to lose it.)
//   - A leader moves by one heartbeat interval, which is 1 ns. So it may always resend lost
//     appends. For check-quorum it has always heard from its quorum recently, until kStepDown.
// So times decide nothing, and two machines that differ only in times are equal.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/raft/raft.h"
#include "sim/explore/bounds.h"

namespace vesper::sim::explore {

// A write that is not on the disk yet.
struct PendingWrite {
  WriteId id;
  std::optional<raft::HardState> hard_state;
  std::optional<Index> truncate_from;
  std::vector<raft::Entry> entries;
  std::vector<raft::Message> messages;  // that wait for this write and all earlier ones

  // The number of records. They reach the disk one by one, and a crash can come between them.
  std::size_t records() const {
    return std::size_t{hard_state.has_value()} + std::size_t{truncate_from.has_value()} +
           entries.size();
  }
};

struct Disk {
  raft::HardState hard_state;
  std::vector<raft::Entry> log;  // from index 1
};

struct Machine {
  raft::Raft raft;
  Instant now;
  Disk disk;
  std::vector<PendingWrite> writes;
};

enum class InputKind : std::uint8_t {
  kMessage,
  kDisk,       // the oldest write completes
  kElection,   // its election timeout
  kHeartbeat,  // its heartbeat timer
  kStepDown,   // a leader has not heard from a majority for too long
  kPropose,    // a client's command
  kCrash,      // and restart; the first `kept` records of its writes reached the disk
};

struct Input {
  InputKind kind = InputKind::kMessage;
  const raft::Message* message = nullptr;  // kMessage
  std::uint32_t number = 0;                // kPropose: which command
  // For kCrash. With Disks::kPrompt also for other kinds: the node crashes after this many records.
  std::optional<std::size_t> kept;
};

struct Finding {
  std::string invariant;
  std::string detail;
};

struct Stepped {
  Machine machine;
  std::vector<raft::Message> sent;
  std::optional<Term> elected;     // became leader of this term, even if it crashed afterwards
  std::optional<Finding> finding;  // the first
};

Machine first_machine(const Bounds& bounds, NodeId id);
// nullopt: the machine cannot take this input.
std::optional<Stepped> step(const Bounds& bounds, const Machine& before, const Input& input);

// How many values of `kept` to try for a crash now. Order::kAny skips values that keep a whole
// write: the same machine results if that write completes first and the node crashes then, with
// more messages in flight.
std::size_t crash_points(const Bounds& bounds, const Machine& machine);

// `names` gives each node another id, as in Raft::encode_state.
void encode(const Machine& machine, std::span<const NodeId> names, std::vector<std::byte>& out);
void encode(const raft::Message& message, std::span<const NodeId> names,
            std::vector<std::byte>& out);

}  // namespace vesper::sim::explore
