// vesperd <id> --join ADDRESS,...: asks the given members for this node's address and for the list
// of members. It keeps the answer in the data directory, so that a node that has joined can restart
// when no member answers, e.g. after all nodes failed. (The log is not enough: a new member's log
// is empty, and the node needs its own port first.) Later changes of addresses come from the log.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/node/node.h"
#include "net/address/ip_list.h"
#include "net/logger.h"

namespace vesper {

struct JoinOptions {
  NodeId id;
  std::vector<std::string> ask;  // addresses of members
  std::chrono::milliseconds timeout{60'000};
  std::string data_directory;
};

struct Join {
  net::Addresses addresses;    // of all members, including this node
  std::vector<NodeId> others;  // all members except this node
  std::string record;          // for keep_members; empty: nothing new
  bool is_kept = false;        // the data directory already has a list with this node
  std::string founding;        // for keep_founding; empty: it founds no cluster by name
};

// Retries until an answer contains this node, or until the timeout. If the data directory has a
// list with this node, asks each member only once. Errors: kRemoved; kUnavailable.
Result<Join> ask_members(const JoinOptions& options, net::Logger& logger);

struct PlaceOptions {
  node::MemberIdentity identity;
  std::chrono::milliseconds timeout{60'000};
  std::string data_directory;
  std::string caller;  // see caller.h; empty: none
};

// For a node without a given id. Finds the id in the data directory, in the initial cluster, or by
// asking at the peer URLs of the others. Sets all in `node` that says who it is, and the logger's
// id. Requires: ctl::Api has the TLS files for peers. Errors: kMismatch, kUnavailable, kCorruption.
Result<Join> find_place(const PlaceOptions& options, node::NodeConfig& node, net::Logger& logger);

// Requires: the directory exists, and this process has locked it. Errors: kIo.
Status keep_members(const std::string& data_directory, const std::string& record);
// The same for the digest of the initial cluster.
Status keep_founding(const std::string& data_directory, const std::string& founding);

}  // namespace vesper
