#include "net/api/removal_check.h"

#include <fmt/format.h>

#include "core/node/members/membership.h"
#include "net/peers/member_list.h"
#include "net/runtime.h"

namespace vesper::net {

constexpr std::chrono::seconds kRemovalCheckPause{2};

RemovalCheck::RemovalCheck(Runtime& runtime, PeerClient& client)
    : runtime_(runtime),
      client_(client),
      ask_at_(std::chrono::steady_clock::now() + kRemovalCheckPause) {
  runtime.loop().add(*this);
}

bool RemovalCheck::lacks_leader() const {
  return runtime_.view().phase == node::Phase::kRunning && !runtime_.view().leader;
}

void RemovalCheck::end_round() {
  if (runtime_.loop().now() < ask_at_) return;
  ask_at_ = runtime_.loop().now() + kRemovalCheckPause;
  if (!lacks_leader()) return;
  const std::vector<raft::Member>& members = runtime_.raft()->configuration().members();
  if (members[questions_ % members.size()].id == runtime_.view().id) ++questions_;
  const NodeId asked = members[questions_++ % members.size()].id;
  const std::string url = runtime_.addresses().line_of(asked);
  if (asked == runtime_.view().id || url.empty()) return;
  ask_at_ = kNever;
  client_.ask({.url = url, .target = "/members"}, [this, url](const PeerReply& reply) {
    ask_at_ = runtime_.loop().now() + kRemovalCheckPause;
    if (lacks_leader()) judge(url, reply);
  });
}

// Two restores of one backup share a cluster id. So the absence of this member proves too little,
// and a later member must have its address.
void RemovalCheck::judge(const std::string& url, const PeerReply& reply) {
  const auto read = parse_member_list(reply.body);
  if (!read.ok()) return;
  const MemberList& list = read.value();
  const NodeId id = runtime_.view().id;
  const MemberLine* const later = list.find_at(runtime_.addresses().line_of(id));
  if (list.cluster != fmt::format("{:016x}", runtime_.view().cluster.value()) ||
      !list.is_committed || list.find(id) != nullptr || later == nullptr || later->id < id)
    return;
  runtime_.fail(node::removed(id, url + " says that "));
}

}  // namespace vesper::net
