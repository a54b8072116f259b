#include "sim/service/faults/target.h"

#include "core/service/request_traits.h"
#include "sim/service/faults/call_fault.h"

namespace vesper::sim {

namespace {

void add_keys_to(Target& target, const kv::Operation& operation) {
  const auto add_written = [&](std::string_view key) {
    target.keys.insert(target.writes ? target.keys.end() : target.keys.begin(), key);
    target.writes = true;
  };
  if (const auto* get = std::get_if<kv::Range>(&operation.what)) {
    target.keys.push_back(get->keys.key);
    target.revision = std::max<kv::Revision>(get->revision, 0);
    target.is_serializable = get->serializable;
  } else if (const auto* put = std::get_if<kv::Put>(&operation.what)) {
    add_written(put->key);
    if (put->lease != 0) target.lease = put->lease;
    if (put->ttl != 0) target.expiring_key = put->key;
  } else if (const auto* erase = std::get_if<kv::Delete>(&operation.what)) {
    add_written(erase->keys.key);
    target.deletes = true;
  } else if (const auto* txn = std::get_if<kv::Transaction>(&operation.what)) {
    for (const kv::Operation& each : txn->success) add_keys_to(target, each);
    for (const kv::Operation& each : txn->failure) add_keys_to(target, each);
    for (const kv::Compare& each : txn->compares) target.keys.push_back(each.keys.key);
    target.claims |= (target.lease != 0 || !target.expiring_key.empty()) && !txn->compares.empty();
  } else {
    target.writes = kv::access_of(operation) == kv::Access::kWrite;
  }
}

Target target_of_request(const service::Request& request) {
  if (const auto* renewal = std::get_if<service::RenewKey>(&request))
    return {.method = "LeaseKeepAlive", .keys = {renewal->key}, .expiring_key = renewal->key};
  const service::RequestTraits traits = service::traits_of(request);
  if (std::ranges::count(kCallMethods, traits.name) == 0) return {"Other"};
  Target target{.method = traits.name, .writes = traits.is_write()};
  if (!traits.keys.key.empty()) target.keys.push_back(traits.keys.key);
  if (const auto* campaign = std::get_if<service::Campaign>(&request)) {
    target.lease = campaign->lease;
    target.claims = true;
  }
  return target;
}

}  // namespace

Target target_of(const ClientCall& call) {
  if (call.takes_messages()) return {};
  if (!call.decoded) return target_of_request(call.request);
  constexpr std::string_view kByOperation[] = {"Range",   "Put",        "DeleteRange", "Txn",
                                               "Compact", "LeaseGrant", "LeaseRevoke"};
  const std::size_t place = call.decoded->operation.what.index();
  Target target{place < std::size(kByOperation) ? kByOperation[place] : "Other"};
  add_keys_to(target, call.decoded->operation);
  return target;
}

Target target_of(const service::Message& message) {
  if (const auto* watch = std::get_if<service::CreateWatch>(&message))
    return {.method = "Watch", .keys = {watch->key}, .revision = watch->from};
  const auto* renewal = std::get_if<service::RenewLease>(&message);
  return renewal ? Target{.method = "LeaseKeepAlive", .lease = renewal->lease} : Target();
}

Target target_of(const service::Reply& reply) {
  const auto* news = std::get_if<service::WatchEvents>(&reply.body);
  if (news == nullptr || news->events.empty()) return {};
  Target target{.method = "WatchEvents", .revision = news->events.front().revision()};
  for (const kv::Event& each : news->events) {
    target.keys.push_back(each.key());
    target.deletes |= each.change.is_deletion();
  }
  return target;
}

}  // namespace vesper::sim
