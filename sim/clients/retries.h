// Models when etcd's Go client (clientv3) repeats a call without telling its program. The service
// has its own list of the errors that make clients retry. This model shares no code with that list,
// so a mistake in either shows as a difference.
#pragma once

#include "sim/service/call.h"

namespace vesper::sim {

enum class Retry : std::uint8_t { kNo, kYes, kAfterLogin };

// Whether `text` makes the client log in again. `text` is either a call's error message, or the
// reason that a member gave for refusing a watcher.
inline bool asks_for_login(std::string_view text) {
  return text.ends_with("etcdserver: invalid auth token") ||
         text.ends_with("etcdserver: user name is empty") ||
         text.ends_with("etcdserver: revision of auth store is old");
}

inline bool is_repeatable(const ClientCall& call) {
  using namespace service;
  return call.operation<kv::Range>() || call.operation<kv::Revoke>() ||
         is_any_of<GrantLease, GetLease, ListLeases, ListMembers, ManageAlarms, GetStatus, HashKeys,
                   SaveSnapshot, MoveLeader, GetRules>(call.request);
}

// Decides whether the client repeats `call` after `error`.
// Requires: the call has not timed out at the client, and has had no reply.
inline Retry retry_after(const service::RpcError& error, const ClientCall& call) {
  using service::Code;
  if (call.takes_messages() || call.as<service::AskNode>()) return Retry::kNo;
  if (error.code == Code::kCancelled || error.code == Code::kDeadlineExceeded) return Retry::kYes;
  if (asks_for_login(error.message)) return Retry::kAfterLogin;
  if (error.message == "etcdserver: rpc not supported for learner") return Retry::kYes;
  const bool has_not_left = error.message == "there is no address available" ||
                            error.message == "there is no connection available";
  return error.code == Code::kUnavailable && (has_not_left || is_repeatable(call)) ? Retry::kYes
                                                                                   : Retry::kNo;
}

}  // namespace vesper::sim
