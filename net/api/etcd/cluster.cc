// What clients ask about the cluster before they use it: its members, and one member's status. Any
// member answers from what it knows.
#include "net/api/etcd/conversation.h"

namespace vesper::net::etcd {

namespace {

class ListEtcdMembers final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view /*protobuf*/) override {
    ask<node::MembersListed>(node::ListMembers(), [this](const node::MembersListed& seen) {
      reply(0, [&](const FieldOutput& to) {
        to.begin_list(kMembersField);
        for (const raft::Member& each : seen->configuration.members()) {
          to.message(kMembersField, [&] { write_member(each, to); });
        }
        to.json("]");
      });
    });
  }

  // A member that has not started has no name and no address for clients.
  void write_member(const raft::Member& member, const FieldOutput& to) const {
    const bool is_learner = member.standing == raft::Standing::kLearner;
    const bool has_started = !is_learner || member.incarnation != Incarnation();
    const auto address = [&](const Field& list) {
      to.begin_list(list);
      to.text(list,
              member.address.empty() ? runtime().addresses().line_of(member.id) : member.address);
      to.json("]");
    };
    to.number(kMember["ID"], member_id(member.id));
    if (has_started) to.text(kMember["name"], name_of(member.id));
    address(kMember["peerURLs"]);
    if (has_started) address(kMember["clientURLs"]);
    to.number(kMember["isLearner"], is_learner);
  }
};

class MemberStatus final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view /*protobuf*/) override {
    if (runtime().store() == nullptr) return finish(no_leader());
    reply(revision(), [this](const FieldOutput& to) {
      const node::NodeView& view = runtime().view();
      const std::uint64_t size = runtime().store()->capture_bytes();
      to.text(kStatusResponse["version"], kEtcdVersion);
      to.number(kStatusResponse["dbSize"], size);
      to.number(kStatusResponse["leader"], view.leader ? member_id(*view.leader) : 0);
      to.number(kStatusResponse["raftIndex"], view.commit.value());
      to.number(kStatusResponse["raftTerm"], view.term.value());
      to.number(kStatusResponse["raftAppliedIndex"], view.applied.value());
      to.number(kStatusResponse["dbSizeInUse"], size);
      to.number(kStatusResponse["isLearner"], !view.is_voter);
    });
  }
};

constexpr Method kClusterMethods[] = {
    {"/etcdserverpb.Cluster/MemberList", "cluster/member/list", &kEmpty,
     open_conversation<ListEtcdMembers>},
    {"/etcdserverpb.Maintenance/Status", "maintenance/status", &kEmpty,
     open_conversation<MemberStatus>},
};

}  // namespace

std::span<const Method> cluster_methods() {
  return kClusterMethods;
}

}  // namespace vesper::net::etcd
