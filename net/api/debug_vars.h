// GET /debug/vars: those of etcd's variables that are not about Go. The command line is left out,
// because this route needs no login.
#pragma once

#include <fmt/core.h>

#include "core/node/environment.h"
#include "core/service/replies.h"
#include "net/api/process.h"
#include "net/http/message.h"

namespace vesper::net::api {

inline HttpReply debug_vars_reply(const node::NodeView& view) {
  constexpr const char* kStates[] = {"Follower", "PreCandidate", "Candidate", "Leader"};  // by Role
  const auto id = [](std::optional<NodeId> of) { return of ? service::member_id(*of) : 0; };
  return {.body = fmt::format(R"({{"file_descriptor_limit":{},"raft.status":{{"id":"{:x}",)"
                              R"("term":{},"vote":"{:x}","commit":{},"lead":"{:x}",)"
                              R"("raftState":"State{}","applied":{}}}}})",
                              descriptors_max(), id(view.id), view.term.value(), id(view.vote),
                              view.commit.value(), id(view.leader),
                              kStates[static_cast<std::size_t>(view.role)], view.applied.value())};
}

}  // namespace vesper::net::api
