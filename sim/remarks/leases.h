// Finds mistakes in how a user's program handles its leases, for the judge (judge.h): the program
// keeps using a lease that has ended, or it learns that a lease has ended and never writes the
// lease's key again.
#pragma once

#include "core/service/replies.h"
#include "sim/remarks/refusals.h"

namespace vesper::sim::remarks {

class Leases {
 public:
  Leases(Facts& facts, Refusals& refusals) : facts_(facts), refusals_(refusals) {}

  // --- What the program sends ---
  void on_renewal(kv::LeaseId lease);
  void on_key_renewal(std::string_view key);
  // The program attaches a key to the lease.
  void on_use(kv::LeaseId lease);
  void on_delete(kv::KeyRange keys);
  void on_revoke(kv::LeaseId lease);
  // The program uses this lease for a lock or an election. A correct program need not try again
  // after it loses such a lease.
  void on_claim(kv::LeaseId lease);

  // --- What the program receives ---
  // A reply to a grant or a renewal has confirmed the lease.
  void on_alive(kv::LeaseId lease, std::int64_t seconds);
  // A put without a condition has succeeded.
  void on_registered(const kv::Put& put);
  void on_ended(kv::LeaseId lease, const CallRemark::Source& source, Transport transport);
  void on_key_renewed(std::string_view key, const service::KeyRenewed& reply,
                      const CallRemark::Source& source, Transport transport);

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
    std::string key;   // the last key that was put with this lease; empty if none
    std::string name;  // for a key with a ttl; otherwise empty
    bool is_for_claim = false;
    bool is_being_renewed = false;  // a renewal was sent in time, and has not been confirmed
  };
  struct Loss {
    kv::LeaseId lease = 0;
    std::string key;
    CallRemark remark;
    Transport transport = Transport::kGrpc;
    bool is_connected = true;
  };

  std::string words_for(kv::LeaseId lease) const;

  Facts& facts_;
  Refusals& refusals_;
  std::map<kv::LeaseId, Lease> leases_;
  std::vector<Loss> losses_;
  kv::LeaseId last_used_ = 0;  // the lease that was last attached to a key
  Instant last_used_at_;
};

}  // namespace vesper::sim::remarks
