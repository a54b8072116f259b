// Keeps the leases of a simulated client alive. It sends a keep-alive for each lease every third of
// the lease's TTL, all on one stream.
#pragma once

#include "sim/clients/client.h"

namespace vesper::sim {

class LeaseKeeper {
 public:
  using OnReply = std::function<void(const service::LeaseRenewed&)>;
  // A LeaseKeeper must live until its client crashes, because the client holds callbacks into it.
  LeaseKeeper(Client& client, bool needs_leader, OnReply on_reply = {})
      : client_(client), needs_leader_(needs_leader), on_reply_(std::move(on_reply)) {}

  // Renews the lease until remove() is called, or a reply says that the lease has ended.
  void add(kv::LeaseId lease, std::int64_t seconds) {
    if (leases_.insert(lease).second) renew(lease, Duration::seconds(seconds) / 3);
  }
  void remove(kv::LeaseId lease) { leases_.erase(lease); }
  const std::set<kv::LeaseId>& leases() const { return leases_; }
  // The call id of the current keep-alive stream, or 0 if no stream is open.
  std::uint64_t call() const { return call_; }

 private:
  void renew(kv::LeaseId lease, Duration interval) {
    if (!leases_.contains(lease)) return;
    if (call_ == 0) open();
    client_.send(call_, service::RenewLease{lease});
    client_.after(interval, [this, lease, interval] { renew(lease, interval); });
  }

  void open() {
    const auto on_reply = [this](const service::Reply& reply) {
      const auto& renewed = std::get<service::LeaseRenewed>(reply.body);
      if (renewed.seconds == 0) remove(renewed.lease);
      if (on_reply_) on_reply_(renewed);
    };
    call_ = client_.call(service::OpenKeepAliveStream(),
                         {.needs_leader = needs_leader_, .on_reply = on_reply},
                         [this](const Response&) { call_ = 0; });
  }

  Client& client_;
  const bool needs_leader_;
  const OnReply on_reply_;
  std::uint64_t call_ = 0;
  std::set<kv::LeaseId> leases_;
};

}  // namespace vesper::sim
