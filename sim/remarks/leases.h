// Follows the leases of one program. It finds a lease that is used after its end, and a key that is
// never registered again after the program has learnt that its lease is gone.
#pragma once

#include "sim/remarks/refusals.h"

namespace vesper::sim::remarks {

class Leases {
 public:
  Leases(Facts& facts, Refusals& refusals) : facts_(facts), refusals_(refusals) {}

  // --- What the program sends ---
  void on_renewal(kv::LeaseId lease);
  // The program attaches a key to the lease.
  void on_use(kv::LeaseId lease);
  void on_delete(kv::KeyRange keys);
  void on_revoke(kv::LeaseId lease);
  // The program asks for a lock or a leadership with this lease. Nobody has to ask again after a
  // loss.
  void on_claim(kv::LeaseId lease);

  // --- What it is told ---
  // By a grant or a renewal.
  void on_alive(kv::LeaseId lease, std::int64_t seconds);
  // A put without a condition has succeeded.
  void on_registered(const kv::Put& put);
  void on_ended(kv::LeaseId lease, const CallRemark::Source& source);

  // The program may have turned to other work, such as its next test.
  void on_new_topic();
  void on_disconnected(const std::string& client);
  void forget();

  void review();
  bool has_suspicion() const;
  void report(CallRemarks& remarks) const;

 private:
  struct Lease {
    Instant confirmed_at;
    Duration time_to_live;
    std::string key;  // the last one that it has registered; empty: none
    bool is_for_claim = false;
    bool is_being_renewed = false;  // a renewal was sent in time, and has not been confirmed
  };
  struct Loss {
    kv::LeaseId lease = 0;
    std::string key;
    CallRemark remark;
    bool is_connected = true;
  };

  Facts& facts_;
  Refusals& refusals_;
  std::map<kv::LeaseId, Lease> leases_;
  std::vector<Loss> losses_;
  kv::LeaseId last_used_ = 0;  // for a key
  Instant last_used_at_;
};

}  // namespace vesper::sim::remarks
