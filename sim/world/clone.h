// Simulates a copy of a member's machine, which runs at another address with the same id. The clone
// has no clients and no faults of its own. No checker needs to look at the clone: if the real
// members ever count its votes or acknowledgements, the checks of those members fail.
#pragma once

#include <functional>
#include <memory>

#include "core/node/members/roster.h"
#include "core/node/node.h"
#include "sim/world/clock.h"
#include "sim/world/disk.h"
#include "sim/world/machine_id.h"

namespace vesper::sim {

class Machine;
class WorldImpl;

class Clone final : public std::enable_shared_from_this<Clone>,
                    node::Network,
                    node::Clients,
                    DiskSchedule {
 public:
  // The clone is subject to the same partitions and cuts as the machine `beside`. Requires: the
  // original is running.
  Clone(WorldImpl& world, const Machine& original, MachineId beside);

  // Returns false if the clone's node cannot start from the copied files.
  bool start();
  void receive(const SharedBytes& frame);
  bool reaches(MachineId machine) const;
  const node::PeerClaim& claim() const { return claim_; }

 private:
  void send(NodeId to, ByteView frame) override;
  void meet(const node::AddressRecord& record) override { record_ = record; }
  void answer(RequestId /*request*/, const node::Answer& /*answer*/) override {}
  void finish_in(storage::DiskLane lane, Duration after) override;
  void take_turn();
  // Runs the task after the delay, unless the clone has been destroyed by then.
  void later(Duration delay, std::function<void()> task);

  WorldImpl& world_;
  const node::PeerClaim claim_;
  const MachineId beside_;
  node::AddressRecord record_;
  SimClock clock_;
  SimDisk disk_;
  node::Observer nobody_;
  node::Node node_;
  Instant timer_at_ = Instant::never();
};

}  // namespace vesper::sim
