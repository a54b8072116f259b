// Answers GET /debug/vars with the variables that etcd shows there, except those about Go's
// runtime. The command line is also left out, because this route needs no login.
#pragma once

#include <fmt/format.h>

#include "core/node/api/environment.h"
#include "core/service/replies.h"
#include "net/api/monitor/process.h"
#include "net/http/message.h"
#include "net/json/json.h"

namespace vesper::net::api {

inline HttpReply debug_vars_reply(const node::NodeView& view) {
  constexpr const char* kStates[] = {"Follower", "PreCandidate", "Candidate", "Leader"};  // by Role
  const auto id = [](std::optional<NodeId> of) {
    return fmt::format("{:x}", of ? service::member_id(*of) : 0);
  };
  JsonBody json;
  json.add("file_descriptor_limit", descriptors_max()).object("raft.status");
  json.add("id", id(view.id)).add("term", view.term).add("vote", id(view.vote));
  json.add("commit", view.commit).add("lead", id(view.leader));
  json.add("raftState", std::string("State") + kStates[static_cast<std::size_t>(view.role)]);
  return {.body = json.add("applied", view.applied).finish()};
}

}  // namespace vesper::net::api
