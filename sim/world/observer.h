// The interface for watching a simulated world. The checkers, the history and the trace implement
// it; the core does not know them. World calls all observers in the same order. An observer never
// calls back. All instants are the world's time, which starts at 0; a node's own clock may differ.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "core/node/api/environment.h"
#include "core/node/api/wire.h"
#include "core/raft/ready.h"
#include "sim/world/config.h"
#include "sim/world/fault.h"
#include "sim/world/machine_id.h"

namespace vesper::node {
class Node;
}

namespace vesper::service {
struct Reply;
}

namespace vesper::sim {

using ClientId = StrongId<struct ClientIdTag>;
using OperationId = StrongId<struct OperationIdTag>;

enum class OperationKind : std::uint8_t { kGet, kPut, kRegister, kCall };

// One operation of a client, and the first node that it asks. The redirects that the client
// follows are a part of the operation. So are all attempts of a put with a session.
struct Operation {
  OperationId id;
  ClientId client;
  NodeId node;
  OperationKind kind = OperationKind::kGet;
  std::string_view key;
  std::string_view value;  // kPut
  std::optional<kv::IdempotencyKey> once;
  const node::Request* call = nullptr;  // kCall, which only the replay of a recording has
};

// One step of a frame's way from node to node.
struct FrameStep {
  enum class Kind : std::uint8_t {
    kSent,
    kRepeated,    // the network sends an earlier frame once more, as a new one
    kWaits,       // in a clogged link, or at a paused process
    kArrived,     // the node gets it
    kDropped,     // lost by chance, or because a scenario says so
    kCut,         // lost: the link is cut
    kNotRunning,  // lost: the receiver is down or has stopped
    kNoRoom,      // lost: too many frames wait
    kDeparted,    // its last byte has left the queue of a link with a bandwidth
  };
  Kind kind = Kind::kSent;
  std::uint64_t number = 0;  // of the frame: 1, 2, ... in the order of sending
  NodeId from;
  NodeId to;
  ByteView bytes;
  std::uint64_t original = 0;  // kRepeated: the earlier frame's number
  bool is_corrupt = false;     // its bytes were changed on the way
  Duration queued;             // kDeparted: since it was sent
};

// What an entry has done to the model of the store.
struct StoreChange {
  Index entry;
  const kv::Operation& operation;
  kv::Revision revision = 0;  // after it
  std::size_t rules = 0;      // changes of the access rules so far
  std::vector<kv::Event> events;
};

// A store's keys, leases and users, without its history.
struct StoreContents {
  kv::Revision revision = 0;
  std::uint64_t hash = 0;
  bool operator==(const StoreContents&) const = default;
};

// Both in sim/service/call.h.
struct Attempt;
struct CallStep;
struct ClientStep;  // sim/service/client_step.h
class SimDisk;

class WorldObserver {
 public:
  virtual ~WorldObserver() = default;

  // Before all other calls.
  virtual void on_world(const WorldConfig& /*config*/) {}

  // --- Machines and volumes. An id begins on the own volume of its first machine (machine_id.h).
  // The machine of `former` goes on under the id `node`. Neither id has a process at this moment.
  virtual void on_renamed(Instant /*at*/, NodeId /*former*/, NodeId /*node*/) {}
  // From now on, the calls for this node concern this volume. The node is down.
  virtual void on_volume(Instant /*at*/, NodeId /*node*/, VolumeId /*volume*/) {}

  // --- Namesakes: processes whose id names another machine (world_members.cc). An observer that
  // follows machines gets all events of a namesake. The others see a process that is starting.
  virtual bool follows_machines() const { return false; }
  // Only for observers that follow machines, in place of on_renamed: the machines that these two
  // ids name exchange them. The machine of `former` has no process; the other's process goes on.
  virtual void on_swapped(Instant /*at*/, NodeId /*former*/, NodeId /*node*/) {}
  // Likewise. The Node or NodeView of the next call is a namesake's, whose machine is known as
  // `machine`. After that call, `machine` is empty again.
  virtual void on_namesake(std::optional<NodeId> /*machine*/) {}

  // --- Lives. A life is one run of a node's process: from start and open to a crash.
  virtual void on_start(Instant /*at*/, NodeId /*node*/, std::uint64_t /*life*/) {}
  // open succeeded. The node's view shows what was on the disk, before any turn.
  virtual void on_opened(Instant /*at*/, const node::Node& /*node*/) {}
  virtual void on_crash(Instant /*at*/, NodeId /*node*/) {}
  // open failed, or the running node stopped itself. It can be crashed and started again.
  virtual void on_stopped(Instant /*at*/, NodeId /*node*/, const Error& /*reason*/) {}
  // The node's volume is empty now, and the node is down.
  virtual void on_wipe(Instant /*at*/, NodeId /*node*/) {}
  // Its disk has a directory from a backup now, which must begin so. The node is down.
  virtual void on_directory_restored(Instant /*at*/, const storage::Identity& /*identity*/,
                                     const StoreContents& /*promised*/) {}
  // A fault changed its state in memory.
  virtual void on_altered(Instant /*at*/, NodeId /*node*/) {}
  // The process is suspended, as by SIGSTOP.
  virtual void on_pause(Instant /*at*/, NodeId /*node*/) {}

  // --- What a node does: see Observer in core/node/api/environment.h.
  virtual void on_ready(Instant /*at*/, const node::NodeView& /*view*/,
                        const raft::Ready& /*ready*/) {}
  virtual void on_send(Instant /*at*/, const node::NodeView& /*view*/,
                       const raft::Message& /*message*/) {}
  virtual void on_log_submitted(Instant /*at*/, const node::NodeView& /*view*/,
                                std::uint64_t /*ticket*/, WriteId /*last*/) {}
  // The disk completed the log batch `ticket`: its writes are durable from now on, but the node
  // does not know it yet.
  virtual void on_log_durable(Instant /*at*/, NodeId /*node*/, std::uint64_t /*ticket*/) {}
  virtual void on_applied(Instant /*at*/, const node::NodeView& /*view*/,
                          const raft::Entry& /*entry*/, const node::Applied& /*applied*/) {}
  virtual void on_restored(Instant /*at*/, const node::NodeView& /*view*/, LogPosition /*last*/,
                           std::uint64_t /*state_hash*/) {}
  virtual void on_configuration(Instant /*at*/, const node::NodeView& /*view*/, Index /*index*/,
                                const raft::Configuration& /*configuration*/) {}
  virtual void on_node_event(Instant /*at*/, const node::NodeEvent& /*event*/) {}
  // A turn is over, and the node goes on. Its service has not run yet.
  virtual void on_turn_end(Instant /*at*/, const node::Node& /*node*/, const SimDisk& /*disk*/) {}
  // The turn has cost time (CpuSpec): the node takes no other until that has passed.
  virtual void on_busy(Instant /*at*/, NodeId /*node*/, Duration /*lasts*/) {}
  // A request was handed to the node; the node answered it, even if its client no longer waits. The
  // id is the one that the node uses.
  virtual void on_request_taken(Instant /*at*/, NodeId /*node*/, RequestId /*request*/) {}
  // The same with its content. `operation` is 0 if the member's service asks.
  virtual void on_submitted(Instant /*at*/, NodeId /*node*/, RequestId /*id*/,
                            const node::Request& /*request*/, OperationId /*operation*/) {}
  virtual void on_request_answered(Instant /*at*/, NodeId /*node*/, RequestId /*request*/,
                                   const node::Answer& /*answer*/) {}

  // --- The disk: a fault damaged stored data of this node.
  virtual void on_damage(Instant /*at*/, NodeId /*node*/) {}
  // The disk returned an injected error to the node.
  virtual void on_disk_error(Instant /*at*/, NodeId /*node*/, DiskOperation /*operation*/) {}

  // --- The clock: it jumped ahead; it stopped, or runs again.
  virtual void on_clock_jumped(Instant /*at*/, Duration /*by*/) {}
  virtual void on_clock_stopped(Instant /*at*/, NodeId /*node*/, bool /*stands_still*/) {}

  // --- The network
  virtual void on_frame(Instant /*at*/, const FrameStep& /*step*/) {}
  // A node got a corrupted frame. left_trace: it accepted the frame, or its state changed.
  virtual void on_corrupted(Instant /*at*/, NodeId /*from*/, NodeId /*to*/, ByteView /*frame*/,
                            bool /*left_trace*/) {}

  // --- Clients. Each operation is invoked once, then answered once or given up once.
  virtual void on_invoke(Instant /*at*/, const Operation& /*operation*/) {}
  // A further attempt of a put: an earlier one failed, or is not answered yet.
  virtual void on_retry(Instant /*at*/, OperationId /*id*/, NodeId /*node*/) {}
  // The attempt was redirected to this node, and the client sends its request there.
  virtual void on_redirect(Instant /*at*/, OperationId /*id*/, NodeId /*node*/) {}
  // The client asks for a session. This is not an operation: the history cannot check its answer.
  virtual void on_register(Instant /*at*/, ClientId /*client*/, NodeId /*node*/) {}
  virtual void on_answer(Instant /*at*/, OperationId /*id*/, const node::Answer& /*answer*/) {}
  // The client stopped waiting: a put may or may not take effect, now or later.
  virtual void on_give_up(Instant /*at*/, OperationId /*id*/) {}
  // An attempt is over: it can no longer reach a node. The last attempt may end long after the
  // operation was answered.
  virtual void on_try_end(Instant /*at*/, OperationId /*id*/) {}
  // A random client takes a turn, or makes a further call in it. `group`: its place in
  // WorldConfig::clients; none: it is a client of the service.
  virtual void on_client_turn(Instant /*at*/, std::optional<std::uint32_t> /*group*/,
                              const ClientTurn& /*turn*/) {}
  // A client of WorldConfig::clients skips a turn, because it still waits for an answer.
  virtual void on_skipped_turn(Instant /*at*/, ClientId /*client*/) {}
  // Such a client begins no call, because its member refuses the connection.
  virtual void on_refused_connection(Instant /*at*/, ClientId /*client*/) {}
  virtual void on_call_step(Instant /*at*/, const CallStep& /*step*/) {}
  virtual void on_client_step(Instant /*at*/, const ClientStep& /*step*/) {}
  // A member's service gives this reply to the transport.
  virtual void on_reply(Instant /*at*/, const Attempt& /*attempt*/,
                        const service::Reply& /*reply*/) {}

  // --- The store. Only runs that keep a model of it tell this (sim/check/clients/calls.h).
  virtual void on_store_change(Instant /*at*/, const StoreChange& /*change*/) {}

  // --- A step of a call at this member's service, for people.
  virtual void on_note(Instant /*at*/, NodeId /*node*/, const std::string& /*text*/) {}

  // --- Faults and their ends.
  virtual void on_fault(Instant /*at*/, const Fault& /*fault*/) {}

  // One event is over: every node is between turns.
  virtual void on_event_end(Instant /*at*/, std::uint64_t /*event*/) {}
};

}  // namespace vesper::sim
