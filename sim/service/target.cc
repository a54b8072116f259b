#include "sim/service/target.h"

namespace vesper::sim {

namespace {

void add_keys_to(Target& target, const kv::Operation& operation) {
  const auto add_written = [&](std::string_view key) {
    target.keys.insert(target.writes ? target.keys.end() : target.keys.begin(), key);
    target.writes = true;
  };
  if (const auto* get = std::get_if<kv::Range>(&operation.what)) {
    target.keys.push_back(get->keys.key);
  } else if (const auto* put = std::get_if<kv::Put>(&operation.what)) {
    add_written(put->key);
    if (put->lease != 0) target.lease = put->lease;
  } else if (const auto* erase = std::get_if<kv::Delete>(&operation.what)) {
    add_written(erase->keys.key);
  } else if (const auto* txn = std::get_if<kv::Transaction>(&operation.what)) {
    for (const kv::Operation& each : txn->success) add_keys_to(target, each);
    for (const kv::Operation& each : txn->failure) add_keys_to(target, each);
    for (const kv::Compare& each : txn->compares) target.keys.push_back(each.keys.key);
  } else {
    target.writes = kv::access_of(operation) == kv::Access::kWrite;
  }
}

struct RequestTarget {
  Target operator()(const service::AskNode& ask) const { return std::visit(*this, ask.request); }
  Target operator()(const node::Get& get) const { return {"Range", {get.key}}; }
  Target operator()(const node::Put& put) const { return {"Put", {put.key}, true}; }
  Target operator()(const service::GrantLease&) const { return {"LeaseGrant", {}, true}; }
  Target operator()(const service::GetLease&) const { return {"LeaseTimeToLive"}; }
  Target operator()(const service::ListLeases&) const { return {"LeaseLeases"}; }
  Target operator()(const service::Campaign& of) const {
    return {of.is_lock ? "Lock" : "Campaign", {of.name}, true, of.lease};
  }
  Target operator()(const service::Unlock& of) const { return {"Unlock", {of.key}, true}; }
  Target operator()(const service::Proclaim& of) const { return {"Proclaim", {of.key}, true}; }
  Target operator()(const service::Resign& of) const { return {"Resign", {of.key}, true}; }
  Target operator()(const service::GetLeader& of) const {
    return {of.observes ? "Observe" : "Leader", {of.name}};
  }
  Target operator()(const service::Authenticate&) const { return {"Authenticate"}; }
  Target operator()(const service::ListMembers&) const { return {"MemberList"}; }
  Target operator()(const service::GetStatus&) const { return {"Status"}; }
  Target operator()(const auto&) const { return {"Other"}; }
};

}  // namespace

Target target_of(const ClientCall& call) {
  if (call.takes_messages()) return {};
  if (!call.decoded) return std::visit(RequestTarget(), call.request);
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
  for (const kv::Event& each : news->events) target.keys.push_back(each.key());
  return target;
}

}  // namespace vesper::sim
