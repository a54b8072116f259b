#include "net/api/initial_cluster_check.h"

#include <fmt/format.h>

#include "net/peers/member_list.h"
#include "net/runtime.h"

namespace vesper::net {

constexpr std::chrono::seconds kInitialClusterCheckPause{2};

std::string old_directory_warning(std::string_view member, std::size_t listed) {
  return fmt::format(
      "the data directory of {0} belongs to another cluster than --initial-cluster names: that "
      "cluster has never had {1} members, so the new ones cannot bootstrap with {0}. To keep its "
      "data, add them one by one with `etcdctl member add`. To begin a new cluster, stop {0} and "
      "empty its data directory",
      member, listed);
}

InitialClusterCheck::InitialClusterCheck(Runtime& runtime, PeerClient& client)
    : runtime_(runtime),
      client_(client),
      ask_at_(std::chrono::steady_clock::now() + kInitialClusterCheckPause) {
  runtime.loop().add(*this);
}

void InitialClusterCheck::end_round() {
  if (runtime_.loop().now() < ask_at_) return;
  ask_at_ = kNever;
  const auto& members = runtime_.config().initial_cluster.members();
  const std::size_t listed = members.size();
  if (listed < 2 || runtime_.view().phase != node::Phase::kForming) return;
  if (questions_ % listed == runtime_.config().id.value()) ++questions_;
  const node::InitialMember& asked = members[questions_++ % listed];
  const PeerRequest request{.url = asked.peer_urls.front(), .target = "/members"};
  client_.ask(request, [this, name = asked.name, listed](const PeerReply& reply) {
    const auto list = parse_member_list(reply.body);
    // Member ids are never reused, so next_id is the number of members that the cluster ever had.
    if (list.ok() && !list.value().members.empty() && list.value().next_id < listed) {
      runtime_.logger().line(LogLevel::kWarning, old_directory_warning(name, listed));
    } else {
      ask_at_ = runtime_.loop().now() + kInitialClusterCheckPause;
    }
  });
}

}  // namespace vesper::net
