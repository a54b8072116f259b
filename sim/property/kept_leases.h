// Keeps the leases of one client of a property test alive, and tracks which of them the client must
// consider lost.
#pragma once

#include <map>

#include "sim/clients/lease_keeper.h"
#include "sim/property/case_timing.h"

namespace vesper::property {

class KeptLeases {
 public:
  // This object must live until its client crashes, because `library` holds callbacks into it.
  // `on_news` is called when is_lost() may have changed.
  KeptLeases(sim::Client& library, CaseTiming& timing, std::function<void()> on_news)
      : library_(library), timing_(timing), on_news_(std::move(on_news)) {}

  void add(Lease lease) {
    CaseTiming::Granted* const granted = timing_.find(lease);
    if (granted == nullptr) throw std::invalid_argument("keep_alive needs a lease from grant()");
    if (!deadlines_.try_emplace(lease).second) return;
    lost_.erase(lease);
    ++granted->keepers;
    extend(lease, granted->seconds);
    keeper_.add(kv::LeaseId(lease), granted->seconds);
  }
  void clear() {
    while (!deadlines_.empty()) give_up(deadlines_.begin()->first);
    lost_.clear();
  }
  bool is_empty() const { return keeper_.leases().empty(); }

  // Whether the lease has ended, or has had no confirmed keep-alive for a whole TTL. Once this
  // function has returned true, the lease is no longer renewed.
  bool is_lost(Lease lease) {
    if (lost_.contains(lease)) return true;
    if (!deadlines_.contains(lease))
      throw std::invalid_argument("to learn of the loss of a lease, call keep_alive() first");
    if (library_.cluster().world.now() < deadlines_.at(lease)) return false;
    give_up(lease);
    return true;
  }

 private:
  void extend(Lease lease, std::int64_t seconds) {
    if (!deadlines_.contains(lease)) return;
    deadlines_[lease] = library_.cluster().world.now() + Duration::seconds(seconds);
    library_.after(Duration::seconds(seconds), on_news_);
  }
  void give_up(Lease lease) {
    keeper_.remove(kv::LeaseId(lease));
    --timing_.find(lease)->keepers;
    deadlines_.erase(lease);
    lost_.insert(lease);
  }

  sim::Client& library_;
  CaseTiming& timing_;
  const std::function<void()> on_news_;
  sim::LeaseKeeper keeper_{library_, /*needs_leader=*/true,
                           [this](const service::LeaseRenewed& renewed) {
                             extend(Lease{renewed.lease}, renewed.seconds);
                           }};
  std::map<Lease, Instant> deadlines_;
  std::set<Lease> lost_;
};

}  // namespace vesper::property
