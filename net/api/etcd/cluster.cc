// The service Cluster: lists and changes the members, at any of them.
#include "net/api/etcd/conversation.h"
#include "net/api/health.h"
#include "net/runtime.h"

namespace vesper::net::etcd {

namespace {

void write_member(const Field& field, const raft::Member& member, const FieldOutput& to) {
  const bool is_learner = member.standing == raft::Standing::kLearner;
  const bool has_started = !is_learner || member.incarnation != Incarnation();
  const auto address = [&](const Field& list) {
    to.begin_list(list);
    to.text(list, member.address);
    to.json("]");
  };
  to.message(field, [&] {
    to.number(kMember["ID"], member_id(member.id));
    if (has_started) to.text(kMember["name"], name_of(member.id));
    address(kMember["peerURLs"]);
    if (has_started) address(kMember["clientURLs"]);
    to.number(kMember["isLearner"], is_learner);
  });
}

class AboutMembers : public Conversation {
 public:
  using Conversation::Conversation;

 protected:
  // Sets members_ to what this node knows.
  void list(std::function<void()> then) {
    ask<node::MembersListed>(node::ListMembers(), [this, then](const node::MembersListed& seen) {
      members_ = seen->configuration.members();
      for (raft::Member& each : members_) {
        each.address = runtime().addresses().line_of(each);
      }
      then();
    });
  }
  // With all changes that were complete before.
  void list_current(std::function<void()> then) {
    when_current([this, then] { list(then); });
  }
  void write_members(const Field& field, const FieldOutput& to) const {
    to.begin_list(field);
    for (const raft::Member& each : members_) write_member(field, each, to);
    to.json("]");
  }
  void reply_members() {
    reply(0, [this](const FieldOutput& to) { write_members(kMembersField, to); });
  }

  std::vector<raft::Member> members_;
};

class ListEtcdMembers final : public AboutMembers {
 public:
  using AboutMembers::AboutMembers;

 private:
  void take(std::string_view protobuf) override {
    bool is_current = false;
    for (FieldReader in(protobuf); in.next();)
      in.read(kMemberListRequest["linearizable"], is_current);
    const auto then = [this] { reply_members(); };
    is_current ? list_current(then) : list(then);
  }
};

// The node checks each change itself. The checks here only choose the words that clients know.
class MemberChange : public AboutMembers {
 public:
  using AboutMembers::AboutMembers;

 protected:
  virtual void read(FieldReader& in) { in.read(kMemberRequest["ID"], id_); }
  // With the current members. It calls change(), or ends the conversation.
  virtual void begin_change() = 0;
  // Replies. It makes the change in members_ itself: a node that was removed never sees it.
  virtual void on_changed(const node::MembersChanged& changed) = 0;
  virtual GrpcError not_now(const std::string& why) const {
    return {GrpcCode::kFailedPrecondition, "etcdserver: " + why};
  }

  void refuse(GrpcCode code, const std::string& why) {
    finish(GrpcError{code, "etcdserver: " + why});
  }
  // The one that the request names. Nullptr: the conversation has failed.
  raft::Member* member() {
    for (raft::Member& each : members_) {
      if (is_named(each.id)) return &each;
    }
    refuse(GrpcCode::kNotFound, "member not found");
    return nullptr;
  }
  void read_address(const Field& field, FieldReader& in) {
    std::string_view url;
    if (!in.read(field, url)) return;
    if (!address_.empty()) refuse(GrpcCode::kInvalidArgument, "a member has only one URL");
    address_ = url.substr(0, limits::kAddressBytes + 1);
    // Scripts for etcd often have TLS only for clients.
    if (runtime().own().tls != nullptr) address_ = runtime().addresses().spelt(address_);
  }
  // False: the conversation has failed.
  bool is_address_free() {
    if (address_.size() > limits::kAddressBytes || !parse_address(address_).ok() ||
        !runtime().addresses().check_scheme(address_).ok()) {
      refuse(GrpcCode::kInvalidArgument, "given member URLs are invalid");
    }
    for (const raft::Member& each : members_) {
      if (each.address == address_ && !is_named(each.id))
        refuse(GrpcCode::kFailedPrecondition, "Peer URLs already exists");
    }
    return !is_finished();
  }
  void change(api::ChangeMembers wanted) {
    wanted_ = std::move(wanted);
    set_effect(Effect::kPossible);
    ask_any(wanted_.asked(), [this](const node::Answer& answer) {
      const auto* elsewhere = std::get_if<node::Elsewhere>(&answer);
      if (elsewhere == nullptr) return on_answer(answer);
      const auto leader = runtime().addresses().find(elsewhere->leader);
      if (!leader) return on_answer(node::Rejected());
      NodeTls* const tls = runtime().own().tls;
      await(
          opening_.calls.relay().send(*leader, tls ? tls->context() : nullptr, wanted_,
                                      gate().for_other_member(opening_.credentials.authorization)));
    });
  }

  std::string address_;

 private:
  // Together, long enough for another change or an election to end.
  static constexpr int kAttempts = 10;
  static constexpr std::chrono::milliseconds kRetryPause{100};

  bool is_named(NodeId node) const { return member_id(node) == static_cast<std::uint64_t>(id_); }
  void take(std::string_view protobuf) final {
    for (FieldReader in(protobuf); in.next();) read(in);
    attempt();
  }
  void attempt() {
    list_current([this] { begin_change(); });
  }
  void await(const api::Relay::Pending& pending) {
    if (!api::Relay::is_answered(pending)) {
      return after(std::chrono::milliseconds(2), [this, pending] { await(pending); });
    }
    const bool is_done = std::holds_alternative<node::MembersChanged>(pending.get());
    if (!is_done || is_named(runtime().view().id)) return on_answer(pending.get());
    // After a read, the client finds its change in this node's list too.
    ask_any(api::CheckHealth().asked(), [this, pending](const auto&) { on_answer(pending.get()); });
  }
  void on_answer(const node::Answer& answer) {
    set_effect(effect_of(answer));
    if (const auto* done = std::get_if<node::MembersChanged>(&answer)) return on_changed(*done);
    const auto* refusal = std::get_if<node::Impossible>(&answer);
    if (refusal && !refusal->is_for_now) return refuse(GrpcCode::kFailedPrecondition, refusal->why);
    if (!std::holds_alternative<node::Unknown>(answer) && ++attempts_ < kAttempts) {
      return after(kRetryPause, [this] { attempt(); });
    }
    refusal ? finish(not_now(refusal->why)) : fail(answer);
  }

  std::int64_t id_ = 0;
  api::ChangeMembers wanted_;
  int attempts_ = 0;
};

class AddEtcdMember final : public MemberChange {
 public:
  using MemberChange::MemberChange;

 private:
  void read(FieldReader& in) override {
    read_address(kMemberAddRequest["peerURLs"], in);
    in.read(kMemberAddRequest["isLearner"], is_learner_);
  }
  void begin_change() override {
    if (is_address_free()) change({api::ChangeMembers::Add{address_, !is_learner_}});
  }
  void on_changed(const node::MembersChanged& changed) override {
    if (!changed.added) return fail(node::Unknown());
    members_.push_back({*changed.added, raft::Standing::kLearner, {}, address_});
    reply(0, [this](const FieldOutput& to) {
      write_member(kMemberAddResponse["member"], members_.back(), to);
      write_members(kMemberAddResponse["members"], to);
    });
  }

  bool is_learner_ = false;
};

class UpdateEtcdMember final : public MemberChange {
 public:
  using MemberChange::MemberChange;

 private:
  void read(FieldReader& in) override {
    MemberChange::read(in);
    read_address(kMemberRequest["peerURLs"], in);
  }
  void begin_change() override {
    if (!member() || !is_address_free()) return;
    if (member()->address == address_) return reply_members();
    change({api::ChangeMembers::Move{member()->id, address_}});
  }
  void on_changed(const node::MembersChanged& /*changed*/) override {
    member()->address = address_;
    reply_members();
  }
};

class PromoteEtcdMember final : public MemberChange {
 public:
  using MemberChange::MemberChange;

 private:
  void begin_change() override {
    if (!member()) return;
    if (member()->standing != raft::Standing::kLearner) {
      return refuse(GrpcCode::kFailedPrecondition, "can only promote a learner member");
    }
    if (member()->incarnation == Incarnation()) return finish(not_now({}));
    change({raft::Configuration::Change{.promote = {member()->id}}});
  }
  void on_changed(const node::MembersChanged& /*changed*/) override {
    member()->standing = raft::Standing::kVoter;
    reply_members();
  }
  GrpcError not_now(const std::string& /*why*/) const override {
    return MemberChange::not_now("can only promote a learner member which is in sync with leader");
  }
};

class RemoveEtcdMember final : public MemberChange {
 public:
  using MemberChange::MemberChange;

 private:
  void begin_change() override {
    if (member()) change({raft::Configuration::Change{.remove = {member()->id}}});
  }
  void on_changed(const node::MembersChanged& /*changed*/) override {
    std::erase(members_, raft::Member(*member()));
    reply_members();
  }
  GrpcError not_now(const std::string& /*why*/) const override {
    return {GrpcCode::kUnavailable, "etcdserver: unhealthy cluster"};
  }
};

constexpr Method kClusterMethods[] = {
    {"/etcdserverpb.Cluster/MemberList", "cluster/member/list", &kMemberListRequest,
     open_conversation<ListEtcdMembers>, auth::Need::kNothing},
    {"/etcdserverpb.Cluster/MemberAdd", "cluster/member/add", &kMemberAddRequest,
     open_conversation<AddEtcdMember>, auth::Need::kRoot},
    {"/etcdserverpb.Cluster/MemberUpdate", "cluster/member/update", &kMemberRequest,
     open_conversation<UpdateEtcdMember>, auth::Need::kRoot},
    {"/etcdserverpb.Cluster/MemberPromote", "cluster/member/promote", &kMemberRequest,
     open_conversation<PromoteEtcdMember>, auth::Need::kRoot},
    {"/etcdserverpb.Cluster/MemberRemove", "cluster/member/remove", &kMemberRequest,
     open_conversation<RemoveEtcdMember>, auth::Need::kRoot},
};

}  // namespace

std::span<const Method> cluster_methods() {
  return kClusterMethods;
}

}  // namespace vesper::net::etcd
