// Gives the new cluster the leases of the old one, with the same ids and times. It keeps them alive
// there, so that a key disappears only when the old cluster has deleted it.
#pragma once

#include <set>

#include "apps/vesperctl/client/grpc_client.h"
#include "apps/vesperctl/import/import_messages.h"

namespace vesper::ctl::importing {

class LeaseCopies {
 public:
  LeaseCopies(GrpcClient& source, GrpcClient& target) : source_(source), target_(target) {}

  // Grants those that the target does not have, and finds out which of the others are outdated.
  Status need(const std::set<kv::LeaseId>& ids);
  // Whether the source has granted this id again, with another time.
  bool is_outdated(kv::LeaseId id) const { return outdated_.contains(id); }
  // Replaces an outdated copy, unless it still has keys of the earlier lease.
  Status replace(kv::LeaseId id);
  // Replaces all outdated copies. Requires: the target has all changes.
  Status replace_all();
  // Finds the source's new leases and those that have ended. Call it after a linearizable read.
  Status follow();
  // Revokes those that had ended by this revision of the source, which the target must have.
  Status revoke_ended(kv::Revision copied);
  // Renews those that are due. It asks only the target. A failure lasts.
  const Status& renew();
  // Gives all of them their full time.
  Status renew_all();
  std::size_t size() const { return leases_.size(); }

 private:
  using Time = GrpcClient::Clock::time_point;
  struct Copy {
    std::int64_t seconds = 0;
    Time due;
  };
  Status need_some(const std::vector<kv::LeaseId>& ids);
  Status revoke(const std::vector<kv::LeaseId>& ids);
  Status renew(const std::vector<kv::LeaseId>& ids);

  GrpcClient& source_;
  GrpcClient& target_;
  std::map<kv::LeaseId, Copy> leases_;  // the target's
  std::set<kv::LeaseId> outdated_;
  std::set<std::pair<Time, kv::LeaseId>> due_;
  std::map<kv::LeaseId, kv::Revision> ended_;
  Status renewed_;
};

}  // namespace vesper::ctl::importing
