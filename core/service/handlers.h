// The handler for each kind of request.
#pragma once

#include "core/service/handler.h"

namespace vesper::service {

// The base class for calls about the cluster, such as status and member list. Scripts make these
// calls as soon as the port is open, so the calls wait while a new node starts. A restarted node
// answers them even without a leader.
class ClusterHandler : public Handler {
 public:
  using Handler::Handler;

 private:
  void on_node_ready() final {
    const bool is_new = store() == nullptr || view().applied == Index();
    if (is_new && context_.phase == Phase::kStarting) return await_node(true);
    authenticate();
  }
};

using SharedHandler = std::shared_ptr<Handler>;

// kv.cc
SharedHandler handler_for(Opening&& opening, Execute request);
SharedHandler handler_for(Opening&& opening, AskNode request);
// watch.cc
SharedHandler handler_for(Opening&& opening, OpenWatchStream request);
// lease.cc
SharedHandler handler_for(Opening&& opening, OpenKeepAliveStream request);
SharedHandler handler_for(Opening&& opening, GrantLease request);
SharedHandler handler_for(Opening&& opening, GetLease request);
SharedHandler handler_for(Opening&& opening, ListLeases request);
kv::LeaseId new_lease_id(Cryptography& crypto);
// A lease must outlast an election: one and a half election timeouts, as in etcd.
std::int64_t least_lease_seconds(Duration election_timeout);
// expiry.cc
bool concerns_expiry(const Execute& request, const Replica& replica);
SharedHandler expiring_write_handler(Opening&& opening, Execute request);
SharedHandler handler_for(Opening&& opening, RenewKey request);
// election.cc
SharedHandler handler_for(Opening&& opening, Campaign request);
SharedHandler handler_for(Opening&& opening, const Unlock& request);
SharedHandler handler_for(Opening&& opening, const Proclaim& request);
SharedHandler handler_for(Opening&& opening, const Resign& request);
SharedHandler handler_for(Opening&& opening, GetLeader request);
// auth.cc
SharedHandler handler_for(Opening&& opening, Authenticate request);
SharedHandler handler_for(Opening&& opening, SetPassword request);
SharedHandler handler_for(Opening&& opening, GetRules request);
// members.cc
SharedHandler handler_for(Opening&& opening, ListMembers request);
SharedHandler handler_for(Opening&& opening, AddMember request);
SharedHandler handler_for(Opening&& opening, UpdateMember request);
SharedHandler handler_for(Opening&& opening, PromoteMember request);
SharedHandler handler_for(Opening&& opening, RemoveMember request);
// health.cc
SharedHandler handler_for(Opening&& opening, GetServing request);
SharedHandler handler_for(Opening&& opening, CheckHealth request);
SharedHandler handler_for(Opening&& opening, GetStatus request);
SharedHandler handler_for(Opening&& opening, ManageAlarms request);
// maintenance.cc
SharedHandler handler_for(Opening&& opening, HashKeys request);
SharedHandler handler_for(Opening&& opening, Defragment request);
SharedHandler handler_for(Opening&& opening, MoveLeader request);
SharedHandler handler_for(Opening&& opening, SaveSnapshot request);

}  // namespace vesper::service
