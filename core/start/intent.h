// What the operator's command asks of a start.
#pragma once

#include <string>
#include <variant>

#include "core/base/waits.h"
#include "core/node/members/initial_cluster.h"
#include "core/storage/wal.h"
#include "core/store/sessions.h"

namespace vesper::node {

// vesperd ID IP-LIST
struct ByLine {
  NodeId line;
  raft::Urls ip_list;
  bool is_existing = false;  // the cluster exists, so an empty node must not bootstrap one

  const std::string& url() const { return ip_list[line.value()]; }
};
// vesperd ID --join MEMBERS
struct ByJoin {
  NodeId id;
  raft::Urls members;
};
// vesperd with etcd's flags
using ByName = MemberIdentity;

struct Intent {
  std::variant<ByLine, ByJoin, ByName> who;
  // How long a start waits for a peer's answer. With `auto_replaces`, there is no limit.
  Duration timeout = Duration::seconds(60);
  bool forces_new_cluster = false;
  bool auto_replaces = false;
  storage::WalOptions wal = {};
  kv::SessionBounds sessions = {};  // must equal the node's own setting
  WaitScales waits = {};

  const ByLine* by_line() const { return std::get_if<ByLine>(&who); }
  const ByJoin* by_join() const { return std::get_if<ByJoin>(&who); }
  const ByName* by_name() const { return std::get_if<ByName>(&who); }
  // Empty with --join, where only a list of members has the node's address.
  raft::Urls own_urls() const {
    if (by_line() != nullptr) return {by_line()->url()};
    return by_name() != nullptr ? by_name()->peer_urls : raft::Urls();
  }
};

}  // namespace vesper::node
