#include "core/service/request_traits.h"

#include "core/store/first_keys.h"

namespace vesper::service {

namespace {

template <class Type, class... Those>
concept OneOf = (std::is_same_v<Type, Those> || ...);

struct Declarations {
  using enum Access;
  using Traits = RequestTraits;

  Traits operator()(const Execute& of) const {
    const Access write = kv::changes_rules(of.operation) ? kChangeRules : kWrite;
    return {"Execute", of.access == kv::Access::kWrite ? write : kRead,
            kv::first_keys(of.operation), of.operation.size()};
  }
  Traits operator()(const AskNode& of) const { return std::visit(*this, of.request); }
  Traits operator()(const CheckHealth&) const { return {"CheckHealth", kRead}; }
  Traits operator()(const GetServing&) const { return {"GetServing", kRead}; }
  Traits operator()(const OpenWatchStream&) const { return {"Watch", kRead}; }
  Traits operator()(const OpenKeepAliveStream&) const { return {"LeaseKeepAlive", kRead}; }
  Traits operator()(const GrantLease&) const { return {"LeaseGrant", kWrite}; }
  Traits operator()(const GetLease&) const { return {"LeaseTimeToLive", kRead}; }
  Traits operator()(const ListLeases&) const { return {"LeaseLeases", kRead}; }
  Traits operator()(const RenewKey& of) const { return {"RenewKey", kRead, {of.key}}; }
  Traits operator()(const Campaign& of) const {
    return {of.is_lock ? "Lock" : "Campaign", kWrite, {of.name}, of.name.size() + of.value.size()};
  }
  Traits operator()(const Unlock& of) const { return {"Unlock", kWrite, {of.key}}; }
  Traits operator()(const Proclaim& of) const {
    return {"Proclaim", kWrite, {of.key}, of.key.size() + of.value.size()};
  }
  Traits operator()(const Resign& of) const { return {"Resign", kWrite, {of.key}}; }
  Traits operator()(const GetLeader& of) const {
    return {of.observes ? "Observe" : "Leader", kRead, {of.name}};
  }
  Traits operator()(const Authenticate&) const { return {"Authenticate", kRead}; }
  Traits operator()(const SetPassword&) const { return {"SetPassword", kChangeRules}; }
  Traits operator()(const GetRules&) const { return {"GetRules", kRead}; }
  Traits operator()(const ListMembers&) const { return {"MemberList", kRead}; }
  Traits operator()(const AddMember&) const { return {"MemberAdd", kChangeMembers}; }
  Traits operator()(const UpdateMember&) const { return {"MemberUpdate", kChangeMembers}; }
  Traits operator()(const PromoteMember&) const { return {"MemberPromote", kChangeMembers}; }
  Traits operator()(const RemoveMember&) const { return {"MemberRemove", kChangeMembers}; }
  Traits operator()(const GetStatus&) const { return {"Status", kRead}; }
  Traits operator()(const ManageAlarms& of) const {
    return {"Alarm", of.action == ManageAlarms::Action::kGet ? kRead : kWrite};
  }
  Traits operator()(const HashKeys&) const { return {"HashKeys", kRead}; }
  Traits operator()(const Defragment&) const { return {"Defragment", kWrite}; }
  Traits operator()(const MoveLeader&) const { return {"MoveLeader", kWrite}; }
  Traits operator()(const SaveSnapshot&) const { return {"Snapshot", kRead}; }

  // The node's requests, which arrive inside an AskNode.
  Traits operator()(const node::Get& of) const { return {"Range", kRead, {of.key}}; }
  Traits operator()(const node::Put& of) const {
    return {"Put", kWrite, {of.key}, of.key.size() + of.value.size()};
  }
  Traits operator()(const node::Register&) const { return {"Register", kWrite}; }
  Traits operator()(const node::MoveLeader&) const { return {"MoveLeader", kWrite}; }
  Traits operator()(const node::RaiseVersion&) const { return {"RaiseVersion", kWrite}; }
  Traits operator()(const node::Bootstrap&) const { return {"Init", kChangeMembers}; }
  Traits operator()(const node::ListMembers&) const { return {"ListMembers", kRead}; }
  Traits operator()(const node::AddMember&) const { return {"MemberAdd", kChangeMembers}; }
  Traits operator()(const node::MoveMember&) const { return {"MemberUpdate", kChangeMembers}; }
  Traits operator()(const node::ChangeMembers&) const { return {"ChangeMembers", kChangeMembers}; }
  Traits operator()(const node::ReplaceMember&) const { return {"ReplaceMember", kChangeMembers}; }
  Traits operator()(const node::MakeSnapshot&) const { return {"MakeSnapshot", kRead}; }
  Traits operator()(const node::OpenBackup&) const { return {"OpenBackup", kRead}; }
  Traits operator()(const node::ReadSnapshot&) const { return {"ReadSnapshot", kRead}; }
  // No API route sends these internal requests. They count as writes, so that the audit log would
  // show them if a route ever did.
  template <OneOf<node::Call, node::Cancel, node::KeepAlive, node::OpenStream, node::CloseStream,
                  node::Watch, node::Unwatch, node::Poll, node::WantProgress, node::StillReading,
                  node::ReadBackup, node::CloseBackup, node::PrepareStop>
                Internal>
  Traits operator()(const Internal&) const {
    return {"AskNode", Access::kWrite};
  }
};

}  // namespace

RequestTraits traits_of(const Request& request) {
  return std::visit(Declarations(), request);
}

}  // namespace vesper::service
