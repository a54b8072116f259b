// GET /status: the state of a node.
#pragma once

#include <string>
#include <vector>

#include "core/node/environment.h"
#include "core/store/store.h"
#include "net/http/message.h"

namespace vesper::net::api {

struct StatusFacts {
  node::NodeView view;
  std::string address;             // this node's
  std::string leader_address;      // empty: not known
  std::vector<std::string> nodes;  // addresses of all members
  double uptime_seconds = 0;
  std::size_t connections = 0;
  std::int64_t pid = 0;              // lets the program that started the node recognize it
  const kv::Store* store = nullptr;  // null: the cluster is not formed
};
HttpReply status_reply(const StatusFacts& facts);

}  // namespace vesper::net::api
