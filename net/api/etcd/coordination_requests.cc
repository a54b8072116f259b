// Reads the requests of the services Watch, Lease, Lock and Election.
#include "net/api/etcd/requests.h"
#include "net/etcd_messages/fields.h"

namespace vesper::net::etcd {

namespace {

service::CreateWatch read_watcher(std::string_view protobuf) {
  service::CreateWatch watch;
  for (FieldReader in(protobuf); in.next();) {
    in.read(kWatchCreate["key"], watch.key);
    in.read(kWatchCreate["range_end"], watch.end);
    in.read(kWatchCreate["start_revision"], watch.from);
    in.read(kWatchCreate["progress_notify"], watch.wants_notices);
    in.read(kWatchCreate["prev_kv"], watch.interest.wants_previous);
    in.read(kWatchCreate["watch_id"], watch.id);
    in.read(kWatchCreate["fragment"], watch.takes_fragments);
    in.read_each(kWatchCreate["filters"], [&](std::int64_t filter) {
      watch.interest.skips_puts |= filter == 0;
      watch.interest.skips_deletes |= filter == 1;
    });
  }
  return watch;
}

Parsed read_watch(std::string_view protobuf) {
  Parsed last;
  std::string_view inner;
  for (FieldReader in(protobuf); in.next();) {
    if (in.read(kWatchRequest["create_request"], inner)) last = read_watcher(inner);
    if (in.read(kWatchRequest["progress_request"], inner)) last = service::RequestProgress();
    if (in.read(kWatchRequest["cancel_request"], inner))
      last = service::CancelWatch{field_of(inner, kWatchCancel["watch_id"])};
  }
  return last;
}

Parsed read_lease_grant(std::string_view protobuf) {
  return service::GrantLease{field_of(protobuf, kGrantRequest["ID"]),
                             field_of(protobuf, kGrantRequest["TTL"])};
}

Parsed read_lease_revoke(std::string_view protobuf) {
  return service::Execute({kv::Revoke{field_of(protobuf, kLeaseRequest["ID"])}});
}

Parsed read_keep_alive(std::string_view protobuf) {
  return service::RenewLease{field_of(protobuf, kLeaseRequest["ID"])};
}

Parsed read_time_to_live(std::string_view protobuf) {
  return service::GetLease{field_of(protobuf, kLeaseRequest["ID"]),
                           field_of<bool>(protobuf, kLeaseRequest["keys"])};
}

Parsed read_campaign(std::string_view protobuf, bool is_lock) {
  service::Campaign campaign{.is_lock = is_lock};
  for (FieldReader in(protobuf); in.next();) {
    in.read(kCampaignRequest["name"], campaign.name);
    in.read(kCampaignRequest["lease"], campaign.lease);
    if (!is_lock) in.read(kCampaignRequest["value"], campaign.value);
  }
  return campaign;
}

Parsed read_unlock(std::string_view protobuf) {
  return service::Unlock{field_of<std::string>(protobuf, kUnlockRequest["key"])};
}

Parsed read_as_leader(std::string_view protobuf, bool resigns) {
  std::string leader;
  for (FieldReader in(protobuf); in.next();) in.merge(kProclaimRequest["leader"], leader);
  if (leader.empty()) return RpcError{Code::kUnknown, R"("leader" field must be provided)"};
  const auto key = field_of<std::string>(leader, kLeaderKey["key"]);
  const kv::Revision created = field_of(leader, kLeaderKey["rev"]);
  if (resigns) return service::Resign{key, created};
  return service::Proclaim{key, created,
                           field_of<std::string>(protobuf, kProclaimRequest["value"])};
}

Parsed read_leader(std::string_view protobuf, bool observes) {
  return service::GetLeader{field_of<std::string>(protobuf, kCampaignRequest["name"]), observes};
}

constexpr Method kCoordinationMethods[] = {
    {"/etcdserverpb.Watch/Watch", "watch", &kWatchRequest, read_watch, Shape::kBidiStream,
     read_nothing<service::OpenWatchStream>},
    {"/etcdserverpb.Lease/LeaseGrant", "lease/grant", &kGrantRequest, read_lease_grant},
    {"/etcdserverpb.Lease/LeaseRevoke", "lease/revoke", &kLeaseRequest, read_lease_revoke},
    {"/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", &kLeaseRequest, read_keep_alive,
     Shape::kBidiStream, read_nothing<service::OpenKeepAliveStream>},
    {"/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive", &kLeaseRequest, read_time_to_live},
    {"/etcdserverpb.Lease/LeaseLeases", "lease/leases", &kEmpty, read_nothing<service::ListLeases>},
    {"/v3lockpb.Lock/Lock", "lock/lock", &kCampaignRequest, read_with<read_campaign, true>,
     Shape::kLongUnary},
    {"/v3lockpb.Lock/Unlock", "lock/unlock", &kUnlockRequest, read_unlock},
    {"/v3electionpb.Election/Campaign", "election/campaign", &kCampaignRequest,
     read_with<read_campaign, false>, Shape::kLongUnary},
    {"/v3electionpb.Election/Proclaim", "election/proclaim", &kProclaimRequest,
     read_with<read_as_leader, false>},
    {"/v3electionpb.Election/Resign", "election/resign", &kProclaimRequest,
     read_with<read_as_leader, true>},
    {"/v3electionpb.Election/Leader", "election/leader", &kCampaignRequest,
     read_with<read_leader, false>},
    {"/v3electionpb.Election/Observe", "election/observe", &kCampaignRequest,
     read_with<read_leader, true>, Shape::kServerStream},
};

}  // namespace

std::span<const Method> coordination_methods() {
  return kCoordinationMethods;
}

}  // namespace vesper::net::etcd
