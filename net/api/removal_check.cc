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
  client_.ask({.url = url, .target = "/members"}, [this, asked, url](const PeerReply& reply) {
    ask_at_ = runtime_.loop().now() + kRemovalCheckPause;
    if (lacks_leader()) judge(asked, url, reply);
  });
}

// Two restores of one backup share a cluster id. So the list counts only if a later member has this
// node's address, and the asked member is gone too. Otherwise that member answers in frames, which
// name its restore. A node that has just been restored waits for the others in any case.
void RemovalCheck::judge(NodeId asked, const std::string& url, const PeerReply& reply) {
  if (runtime_.view().last == runtime_.view().base || !runtime_.foreign_callers().empty()) return;
  const auto read = parse_member_list(reply.body);
  if (!read.ok()) return;
  const MemberList& list = read.value();
  const NodeId id = runtime_.view().id;
  const MemberLine* const later = list.find_at(runtime_.addresses().line_of(id));
  if (list.cluster != fmt::format("{:016x}", runtime_.view().cluster.value()) ||
      !list.is_committed || list.find(id) != nullptr || list.find(asked) != nullptr ||
      later == nullptr || later->id < id)
    return;
  runtime_.fail(node::removed(id, url + " says that "));
}

}  // namespace vesper::net
