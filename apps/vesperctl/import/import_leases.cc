#include "apps/vesperctl/import/import_leases.h"

#include <fmt/format.h>

namespace vesper::ctl::importing {

namespace {

// Renewals wait for at most so many other requests.
constexpr std::size_t kLeasesAtOnce = 1024;
// For a lease that has ended before its keys were copied. Their deletion follows.
constexpr std::int64_t kEndedLeaseSeconds = 60;

std::vector<std::string> lease_requests(const std::vector<kv::LeaseId>& ids) {
  std::vector<std::string> all;
  for (const kv::LeaseId id : ids) all.push_back(Protobuf().with(kLeaseRequest["ID"], id).text);
  return all;
}

}  // namespace

Status LeaseCopies::need(const std::set<kv::LeaseId>& ids) {
  std::vector<kv::LeaseId> some;
  for (const kv::LeaseId id : ids) {
    ended_.erase(id);  // the id may be in use again
    some.push_back(id);
    if (some.size() == kLeasesAtOnce) VESPER_TRY(need_some(std::exchange(some, {})));
  }
  return need_some(some);
}

Status LeaseCopies::need_some(const std::vector<kv::LeaseId>& ids) {
  const auto times = source_.ask_all("/etcdserverpb.Lease/LeaseTimeToLive", lease_requests(ids));
  if (!times.ok()) return times.error();
  std::vector<kv::LeaseId> missing;
  std::vector<std::string> grants;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const std::int64_t seconds = field_of(times.value()[i], kLeaseResponse["grantedTTL"]);
    const auto [copy, is_new] = leases_.try_emplace(ids[i], Copy{.seconds = seconds});
    if (seconds > 0 && seconds != copy->second.seconds) outdated_.insert(ids[i]);
    if (!is_new) continue;
    missing.push_back(ids[i]);
    grants.push_back(Protobuf()
                         .with(kGrantRequest["TTL"], seconds > 0 ? seconds : kEndedLeaseSeconds)
                         .with(kGrantRequest["ID"], ids[i])
                         .text);
  }
  // If it exists, an earlier attempt has made it.
  const auto granted =
      target_.ask_all("/etcdserverpb.Lease/LeaseGrant", grants, net::GrpcCode::kFailedPrecondition);
  return granted.ok() ? renew(missing) : granted.error();
}

Status LeaseCopies::replace(kv::LeaseId id) {
  const auto copy =
      target_.ask("/etcdserverpb.Lease/LeaseTimeToLive",
                  Protobuf().with(kLeaseRequest["ID"], id).with(kLeaseRequest["keys"], 1).text);
  if (!copy.ok()) return copy.error();
  if (!list_at(copy.value(), kLeaseResponse["keys"]).empty()) return renew();
  VESPER_TRY(revoke({id}));
  return need_some({id});
}

Status LeaseCopies::replace_all() {
  std::set<kv::LeaseId> ids;
  for (const auto& [id, copy] : leases_) ids.insert(id);
  VESPER_TRY(need(ids));
  for (const kv::LeaseId id : std::exchange(outdated_, {})) VESPER_TRY(replace(id));
  return {};
}

Status LeaseCopies::follow() {
  const auto listed = source_.ask("/etcdserverpb.Lease/LeaseLeases", {});
  if (!listed.ok()) return listed.error();
  std::set<kv::LeaseId> live;
  for (const std::string_view each : list_at(listed.value(), kLeasesField)) {
    live.insert(field_of(each, kLeaseRequest["ID"]));
  }
  std::vector<kv::LeaseId> unlisted;
  for (const auto& [id, copy] : leases_) {
    if (!live.contains(id) && !ended_.contains(id)) unlisted.push_back(id);
  }
  // etcd's list may be old, but its leader answers this question.
  const auto times =
      source_.ask_all("/etcdserverpb.Lease/LeaseTimeToLive", lease_requests(unlisted));
  if (!times.ok()) return times.error();
  for (std::size_t i = 0; i < unlisted.size(); ++i) {
    const std::string& time = times.value()[i];
    if (field_of(time, kLeaseResponse["grantedTTL"]) <= 0) ended_[unlisted[i]] = revision_of(time);
  }
  std::erase_if(live,
                [this](kv::LeaseId id) { return leases_.contains(id) && !ended_.contains(id); });
  return need(live);
}

Status LeaseCopies::revoke_ended(kv::Revision copied) {
  std::vector<kv::LeaseId> ids;
  for (const auto& [id, revision] : ended_) {
    if (revision <= copied) ids.push_back(id);
  }
  return revoke(ids);
}

Status LeaseCopies::revoke(const std::vector<kv::LeaseId>& ids) {
  for (const kv::LeaseId id : ids) {
    due_.erase({leases_.extract(id).mapped().due, id});
    outdated_.erase(id);
    ended_.erase(id);
  }
  const auto revoked = target_.ask_all("/etcdserverpb.Lease/LeaseRevoke", lease_requests(ids),
                                       net::GrpcCode::kNotFound);
  return revoked.ok() ? Status() : revoked.error();
}

const Status& LeaseCopies::renew() {
  std::vector<kv::LeaseId> ids;
  for (const auto& [due, id] : due_) {
    if (due > GrpcClient::Clock::now()) break;
    ids.push_back(id);
  }
  if (renewed_.ok()) renewed_ = renew(ids);
  return renewed_;
}

Status LeaseCopies::renew_all() {
  std::vector<kv::LeaseId> ids;
  for (const auto& [due, id] : due_) ids.push_back(id);
  return renew(ids);
}

Status LeaseCopies::renew(const std::vector<kv::LeaseId>& ids) {
  const Time asked = GrpcClient::Clock::now();
  const auto times = target_.ask_all("/etcdserverpb.Lease/LeaseKeepAlive", lease_requests(ids));
  if (!times.ok()) return times.error();
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const std::chrono::milliseconds time =
        std::chrono::seconds(field_of(times.value()[i], kLeaseResponse["TTL"]));
    if (time.count() <= 0) {
      return Error{
          ErrorCode::kUnavailable,
          fmt::format(
              "lease {:x} could not be renewed in time, so the new cluster has deleted its keys",
              ids[i])};
    }
    Time& due = leases_.at(ids[i]).due;
    due_.erase({due, ids[i]});
    due_.emplace(due = asked + time / 4, ids[i]);
  }
  return {};
}

}  // namespace vesper::ctl::importing
