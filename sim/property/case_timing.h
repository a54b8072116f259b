// Decides how long a fault of the length Fault::kLong lasts in one case of a property test, and
// when the case counts as stuck. Both depend on the leases and waits of the user's programs.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "sim/check/clients/store_model.h"
#include "sim/property/values.h"

namespace vesper::property {

class CaseTiming {
 public:
  struct Granted {
    std::int64_t seconds = 0;
    Instant at;
    int keepers = 0;  // how many clients renew the lease
  };

  CaseTiming(Time timeout, std::optional<Time> long_fault)
      : timeout_(to_duration(timeout)), long_fault_(long_fault) {}

  // Records that a program uses a lease, a timeout or a sleep of this length.
  void relies_on(Time time) { longest_ = std::max(longest_, time); }
  // Returns the real length of a fault. By default, Fault::kLong is more than twice the longest
  // time that a program relies on. The factor of two is needed because a new leader renews each
  // lease, and a wait may begin after the fault does.
  Time length_of(Time planned) const {
    return planned == Fault::kLong ? long_fault_.value_or(8s + 2 * longest_) : planned;
  }

  void add(Lease lease, const Granted& granted) { leases_[lease] = granted; }
  Granted* find(Lease lease) { return leases_.contains(lease) ? &leases_.at(lease) : nullptr; }

  // Records a change: an operation or a fault begins or ends at `at`, which may be in the future.
  void changes_at(Instant at) { last_change_ = std::max(last_change_, at); }
  Instant last_change() const { return last_change_; }

  // Records a legitimate wait, so that the timeout for a stuck case counts from `until`. A wait is
  // ignored if it begins more than one timeout after the last change. Otherwise an endless series
  // of waits would never count as stuck.
  void allow_for(Instant began, Instant until) {
    if (began <= last_change_ + timeout_) allowed_ = std::max(allowed_, until);
  }
  // Postpones the timeout while a lease exists that no client renews, because a program may be
  // waiting for that lease to expire. Call this regularly.
  void allow_for_leases(const sim::StoreModel& model, Instant now) {
    for (const auto& [lease, granted] : leases_) {
      if (granted.keepers == 0 && model.has_lease(kv::LeaseId(lease))) allow_for(granted.at, now);
    }
  }
  bool is_late(Instant now) const { return now > std::max(last_change_, allowed_) + timeout_; }

 private:
  const Duration timeout_;
  const std::optional<Time> long_fault_;
  Time longest_ = 0ms;
  std::map<Lease, Granted> leases_;
  Instant last_change_;
  Instant allowed_;
};

}  // namespace vesper::property
