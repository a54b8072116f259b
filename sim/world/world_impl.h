// The parts of World and how they work together. Only World uses it. world.cc: the event loop and
// World's own functions. world_starts.cc: starts and stops. world_nodes.cc: turns and crashes.
// world_frames.cc:
// frames between nodes. world_requests.cc: requests, answers and graceful stops. world_faults.cc:
// faults of disks and clocks. world_disasters.cc: restores and forced new clusters.
// world_limits.cc: the time that links, disks and processors take. world_sites.cc: copied and
// moved machines. world_members.cc: which id runs on which machine. world_volumes.cc: lost, late
// and wiped volumes. world_operator.cc: commands, and what an operator does after a node's advice.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/world/disasters.h"
#include "sim/world/event_queue.h"
#include "sim/world/links.h"
#include "sim/world/machine.h"
#include "sim/world/marks.h"
#include "sim/world/old_frames.h"
#include "sim/world/slots.h"

namespace vesper::sim {

// From the exit of a process to its next start.
inline constexpr Duration kSupervisorDelay = Duration::milliseconds(20);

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
  std::uint64_t calls = 0;           // that the store carried out or refused
  std::uint64_t keep_alives = 0;     // that found their lease
  std::uint64_t watched = 0;         // events that watchers got
  std::uint64_t denied = 0;          // operations and watchers that the access rules refused
  std::uint64_t redirects = 0;       // answers that name another leader
  std::uint64_t unknown = 0;         // the outcome is unknown; not part of `answered`
  std::uint64_t overdue = 0;         // timed out at the client while a running node had them
  std::uint64_t transfers = 0;       // completed transfers of leadership
  std::uint64_t changes = 0;         // membership changes that an operator completed
  std::uint64_t retries = 0;         // attempts of a put after the first
  std::uint64_t repeated = 0;        // entries whose request number was already applied
  std::uint64_t refused = 0;         // entries that were refused by their session
  std::uint64_t follower_reads = 0;  // successful gets that any node could answer
  std::uint64_t doubts = 0;          // starts of a node whose log was shortened by damage
  std::uint64_t repairs = 0;         // ends of such a doubt: the log is repaired
  std::uint64_t served = 0;          // calls of the service that ended without an error
  std::uint64_t store_successes =
      0;                             // of clients with `calls`, `keepers`, `expiring` or `watchers`
  std::uint64_t store_refusals = 0;  // likewise, such as for a lease that does not exist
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
  // The observers of what the machine's node does, and the observers of what its clients get.
  const Observers& observers_of_node(const Machine& machine) const {
    return machine.namesake ? by_machine : observers;
  }
  const Observers& observers_of_requests(const Machine& machine) const {
    return machine.namesake ? by_id : observers;
  }
  // For the calls that name a process only by its Node or NodeView.
  template <auto kCall, class... Arguments>
  void tell_of(const Machine& machine, const Arguments&... arguments) const {
    if (!machine.namesake) return observers.tell<kCall>(now, arguments...);
    by_machine.tell<&WorldObserver::on_namesake>(std::optional(machine.member));
    by_machine.tell<kCall>(now, arguments...);
    by_machine.tell<&WorldObserver::on_namesake>(std::optional<NodeId>());
  }
  Machine& machine(MachineId id) const { return *machines[id.value()]; }
  // The machine on which the id was last used. That machine may have another id by now.
  Machine& machine_of(NodeId id) const { return machine(members[id.value()].machine); }
  // The machine whose process runs under the id; nullptr: none does.
  Machine* process_of(NodeId id) const {
    Machine& last = machine_of(id);
    return last.node && last.member == id ? &last : nullptr;
  }

  // world_nodes.cc
  void preset_disks();
  void hand_completion(Machine& machine, storage::DiskDone done);
  void crash(Machine& machine, CrashLoss loss,
             ProcessFault::Kind kind = ProcessFault::Kind::kCrashed);
  void after_input(Machine& machine);
  void plan_turn(Machine& machine);
  void take_turn(Machine& machine);
  void note_standing(Machine& machine);
  void arm_timer(Machine& machine);
  void on_timer(const Event& event);
  void on_turn(const Event& event);
  void on_disk_done(const Event& event);
  bool stops_at_disk(Machine& machine, storage::DiskLane lane);
  // Reports the faults of its disk since the last call.
  void note_misdeeds(Machine& machine);
  void note_damage(Machine& machine);
  void feed(Machine& machine, Machine::Input input);
  // What waits for a paused process is lost if it ends.
  void lose_inbox(Machine& machine);
  bool put_in_inbox(Machine& machine, Machine::Input input);
  void count_verdict(Index index, kv::Verdict verdict);
  bool has_new_history(const Machine& seen);
  void note_members(const Machine& seen);
  Machine* leading_machine() const;
  void note_roles_changed() {
    leader_now.reset();
    ++roles_version;
  }

  // world_starts.cc
  void start_node(Machine& machine);
  std::unique_ptr<node::Node> make_node(Machine& machine, const node::NodeConfig& node_config);
  void go_on_starting(Machine& machine);
  Status open_node(Machine& machine, const node::NodeConfig& node_config);
  void create_markers(Machine& machine) const;
  bool has_process_stopped_node(Machine& machine);
  void note_stop(Machine& machine, const Error& reason);
  // Begins a new life in a moment, unless the present one has ended by then.
  void start_again(Machine& machine);
  void restart_process(Machine& machine);
  void note_hidden_writes(Machine& ending);
  // Ends the process by a signal, unless it has exited.
  void terminate_process(Machine& machine);

  // world_operator.cc
  // What the machine's supervisor or operator does next about a process that has exited or waits.
  enum class Repair : std::uint8_t {
    kNone,
    kRestart,
    kCorrectCommand,
    kEmptyDirectory,
    kCopyBack,
    kDeleteMarker
  };
  Repair repair_for(const Machine& machine) const;
  Command first_command(const Machine& machine) const;
  Command corrected_command(const Machine& machine) const;
  // The peer URLs at which the machine is now.
  raft::Urls urls_of(MachineId id) const;
  raft::Urls urls_of(const raft::Member& listed) const;
  raft::Urls members_beside(const Machine& machine) const;
  node::InitialCluster printed_cluster(const Machine& machine) const;
  // Whether the cluster has the directory on this volume of the machine as a member.
  bool is_recorded(const Machine& machine, const Volume& volume) const;
  void plan_visit(Machine& machine, Duration delay);
  void visit(Machine& machine);
  void copy_back(Machine& machine);
  void note_empty_start(Machine& machine);
  void plan_init();
  // `vesperctl init`: sends one request to the node, if that runs.
  void run_init(NodeId node);

  // world_frames.cc
  SentFrame frame_between(NodeId from, NodeId to, SharedBytes bytes, std::uint64_t number) const;
  void send_frame(Machine& sender, NodeId to, ByteView bytes);
  void transmit(SentFrame&& frame, Duration extra);
  void send_copy(SentFrame&& frame, Duration delay, Duration extra);
  // A new frame with the same bytes.
  SentFrame repeated(const SentFrame& original);
  void replay(NodeId from, NodeId to, const OldFrames::Wanted& which);
  void deliver_in(Duration after, SentFrame&& frame);
  void on_deliver(const Event& event);
  void clog_up(SentFrame frame);
  bool unclog(MachineId from, MachineId to);
  // Gives the frame to the node, without a turn.
  void hand_frame(Machine& machine, const SentFrame& frame);
  void tell_frame(FrameStep::Kind kind, const SentFrame& frame) {
    if (observers.is_heard<&WorldObserver::on_frame>()) tell_frame_step({kind}, frame);
  }
  // Completes the step from the frame.
  void tell_frame_step(FrameStep step, const SentFrame& frame);
  void lose(FrameStep::Kind why, const SentFrame& frame);

  // world_limits.cc
  void enqueue(Machine::Outgoing outgoing);
  void on_link_pipe(const Event& event);
  void on_disk_pipe(const Event& event);
  // Tells the fault, and gives the pipes the bandwidths that `links` has now.
  void note_links_changed(const Fault& fault);
  void charge_turn(Machine& machine);
  // What a process has queued or begun ends with it.
  void drop_backlog(Machine& machine);

  // world_sites.cc
  node::PeerClaim new_site(NodeId id);
  // Nullptr: nobody answers.
  const node::PeerClaim* dial(Machine& from, NodeId to, const Machine& at);
  // Whether only the machine's first address can lead to the id.
  bool has_one_site(NodeId id, const Machine& at) const {
    return !members[id.value()].clone && at.left_urls.empty();
  }
  bool admits(Machine& receiver, const node::PeerClaim& caller, const node::AddressRecord& record);

  // world_requests.cc
  void answer(Machine& machine, RequestId id, const node::Answer& answer);
  void receive(NodeId at, std::function<void()> take);
  void hand_request(NodeId to, RequestId id, const node::Request& request, OperationId operation);
  void hand_operator_request(NodeId to, const node::Request& request,
                             std::function<void(const node::Answer&)> then);
  void crash_frontend(Machine& machine);

  // world_members.cc
  // The machine at the address that the configuration has for this member.
  Machine& machine_at(const raft::Member& listed) const;
  // The first id of that machine. A real client may add a member that has no machine.
  NodeId first_id_at(const raft::Member& listed) const {
    return listed.id.value() < members.size() ? first_id_of(machine_at(listed).id) : listed.id;
  }
  bool is_at(const raft::Member& listed, const Machine& machine) const {
    return first_id_at(listed) == first_id_of(machine.id);
  }
  Machine& destination_of(const Machine& sender, NodeId to) const;
  // Makes `id` the machine's Machine::member. False: the id stays another machine's.
  bool claim(Machine& machine, NodeId id);
  void rename(Machine& machine, NodeId id);
  NodeId unused_id_for(const Machine& machine) const;
  void swap_ids(Machine& machine, Machine& holder);
  void leave_id(const Machine& machine);
  void take_id(Machine& machine, NodeId id);
  void enter_id(const Machine& machine);
  void drop_clients(Machine& machine);
  void make_namesake(Machine& machine);
  void verify_namesake(const node::Node& namesake) const;
  void ask_to_replace(NodeId peer, NodeId lost, bool has_credentials,
                      const std::function<void(const node::Answer&)>& then);

  // world_volumes.cc
  void note_cluster(Machine& machine);
  void wipe_disk(Machine& machine);
  // The next three require that no node runs on the machine.
  IdleVolume exchange_volume(Machine& machine, IdleVolume next);
  void take_volume_away(Machine& machine, VolumeAbsence why);
  void bring_volume_back(Machine& machine);
  bool awaits_mount(const Machine& machine) const;
  // The path now leads to the volume that has covered the directory. Requires: no node runs there.
  void show_volume(Machine& machine);
  // Starts the machine on the volume that was mounted under its last process.
  void uncover(Machine& stopped);
  void note_missing_volumes();

  // world_disasters.cc
  void begin_disaster(const ProcessFault& fault);
  void follow_cluster(ClusterId cluster, raft::Configuration first_members);
  void note_force_flag(Machine& machine);
  void note_forced_cluster(const Machine& seen);
  // The directory on the machine's volume belongs to this cluster, unless that is 0.
  void meet_cluster(Machine& machine, ClusterId cluster) {
    if (cluster != machine.volume.cluster && cluster != ClusterId())
      enter_cluster(machine, cluster);
  }
  void enter_cluster(Machine& machine, ClusterId cluster);
  bool is_in_newest_cluster(const Machine& running) const;

  const WorldConfig config;
  const Observers observers;
  const Observers by_machine = observers.following_machines(true);
  const Observers by_id = observers.following_machines(false);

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
  std::vector<std::unique_ptr<Machine>> machines;
  std::vector<Member> members;  // by id

  Slots<SentFrame> in_flight;
  std::vector<SentFrame> held;
  std::uint64_t frames_sent = 0;
  std::uint64_t sites = 1;
  // By link: the frames that wait until it is unclogged.
  std::map<std::pair<MachineId, MachineId>, std::vector<SentFrame>> clogged;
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
  mutable std::optional<Machine*> leader_now;
  // The latest configuration that any node has known to be committed.
  raft::Configuration members_now;
  std::vector<raft::Configuration> members_committed;  // see World::members_history
  Index members_known_to;
  // For each URL at which a substitute was requested: the machine that the URL leads to.
  std::map<std::string, MachineId> substitute_urls;
  bool has_moved_ids = false;  // an id may be on another machine than its first
  VolumeId next_volume{config.all_nodes()};
  Disasters disasters;
  bool is_init_planned = false;
  std::uint32_t inits = 0;
};

}  // namespace vesper::sim
