// The faults of the random search, as short chains of steps: a fault and what follows from it. Some
// hit any node. Others aim at moments that are critical for consensus: a leader crashes right after
// it sent a message, a voter right after its vote, or a client reads at an isolated leader.
#pragma once

#include "sim/search/hunt_chain.h"

namespace vesper::sim {

// With one entry per round trip, a node cannot fetch a whole log within a run.
inline bool fetches_slowly(const ClusterSpec& cluster) {
  return cluster.append_entries_max.value() * cluster.inflight_appends_max.value() == 1;
}

// Each of these appends steps to a scenario, in some seeds. Those that take a RandomStream by value
// have one of their own, so that the rest of a seed is the same without them.

// Chains of a few kinds of faults, in every seed.
void draw_hunt_faults(RandomStream& draws, FaultWindow window, Scenario& scenario);
// Leadership transfers, and faults during them.
void draw_hunt_transfers(RandomStream draws, FaultWindow window, Scenario& scenario);
// Nodes react late for a while.
void draw_hunt_slow_nodes(RandomStream draws, FaultWindow window, Scenario& scenario);
// Damage in one node's memory at a random time.
void draw_hunt_alteration(RandomStream& draws, FaultWindow window, Scenario& scenario);
// hunt_members.cc: the set of voters changes.
void draw_hunt_members(RandomStream draws, FaultWindow window, Scenario& scenario);
// Machines are copied, or move to other addresses.
void draw_hunt_machines(RandomStream draws, FaultWindow window, Scenario& scenario);
// After `calm_at`, a small cluster grows, and then all its founders lose their disks. Not during
// other faults: founders that nobody can reach do form a second cluster. Makes the run longer.
void draw_hunt_wiped_founders(RandomStream draws, Duration calm_at, Scenario& scenario);
// The cluster begins at version 2, and an operator tries to raise it.
void draw_hunt_versions(RandomStream draws, FaultWindow window, Scenario& scenario);
// hunt_disks.cc: disks hang, return errors, lose or misplace writes and files. Faults that destroy
// acknowledged entries hit a minority of the nodes, together with those that other steps damage or
// wipe. In a few seeds it is a majority: the cluster must stop and say why.
void draw_hunt_disks(RandomStream draws, FaultWindow window, Scenario& scenario);
void draw_hunt_returned_segments(RandomStream draws, FaultWindow window, Scenario& scenario);
// Nodes crash, lose a bit or a sector of a disk, and restart. Always the same minority of the
// nodes, because data that a majority has stored must not be lost.
void draw_hunt_damage(RandomStream draws, FaultWindow window, Scenario& scenario);
// The disks of one node, of the leader or of all nodes are full for a while.
void draw_hunt_full_disks(RandomStream draws, FaultWindow window, Scenario& scenario);
// Power fails while a value of nearly all zeros is written. Not at version 2, where that is damage.
void draw_hunt_sparse_tears(RandomStream draws, FaultWindow window, Scenario& scenario);
// The same for a value that looks like the WAL's own framing, and may not fit into a segment.
void draw_hunt_long_values(RandomStream draws, FaultWindow window, Scenario& scenario);
// Clocks jump, drift or stop.
void draw_hunt_clocks(RandomStream draws, FaultWindow window, Scenario& scenario);

// hunt_links.cc: faults that hit single frames, links and moments, and crashes at a disk operation,
// in the middle of a turn, of several nodes at once, or repeated.
void draw_hunt_links(RandomStream draws, FaultWindow window, Scenario& scenario);
// Faults of links and clients that last for the whole run.
void draw_hunt_link_settings(RandomStream draws, Scenario& scenario);
// Ends loss, corruption and replay of frames, including what draw_hunt_link_settings has set.
actions::Network lossless(const Scenario& scenario);

// hunt_service.cc: every run ends with calls at each member. Some have clients of the service all
// the time, graceful stops and rolling restarts. Call it last.
void draw_hunt_service(RandomStream draws, FaultWindow window, Scenario& scenario);
// Lease checkpoints, leaders that keep changing, and leaders whose links grow slow.
void draw_hunt_leaders(RandomStream draws, FaultWindow window, Scenario& scenario);

// hunt_disasters.cc: after the end of the run, a backup is restored, often more than once, or a
// node forces a new cluster. Old members return. Makes the run longer. Call it after all others.
void draw_hunt_disasters(RandomStream draws, Scenario& scenario);

// hunt_returns.cc: leaders lose leadership and win it again while answers from their first
// leadership are still in flight; reads at an old leader while its successor is elected.
void draw_hunt_returns(RandomStream draws, FaultWindow window, Scenario& scenario);

}  // namespace vesper::sim
