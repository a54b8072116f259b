// A simulated cluster in virtual time: nodes with their clocks, disks and network. Clients attach
// to it. The caller injects faults between events. One event queue, ordered by time and then by
// order of creation, drives everything. Nothing is computed between events, so idle time costs
// nothing. World owns all parts and tells its observers what happens. The same configuration and
// the same calls produce the same events, and the same hash, on every machine: each random draw is
// keyed by seed, purpose, place and count.
//
// The nodes run the production code (core/node). SimClock, SimDisk and Machine (machine.h) replace
// their environment. Each start runs the production Process (core/start), for which ProcessHost
// (process_host.h) supplies the operator's command and the peers' answers.
//
// The functions take the ids of members. Those for a disk, a clock, a volume or a link act on the
// machine on which the id was last used, also if that machine has another id by now. Those for a
// process or its files (damage, wipe) then do nothing, and a partition goes by the present ids.
//
// The virtual functions are those that reach a node's process. `vesper-sim run --real` overrides
// them, and so gives real processes the same steps, clients and links.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/world/world_impl.h"

namespace vesper::sim {

class World : protected WorldImpl {
 public:
  // The observers must outlive the world. They are called in this order.
  World(WorldConfig world_config, Observers world_observers)
      : WorldImpl(std::move(world_config), std::move(world_observers)) {}
  virtual ~World() = default;
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Starts every node. Call it once, first.
  virtual void start() { WorldImpl::start(); }

  // --- Time ---
  Instant now() const { return WorldImpl::now; }
  // When the next event is due; Instant::never() if there is none.
  Instant next_at() const { return queue.next_at(); }
  // Processes the next event. Requires: there is one.
  using WorldImpl::step;
  // Advances the time to `at`, for faults between events. Requires: now() <= at <= next_at().
  using WorldImpl::advance_to;
  // Processes every event up to and including `at`, then advances to `at`.
  void run_until(Instant at);
  // Raft::set_round_interval of the nodes that run. Heartbeats are nearly all that idle time costs.
  void set_round_interval(Duration interval);
  // Runs the task as an event of its own.
  using WorldImpl::after;
  // Counts those that have run. The other events concern only the nodes.
  std::uint64_t finished_tasks() const { return tasks_run; }

  // --- Faults. Each call that changes something counts as a fault. The observers are told. ---
  // Messages between different groups are lost. A node that is in no group is isolated. Replaces an
  // earlier partition.
  void partition(const std::vector<std::vector<NodeId>>& groups);
  // Loses all messages in one direction, until mend or heal.
  void cut(NodeId from, NodeId to) {
    if (links.cut(machine_id(from), machine_id(to))) tell_link(LinkFault::Kind::kCut, from, to);
  }
  void mend(NodeId from, NodeId to) {
    if (links.mend(machine_id(from), machine_id(to))) tell_link(LinkFault::Kind::kMended, from, to);
  }
  // An unplugged machine runs on, but exchanges nothing with other machines or with clients.
  void set_unplugged(NodeId node, bool is_out) {
    using enum ProcessFault::Kind;
    if (links.set_unplugged(machine_id(node), is_out))
      tell(ProcessFault{is_out ? kUnplugged : kPluggedIn, present_id(node)});
  }
  // Ends every partition, cut and clog, and plugs every machine in.
  void heal();
  // Holds all messages in one direction, until unclog or heal. Then they all arrive at once, in the
  // order of sending. As with full socket buffers, the number of held messages is limited; more are
  // lost.
  void clog(NodeId from, NodeId to) {
    if (links.clog(machine_id(from), machine_id(to)))
      tell_link(LinkFault::Kind::kClogged, from, to);
  }
  void unclog(NodeId from, NodeId to) {
    if (WorldImpl::unclog(machine_id(from), machine_id(to)))
      tell_link(LinkFault::Kind::kUnclogged, from, to);
  }
  // Delivers `count` old frames again, each chosen at random from those that the network kept, so
  // one may arrive more than once. `type`: a name from raft::message_name; empty: any. Requires:
  // config().remembers_frames.
  void replay(NodeId from, NodeId to, std::string_view type, std::uint64_t count);
  // Simulates a node of another cluster that has `to` in its address list by mistake. It uses the
  // id `from`, and sends what an empty node, a candidate and a leader would send. If `to` is
  // already in a cluster, it also sends a message that forms the other cluster.
  void stray(NodeId from, NodeId to);
  // Kills the process. Its disk loses unsynced data as `loss` says; nullopt: as its DiskSpec
  // says. Does nothing if the node is down.
  virtual void crash(NodeId node, std::optional<CrashLoss> loss = std::nullopt);
  // Starts a node that is down.
  virtual void restart(NodeId node, ProcessFault::Kind kind = ProcessFault::Kind::kRestarted);
  // Like SIGSTOP and SIGCONT. Frames, requests and disk completions wait while the node is paused.
  // As with full socket buffers, frames and requests above a limit are lost.
  virtual void pause(NodeId node);
  virtual void resume(NodeId node);
  // From now on, the node's turns start up to `delay` after an input, or as late as the
  // configuration says if that is more.
  void slow_down(NodeId node, Duration delay);
  // Moves the node's clock forward to its next deadline, so that the timer fires now: an election
  // timeout, a heartbeat or a request timeout. Does nothing if the node is down or paused.
  void fire_timer(NodeId node);
  // Changes every link, including links with their own configuration.
  void set_network(const LinkSpec& link) {
    if (links.set_all(link)) note_links_changed(NetworkFault{NetworkFault::Kind::kChanged});
  }
  void set_link(NodeId from, NodeId to, const LinkSpec& link) {
    if (links.set(machine_id(from), machine_id(to), link))
      note_links_changed(LinkFault{LinkFault::Kind::kChanged, present_id(from), present_id(to)});
  }
  void retransmit_losses() { links.retransmit_losses(); }
  void set_disk(NodeId node, const DiskSpec& disk);
  // Limits the free space on the node's disk; nullopt: no limit.
  void set_disk_room(NodeId node, std::optional<SimDisk::Room> room);
  // The next three: see SimDisk. No lane: both lanes.
  void stall_disk(NodeId node, std::optional<storage::DiskLane> lane);
  void refuse(NodeId node, SimDisk::Refusal refusal);
  void mend_disk(NodeId node);
  // The node's clock jumps ahead, changes its speed, stops or runs again.
  void change_clock(NodeId node, const ClockChange& change);
  // Gives the clock its configured speed again. Earlier jumps remain.
  void calm_clock(NodeId node);
  bool is_clock_as_usual(NodeId node) const;
  std::int64_t drift_ppm(NodeId node) const { return machine_of(node).clock.drift_ppm(); }
  // Whether stall_disk holds up the node's log writes.
  bool is_log_stalled(NodeId node) const {
    return machine_of(node).disk.is_stalled(storage::DiskLane::kLog);
  }
  // Damages this part of a node's disk, at a random place. Does nothing if the disk has no such
  // part, or if `part` is a file's name (kName, kOldName) and the node is up.
  void damage(NodeId node, DamagePart part);
  // Whether the node's disk was damaged and the node has not recorded that yet.
  bool is_struck(NodeId node) const {
    return is_present(node) && machine_of(node).volume.damage != Volume::Damage::kNone;
  }

  // Changes the state in a running node's memory. Without `value`, flips one bit of the key's
  // value. With `value`, applies a put that no other node applies. Returns false if the node is not
  // running or does not have the key.
  bool alter(NodeId node, std::string_view key, std::optional<std::string_view> value);

  // An operator stops the process gracefully, and starts it again after `down_for`. False: it does
  // not run, or has no frontend.
  virtual bool terminate(NodeId id, std::optional<Duration> down_for);
  // Empties the volume at the path, and kills the process unless it is to keep running.
  virtual void wipe(NodeId node, bool keeps_running = false, bool keeps_folders = false);

  // --- Machines ---
  // The machine on which the id was last used; for an id that is still unused, its first machine.
  MachineId machine_id(NodeId node) const { return machine_of(node).id; }
  // The machine at the address of a member. A substitute may not have started yet.
  MachineId machine_id(const raft::Member& listed) const { return machine_at(listed).id; }
  using WorldImpl::first_id_at;
  // The id that the machine has now.
  NodeId node_on(MachineId id) const { return machine(id).member; }
  NodeId present_id(NodeId node) const { return machine_of(node).member; }
  // False: the id's machine has taken another id, as after an automatic replacement.
  bool is_present(NodeId node) const { return present_id(node) == node; }
  // Starts the spare machine at the address of a new member, unless that machine has begun.
  void start_spare(const raft::Member& listed);
  // The peer URLs in the machine's last command; empty before its first start.
  raft::Urls urls_in_command(MachineId id) const {
    return machine(id).command ? machine(id).command->peer_urls : raft::Urls();
  }
  // Whether the supervisor or the operator of some machine is about to follow a node's advice.
  bool awaits_operator() const;
  // Whether the node's last command names another member than the one at its machine, or forces a
  // cluster without data.
  bool has_wrong_command(NodeId node) const;
  // Whether the directory at the node's path has a marker of a late mount.
  bool is_marked(NodeId node) const;
  // Whether the node has left a cluster that a disaster has replaced, and the operator has given
  // the node's address to another machine.
  bool has_yielded_address(NodeId node) const;
  // Whether the directory that the cluster has recorded for the node's machine is on a volume that
  // the machine's path does not show.
  bool hides_member(NodeId node) const;
  // An empty node at another address asks every running node to replace the member.
  void impersonate(NodeId node, bool has_credentials);
  // Starts a copy of a running member (clone.h), in place of an earlier one.
  void clone(NodeId node, NodeId beside);
  void end_clone(NodeId node);
  // Restarts the node at a new address, and returns that.
  std::string move(NodeId node);
  // Whether it has moved, and the cluster has not recorded that.
  bool is_misplaced(NodeId node) const;
  // Such a machine gets its old addresses back.
  void forward_old_addresses(NodeId node);

  using WorldImpl::run_init;

  // --- Volumes ---
  // Restarts the process on an empty volume. If `may_return`, the old volume is only detached.
  void lose_volume(NodeId node, bool may_return);
  // Restarts the process on the directory beside or beneath its volume. That directory has what
  // earlier such faults have left there. Does nothing unless has_own_volume.
  void leave_volume(NodeId node, VolumeAbsence why);
  // Ends an absence with this cause. A mount covers the directory of the running process, and
  // leaves it to the node to notice that. Otherwise the process restarts. An empty volume that has
  // stood in for a lost one is then deleted.
  void return_volume(NodeId node, VolumeAbsence why);
  // Whether /etc/fstab keeps the node's process from the directory beneath its late volume.
  bool awaits_mount(NodeId node) const { return WorldImpl::awaits_mount(machine_of(node)); }
  // Whether the path of the node's machine shows the machine's own volume.
  bool has_own_volume(NodeId node) const {
    return !machine_of(node).absent || machine_of(node).disk.is_covered();
  }
  // Whether the node's process has not started again since a mount has covered its directory.
  bool is_covered(NodeId node) const {
    return is_present(node) && machine_of(node).disk.is_covered();
  }

  // --- Disasters ---
  // A copy of a running node's newest snapshot. Nothing: it has none, or that is damaged.
  std::optional<SharedBytes> newest_snapshot(NodeId node) const;
  // Kills a founder's process, and gives it a sound disk with a directory from the backup.
  void restore(NodeId node, const RestoreOrder& order);
  // Kills the process, and adds --force-new-cluster to its command. The operator removes the flag
  // once a node runs, unless `keeps_flag`. False: the node has been in no cluster.
  bool force_new_cluster(NodeId node, bool keeps_flag = false);
  // Copies the machine's own volume as it is now, if that volume is mounted and has a node's
  // identity.
  void copy_volume(NodeId node);
  // Kills the process, and puts the last copy of the volume back. False: there is no such copy.
  bool roll_back(NodeId node);
  // Whether a restore or a forced start has happened, or a bootstrap beside all volumes
  // (disasters.h). Several clusters may then exist, and leader() and members() are the newest's.
  bool had_disaster() const { return disasters.count > 0; }
  std::uint64_t disaster_count() const { return disasters.count; }
  // Whether the node belongs to the cluster that leader() and members() describe. Requires: is_up.
  bool is_in_newest_cluster(NodeId node) const {
    return WorldImpl::is_in_newest_cluster(machine_of(node));
  }

  // nullptr: none. The interceptor must outlive its use.
  void intercept(Interceptor* by) { interceptor = by; }
  // The same for disk operations.
  void watch_disks(DiskWatcher* watcher) { disk_watcher = watcher; }
  // Sends the frames that an interceptor held: all of them, in the order in which they were held or
  // in reverse order, or only the nth, counted from 1.
  struct Release {
    std::optional<std::uint64_t> nth;
    bool is_reverse = false;
  };
  void release_held() { release_held(Release()); }
  void release_held(const Release& release);
  std::uint64_t held() const { return WorldImpl::held.size(); }

  // --- For clients without a frontend ---
  // Call it before start. They must outlive the last event.
  void attach(DirectClients& clients) { direct_clients = &clients; }
  // Cheaper than `after`. Requires: the event is of a kind that belongs to clients.
  void schedule(const Event& event) { queue.push(event); }
  // A request arrives at a running process. `take` runs when the process reads it; a turn follows.
  virtual void receive(NodeId at, std::function<void()> take) {
    WorldImpl::receive(at, std::move(take));
  }
  virtual void hand_request(NodeId to, RequestId id, const node::Request& request,
                            OperationId operation) {
    WorldImpl::hand_request(to, id, request, operation);
  }
  // The client of a request that a node has got stops waiting.
  virtual void withdraw_request(RequestId /*id*/) {}
  OperationId new_operation() { return last_operation = last_operation.next(); }
  ClientId new_client() { return ClientId(next_client++); }
  // An operator's request reaches a running node at once, and is not part of the clients' history.
  virtual void ask(NodeId to, const node::Request& request,
                   std::function<void(const node::Answer&)> then = {});
  // Counts an operator's action as a fault.
  using WorldImpl::tell;

  // --- For frontends ---
  // Call it before start. The frontend must outlive the last event.
  void attach(NodeId id, Frontend& frontend) {
    WorldImpl::members[id.value()].frontend = &frontend;
  }
  // Gives the request to a running node, between its turns. Another turn follows.
  RequestId submit(NodeId to, const node::Request& request);
  RequestId new_request_id();
  void report(NodeId id, node::MemoryPressure pressure) {
    machine_of(id).node->on_pressure(pressure);
    wake(id);
  }
  void wake(NodeId id) { plan_turn(machine_of(id)); }
  // Ends a graceful stop, between turns.
  void exit(NodeId id);
  const node::Clock& clock(NodeId id) const { return machine_of(id).clock; }
  WorldCounts& counts() { return WorldImpl::counts; }
  // Adds to the hash of the run.
  using WorldImpl::stir;
  const Observers& audience() const { return observers; }
  // Calls `text` only if somebody reads it.
  void note(NodeId at, const auto& text) const {
    if (observers.is_heard<&WorldObserver::on_note>())
      observers.tell<&WorldObserver::on_note>(now(), at, text());
  }

  // --- Queries ---
  const WorldConfig& config() const { return WorldImpl::config; }
  const WorldCounts& counts() const { return WorldImpl::counts; }
  // The next five are described in WorldImpl.
  const Marks& marks() const { return WorldImpl::marks; }
  std::uint64_t hash() const { return WorldImpl::hash; }
  Instant last_fault_at() const { return WorldImpl::last_fault_at; }
  std::uint64_t members_version() const { return WorldImpl::members_version; }
  std::uint64_t roles_version() const { return WorldImpl::roles_version; }
  // Whether the node's process exists, even if it is paused.
  bool is_up(NodeId node) const { return process_of(node) != nullptr; }
  bool is_paused(NodeId node) const { return is_present(node) && machine_of(node).is_paused; }
  // Whether the node stopped itself, for example after a failed sync or because it refused its data
  // directory. Its process still exists.
  bool has_stopped(NodeId node) const { return is_present(node) && machine_of(node).has_stopped; }
  // The status with which the process of a node that has stopped has ended; none: it goes on.
  std::optional<int> exit_status(NodeId node) const;
  // Whether a graceful stop has begun, and the process has not ended yet.
  bool is_terminating(NodeId node) const {
    return is_present(node) && machine_of(node).terminated_life == life_of(node);
  }
  // Whether the volume that the node's machine uses lacks what this member has stored.
  bool is_wiped(NodeId node) const {
    const Volume& volume = machine_of(node).volume;
    return !is_present(node) || volume.is_wiped || volume.member != node;
  }
  // Whether the node was ever started. A spare starts after the cluster has given it its id.
  bool has_begun(NodeId node) const { return WorldImpl::members[node.value()].has_begun; }
  // Increases with each start and each crash.
  std::uint32_t life_of(NodeId node) const { return machine_of(node).life; }
  // The latest configuration that any node has known to be committed.
  const raft::Configuration& members() const { return members_now; }
  // The values that members() has had after its first one, oldest first.
  const std::vector<raft::Configuration>& members_history() const { return members_committed; }
  // members(), and later configurations that are in force on nodes that are up.
  std::vector<raft::Configuration> configurations_in_force() const;
  // The current state. Requires: is_up(node).
  virtual const node::NodeView& view(NodeId node) const;
  const node::Node& node(NodeId node) const;
  const SimDisk& disk(NodeId node) const { return machine_of(node).disk; }
  Duration turn_delay_max(NodeId node) const { return machine_of(node).turn_delay_max; }
  const Links& network() const { return links; }
  bool is_intercepting() const {
    return interceptor != nullptr && interceptor->has_disturbing_rule();
  }
  // How long the link needs, at most, for the frames in its queues.
  Duration backlog(NodeId from, NodeId to) const {
    const auto found = machine_of(from).uplinks.find(machine_id(to));
    return found == machine_of(from).uplinks.end() ? Duration() : found->second.pipe.backlog();
  }
  // Whether neither direction is cut, partitioned or clogged. Checkers ask reach_between.
  bool is_connected(NodeId a, NodeId b) const;
  // The leader of the highest term among nodes that are up and not paused.
  std::optional<NodeId> leader() const {
    const Machine* const leader = leading_machine();
    return leader == nullptr ? std::nullopt : std::optional(leader->member);
  }

 private:
  void tell_link(LinkFault::Kind kind, NodeId from, NodeId to) {
    tell(LinkFault{kind, present_id(from), present_id(to)});
  }
};

}  // namespace vesper::sim
