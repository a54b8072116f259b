// The parts of World and how they work together. Only World uses it. world.cc: the event loop and
// World's own functions. world_nodes.cc: starts, turns and crashes of nodes. world_frames.cc:
// frames between nodes. world_requests.cc: requests, answers and graceful stops. world_faults.cc:
// faults of disks and clocks. world_disasters.cc: restores and forced new clusters.
// world_limits.cc: the time that links, disks and processors take. world_sites.cc: copied and
// moved machines. world_replacements.cc: lost volumes and automatic replacements.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "core/node/members/roster.h"
#include "sim/world/clock.h"
#include "sim/world/cpu.h"
#include "sim/world/disasters.h"
#include "sim/world/disk.h"
#include "sim/world/event_queue.h"
#include "sim/world/frontend.h"
#include "sim/world/links.h"
#include "sim/world/marks.h"
#include "sim/world/observers.h"
#include "sim/world/old_frames.h"
#include "sim/world/pipe.h"
#include "sim/world/slots.h"
#include "sim/world/starter.h"

namespace vesper::sim {

struct WorldCounts {
  std::uint64_t events = 0;      // all events of the queue
  std::uint64_t deliveries = 0;  // frames that reached a node
  std::uint64_t corrupted = 0;   // frames that reached a node with changed bytes
  std::uint64_t replayed = 0;    // old frames that were sent again
  std::uint64_t waited = 0;      // frames that waited in a clogged link
  std::uint64_t delayed = 0;     // frames that a step has delayed, and that have arrived
  std::uint64_t lost_requests = 0;
  std::uint64_t lost_answers = 0;
  std::uint64_t timers = 0;
  std::uint64_t turns = 0;         // turns that had an event of their own
  std::uint64_t completions = 0;   // completed disk batches
  std::uint64_t client_steps = 0;  // events of requests, answers and client timers
  std::uint64_t faults = 0;
  std::uint64_t operations = 0;  // invoked
  std::uint64_t answered = 0;
  std::uint64_t successes = 0;  // successful answers, also if a get found no value
  std::uint64_t put_successes = 0;
  std::uint64_t calls = 0;             // that the store carried out or refused
  std::uint64_t keep_alives = 0;       // that found their lease
  std::uint64_t watched = 0;           // events that watchers got
  std::uint64_t denied = 0;            // operations and watchers that the access rules refused
  std::uint64_t found = 0;             // gets that were answered with a value
  std::uint64_t redirects = 0;         // answers that name another leader
  std::uint64_t unknown = 0;           // the outcome is unknown; not part of `answered`
  std::uint64_t overdue = 0;           // timed out at the client while a running node had them
  std::uint64_t transfers = 0;         // completed transfers of leadership
  std::uint64_t changes = 0;           // membership changes that an operator completed
  std::uint64_t retries = 0;           // attempts of a put after the first
  std::uint64_t repeated = 0;          // entries whose request number was already applied
  std::uint64_t refused = 0;           // entries that were refused by their session
  std::uint64_t follower_reads = 0;    // successful gets that any node could answer
  std::uint64_t doubts = 0;            // starts of a node whose log was shortened by damage
  std::uint64_t repairs = 0;           // ends of such a doubt: the log is repaired
  std::uint64_t served = 0;            // calls of the service that ended without an error
  std::uint64_t store_successes = 0;   // of clients with `calls`, `keepers` or `watchers`
  std::uint64_t store_refusals = 0;    // likewise, such as for a lease that does not exist
  std::uint64_t missed_transfers = 0;  // part of `transfers`: another node than the target won
  std::uint64_t queued = 0;            // frames that waited behind another for a link's bandwidth
  std::uint64_t overflows = 0;         // of such queues
  std::uint64_t late_turns = 0;        // that waited for a busy processor
  std::uint64_t clone_frames = 0;      // that a copy of a machine has sent to a running member
  std::uint64_t moves = 0;             // of machines, once the cluster has recorded them
};

// What happens to a frame that is about to be sent.
struct Fate {
  enum class Kind : std::uint8_t { kSend, kDrop, kHold, kDuplicate, kDelay };
  Kind kind = Kind::kSend;
  Duration delay;  // kDelay: in addition to the link's own delay
  // The sender stops after this frame: the rest of its turn has no effect. The code that sets this
  // must crash the sender when the event is over.
  bool ends_turn = false;
};

// Decides what happens to single messages. Once set, it is called for every frame between nodes.
class Interceptor {
 public:
  virtual ~Interceptor() = default;
  virtual Fate on_frame(const node::Frame& frame) = 0;
  // Whether it has begun to decide on messages, and goes on.
  virtual bool has_disturbing_rule() const { return false; }
};

// Whether a node crashes before or after this operation of its disk.
enum class DiskStop : std::uint8_t { kNone, kBefore, kAfter };

// Once set, it is called for every operation that a disk is about to carry out, in order.
class DiskWatcher {
 public:
  virtual ~DiskWatcher() = default;
  // If the result is not kNone, the watcher's owner must crash the node when the event is over.
  virtual DiskStop on_disk_op(NodeId node, storage::DiskLane lane, const storage::DiskOp& op) = 0;
};

// How a process that runs beside its volume gets back to it.
enum class VolumeReturn : std::uint8_t { kByMount, kByRestart };

class Clone;
class WorldImpl;

// One machine of the cluster: a node's process, and everything that outlives the process. It is the
// node's network, clients and observer, and forwards their calls to the world.
class Member final : public node::Network,
                     public node::Clients,
                     public node::Observer,
                     public DiskSchedule {
 public:
  Member(WorldImpl& world, NodeId id);

  void send(NodeId to, ByteView frame) override;
  void meet(const node::AddressRecord& record) override;
  void answer(RequestId request, const node::Answer& answer) override;
  void on_ready(const node::NodeView& view, const raft::Ready& ready) override;
  void on_send(const node::NodeView& view, const raft::Message& message) override;
  void on_log_submitted(const node::NodeView& view, std::uint64_t ticket, WriteId last) override;
  void on_restored(const node::NodeView& view, LogPosition last, std::uint64_t state_hash) override;
  void on_applied(const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_configuration(const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override;
  void on_event(const node::NodeEvent& event) override;
  void finish_in(storage::DiskLane lane, Duration after) override;
  void transfer(storage::DiskLane lane, std::uint64_t bytes, Duration then) override;
  // Of the node and its frontend. Requires: it is up.
  Instant next_deadline() const;
  bool runs() const { return node && !starter && !has_stopped; }
  // Whether its process runs on an empty directory, although its member's directory survives.
  bool is_off_volume() const { return detached_volume != nullptr; }
  bool has_one_site() const { return !clone && left_urls.empty(); }

  // Inputs that arrived while the process was paused.
  struct Frame {
    NodeId from;
    SharedBytes bytes;
    std::uint64_t number = 0;  // FrameStep::number
    bool is_corrupt = false;
    bool is_delayed = false;  // by a step
  };
  using Request = std::function<void()>;  // see World::receive
  using Input = std::variant<Frame, Request, storage::DiskDone>;
  // A frame in the queue of a link.
  struct Outgoing {
    Frame frame;
    node::Lane lane;
    Instant sent_at;
    Duration delay;  // of the link
    Duration extra;  // of an interceptor; later frames do not wait for it
  };
  struct Uplink {
    Pipe<node::Lane, Outgoing> pipe;
    std::array<std::uint64_t, 2> long_frame{};  // by lane: waiting bytes that do not count
  };
  // A disk batch, and what it takes after its bytes have passed.
  struct Transfer {
    storage::DiskLane lane;
    Duration latency;
  };
  // The part of a node's state that the world reads after every turn.
  struct Standing {
    node::Role role = node::Role::kFollower;
    Term term;
    Index commit;
    Index last;
    Index durable;
    Index configuration;
  };
  // A node finds damage when it opens its disk, and records it with the first write of its log.
  enum class Damage : std::uint8_t { kNone, kUnfound, kFound };

  const NodeId id;
  SimClock clock;
  SimDisk disk;
  Pipe<storage::DiskLane, Transfer> disk_pipe;
  std::map<NodeId, Uplink> uplinks;  // by receiver; only those that have had a bandwidth
  SimCpu cpu;
  RandomStream turn_delays;
  Duration turn_delay_max;
  std::unique_ptr<node::Node> node;  // nullptr: down
  // Until it is done, `node` is not opened: it rejects requests, and gets no frames.
  std::unique_ptr<Starter> starter;
  StartHistory starts;
  node::Roster roster;  // of its present life, or its last
  node::PeerClaim site{id, node::ProcessId(1), name_of(id)};
  std::set<std::string> left_urls;
  std::shared_ptr<Clone> clone;
  // The machine whose address and command line this one has (world_replacements.cc).
  NodeId origin = id;
  NodeId occupant = id;  // of an origin: the machine that has its address now
  std::unique_ptr<SimDisk> detached_volume;
  // Of an origin: the machine whose directory lies beside or beneath the volume, and is not in use.
  std::optional<NodeId> beside_volume;
  std::optional<VolumeReturn> volume_return;  // of an origin, while World::leave_volume lasts
  bool forces_new_cluster = false;            // at its next start
  Standing standing;                          // after its last turn
  std::uint32_t life = 0;
  bool is_paused = false;
  bool has_stopped = false;
  bool is_wiped = false;
  Damage damage = Damage::kNone;  // the latest damage to its disk
  bool is_turn_due = false;
  // It is about to crash in the middle of a turn: nothing that it sends leaves any more.
  bool is_silenced = false;
  Instant timer_at = Instant::never();  // in the world's time
  std::deque<Input> inbox;
  std::size_t inbox_traffic = 0;  // frames and requests in it
  Frontend* frontend = nullptr;
  std::map<RequestId, OperationId> frontend_puts;  // that wait for the node
  std::optional<std::uint32_t> terminated_life;    // the life in which the last graceful stop began
  std::optional<Duration> down_for;  // after a graceful stop; none: until it is restarted

 private:
  WorldImpl& world_;
};

// See World.
class WorldImpl {
 public:
  WorldImpl(WorldConfig config, Observers observers);
  ~WorldImpl();

  // world.cc
  void start();
  void step();
  void advance_to(Instant at);
  void after(Duration delay, std::function<void()> task);
  void stir(std::uint64_t word) { hash = mix64(hash, word); }
  void tell(const Fault& fault);
  Member& member(NodeId id) const { return *members[id.value()]; }

  // world_nodes.cc
  void preset_disks();
  void start_node(Member& member);
  void make_node(Member& member, const node::NodeConfig& node_config);
  void go_on_starting(Member& member);
  void hand_completion(Member& member, storage::DiskDone done);
  void crash(Member& member, CrashLoss loss,
             ProcessFault::Kind kind = ProcessFault::Kind::kCrashed);
  void wipe_disk(Member& member);
  void after_input(Member& member);
  void plan_turn(Member& member);
  void take_turn(Member& member);
  void note_standing(Member& member);
  void arm_timer(Member& member);
  void on_timer(const Event& event);
  void on_turn(const Event& event);
  void on_disk_done(const Event& event);
  bool stops_at_disk(Member& member, storage::DiskLane lane);
  void note_stop(Member& member, const Error& reason);
  // Reports the faults of its disk since the last call.
  void note_misdeeds(Member& member);
  void note_damage(Member& member);
  void feed(Member& member, Member::Input input);
  // What waits for a paused process is lost if it ends.
  void lose_inbox(Member& member);
  bool put_in_inbox(Member& member, Member::Input input);
  void count_verdict(Index index, kv::Verdict verdict);
  void note_members(const Member& seen);
  Member* leading_member() const;
  void note_roles_changed() {
    leader_now.reset();
    ++roles_version;
  }

  // world_frames.cc
  using Frame = Member::Frame;
  void send_frame(NodeId from, NodeId to, ByteView bytes);
  void transmit(NodeId to, Frame&& frame, Duration extra);
  void send_copy(NodeId to, Frame&& frame, Duration delay, Duration extra);
  // A new frame with the same bytes.
  Frame repeated(NodeId to, const Frame& original);
  void replay(NodeId from, NodeId to, const OldFrames::Wanted& which);
  void deliver_in(Duration after, NodeId to, Frame&& frame);
  void on_deliver(const Event& event);
  void clog_up(NodeId to, Frame frame);
  bool unclog(NodeId from, NodeId to);
  // Gives the frame to the node, without a turn.
  void hand_frame(Member& member, const Frame& frame);
  void tell_frame(FrameStep::Kind kind, NodeId to, const Frame& frame) {
    if (observers.is_heard<&WorldObserver::on_frame>()) tell_frame_step({kind}, to, frame);
  }
  // Completes the step from the frame.
  void tell_frame_step(FrameStep step, NodeId to, const Frame& frame);
  void lose(FrameStep::Kind why, NodeId to, const Frame& frame);

  // world_limits.cc
  void enqueue(NodeId to, Member::Outgoing outgoing);
  void on_link_pipe(const Event& event);
  void on_disk_pipe(const Event& event);
  // Tells the fault, and gives the pipes the bandwidths that `links` has now.
  void note_links_changed(const Fault& fault);
  void charge_turn(Member& member);
  // What a process has queued or begun ends with it.
  void drop_backlog(Member& member);

  // world_sites.cc
  node::PeerClaim new_site(NodeId id);
  // Nullptr: nobody answers.
  const node::PeerClaim* dial(Member& from, const Member& to);
  bool admits(Member& receiver, const node::PeerClaim& caller, const node::AddressRecord& record);

  // world_requests.cc
  void answer(Member& member, RequestId id, const node::Answer& answer);
  void receive(NodeId at, std::function<void()> take);
  void hand_request(NodeId to, RequestId id, const node::Request& request, OperationId operation);
  void hand_operator_request(NodeId to, const node::Request& request,
                             std::function<void(const node::Answer&)> then);
  void crash_frontend(Member& member);

  // world_replacements.cc
  Member& occupant(NodeId node) const;
  NodeId origin_of(const raft::Member& listed) const;
  // Starts a stopped empty node again, as vesperd does. With `place`, it continues under that id.
  void restart_bootstrap(Member& stopped, const std::optional<node::Place>& place);
  void detach_volume(Member& machine);
  // The machine whose volume is detached from the address of `node`; nullptr: none is.
  Member* volume_owner(NodeId node) const;
  // Gives the address back to the owner. Requires: no process runs at the address.
  void attach_volume(Member& owner);
  void uncover(Member& stopped);
  void ask_to_replace(NodeId peer, NodeId lost, bool has_credentials,
                      const std::function<void(const node::Answer&)>& then);

  // world_disasters.cc
  void begin_disaster(const ProcessFault& fault);
  void follow_cluster(ClusterId cluster, raft::Configuration first_members);
  void note_forced_cluster(const Member& seen);
  bool is_in_newest_cluster(const Member& running) const;

  const WorldConfig config;
  Observers observers;

  Instant now;
  // The hash of all events so far.
  std::uint64_t hash = 0;
  WorldCounts counts;
  Marks marks;  // of what no condition or check asks for
  // When a fault last began or ended; the start of the world if there was none.
  Instant last_fault_at;
  // Increases whenever World::configurations_in_force may have changed.
  std::uint64_t members_version = 0;
  // Increases whenever a life, a pause, a role or a term changes.
  std::uint64_t roles_version = 0;

  EventQueue queue;
  Index counted_verdicts;  // the last entry whose verdict was counted
  bool is_started = false;
  Links links;
  std::vector<std::unique_ptr<Member>> members;

  Slots<Frame> in_flight;
  struct Held {
    NodeId to;
    Frame frame;
  };
  std::vector<Held> held;
  std::uint64_t frames_sent = 0;
  std::uint64_t sites = 1;
  // By link: the frames that wait until it is unclogged.
  std::map<std::pair<NodeId, NodeId>, std::vector<Frame>> clogged;
  OldFrames old_frames;
  Interceptor* interceptor = nullptr;
  DiskWatcher* disk_watcher = nullptr;

  Slots<std::function<void()>> tasks;
  std::uint64_t tasks_run = 0;
  std::uint32_t last_task = 0;

  DirectClients* direct_clients = nullptr;
  std::uint64_t frontend_requests = 0;
  std::uint64_t operator_requests = 0;
  std::map<RequestId, std::function<void(const node::Answer&)>> awaited;  // see World::ask
  OperationId last_operation;
  std::uint64_t next_client = 0;

  // The cached leader, for this roles_version.
  mutable std::optional<Member*> leader_now;
  // The latest configuration that any node has known to be committed.
  raft::Configuration members_now;
  std::vector<raft::Configuration> members_committed;  // see World::members_history
  Index members_known_to;
  // For each URL at which a substitute was requested: the origin that the URL leads to.
  std::map<std::string, NodeId> substitute_urls;
  Disasters disasters;
};

}  // namespace vesper::sim
