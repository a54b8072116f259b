// Handles the calls that list and change the members. Any member accepts them. The node validates
// each change itself; the checks here only produce the error messages that etcd's clients expect.
#include "core/service/handlers.h"

namespace vesper::service {

namespace {

class MembersHandler : public ClusterHandler {
 protected:
  using ClusterHandler::ClusterHandler;

  // Sets members_ to what this node knows.
  void list(const Step& then) {
    ask<node::MembersListed>(node::ListMembers(), [this, then](const node::MembersListed& seen) {
      members_ = seen->configuration.members();
      are_committed_ = seen->is_committed;
      for (raft::Member& each : members_) each.address = context_.peers.address_of(each);
      then();
    });
  }

  std::vector<raft::Member> members_;
  bool are_committed_ = false;
};

class ListMembersHandler final : public MembersHandler {
 public:
  ListMembersHandler(Opening&& opening, ListMembers request)
      : MembersHandler(std::move(opening), Need::kNothing), request_(request) {}

 private:
  void run() override {
    const auto answer = [this] { list([this] { reply(0, MemberList{members_}); }); };
    request_.is_linearizable ? after_read_index(answer) : answer();
  }

  const ListMembers request_;
};

using MemberChange = std::variant<AddMember, UpdateMember, PromoteMember, RemoveMember>;

class ChangeMembersHandler final : public MembersHandler {
 public:
  ChangeMembersHandler(Opening&& opening, MemberChange request)
      : MembersHandler(std::move(opening), Need::kRoot), request_(std::move(request)) {}

 private:
  // The retries last long enough for another membership change or an election to end.
  static constexpr int kAttempts = 10;
  static constexpr FixedWait kRetryPause{WaitKind::kPoll, Duration::milliseconds(100)};

  // Whether the call records this node's own new address. The other members ignore a node that has
  // moved until its address is updated. So the node has no leader, and must authenticate the call
  // by access rules that may be outdated. That is acceptable, because the node's own operator has
  // configured the address.
  bool is_own_move() const {
    const auto* const update = std::get_if<UpdateMember>(&request_);
    return update != nullptr && update->id == view().id && !view().leader && view().members > 1 &&
           context_.peers.has_moved_to(update->address);
  }

  void start() override {
    if (!is_own_move()) return Handler::start();
    if (count_request(true)) authenticate_locally();
  }

  void run() override {
    const auto go_on = [this] {
      list([this] { std::visit([this](auto& each) { this->begin(each); }, request_); });
    };
    is_own_move() ? go_on() : after_rights_check(go_on);
  }

  // Each `begin` also makes its change in members_, from which the reply is built. Reading the list
  // again would not work, because a removed node never sees its own removal.
  void begin(AddMember& add) {
    if (!take_address(add.address, std::nullopt)) return;
    members_.push_back({{}, raft::Standing::kLearner, {}, {}});
    members_.back().set_peer_urls(raft::split_urls(add.address));
    change(node::AddMember{add.address, !add.is_learner});
  }

  void begin(UpdateMember& update) {
    raft::Member* const member = find(update.id);
    if (member == nullptr || !take_address(update.address, update.id)) return;
    // An election may undo an uncommitted address, so the leader must decide on that.
    if (are_committed_ && raft::joined(member->peer_urls()) == update.address)
      return reply(0, MemberList{members_});
    member->set_peer_urls(raft::split_urls(update.address));
    change(node::MoveMember{update.id, update.address});
  }

  void begin(PromoteMember promote) {
    raft::Member* const member = find(promote.id);
    if (member == nullptr) return;
    if (std::exchange(member->standing, raft::Standing::kVoter) != raft::Standing::kLearner)
      return refuse("can only promote a learner member");
    if (member->incarnation == Incarnation()) return refuse_for_now({});
    change(node::ChangeMembers{{.promote = {promote.id}}});
  }

  void begin(RemoveMember remove) {
    if (find(remove.id) == nullptr) return;
    std::erase_if(members_, [&](const raft::Member& each) { return each.id == remove.id; });
    change(node::ChangeMembers{{.remove = {remove.id}}});
  }

  // If there is no such member, ends the call with an error and returns null.
  raft::Member* find(NodeId id) {
    is_about_self_ = id == view().id;
    for (raft::Member& each : members_) {
      if (each.id == id) return &each;
    }
    refuse("member not found", Code::kNotFound);
    return nullptr;
  }

  // Normalizes `address`. If it is invalid, or a member other than `owner` has it, ends the call
  // with an error and returns false.
  bool take_address(std::string& address, std::optional<NodeId> owner) {
    const auto valid = context_.peers.normalize(address);
    if (!valid.ok()) {
      const std::string& why = valid.error().message;
      refuse("given member URLs are invalid" + (why.empty() ? "" : ": " + why),
             Code::kInvalidArgument);
      return false;
    }
    address = valid.value();
    for (const raft::Member& each : members_) {
      const auto has = [&](const std::string& url) { return each.has_peer_url(url); };
      if (!is_over() && each.id != owner && std::ranges::any_of(raft::split_urls(address), has))
        refuse("Peer URLs already exists");
    }
    return !is_over();
  }

  // A follower relays the change to the leader, because etcd's clients do not follow redirects.
  void change(const node::Request& wanted) {
    set_effect(Effect::kPossible);
    if (is_own_move())
      return relay(members_[static_cast<std::size_t>(attempts_) % members_.size()].id, wanted);
    ask_any(wanted, [this, wanted](const node::Answer& answer) {
      const auto* elsewhere = std::get_if<node::Elsewhere>(&answer);
      elsewhere == nullptr ? on_answer(answer) : relay(elsewhere->leader, wanted);
    });
  }

  void relay(NodeId leader, const node::Request& wanted) {
    const Authorization proof =
        authenticator().for_other_member(options_.credentials.authorization);
    context_.node.expect(context_.peers.relay(leader, wanted, proof),
                         while_open([this](const node::Answer& said) { on_relayed(said); }));
  }

  void on_relayed(const node::Answer& answer) {
    if (!is_any_of<node::MembersChanged>(answer) || is_about_self_) return on_answer(answer);
    // Waits for a read barrier, so that this node's member list has the change when the client gets
    // the reply.
    ask_any(read_barrier(Wait::kBriefly), [this, answer](const auto&) { on_answer(answer); });
  }

  void on_answer(const node::Answer& answer) {
    set_effect(effect_of(answer));
    if (const auto* done = std::get_if<node::MembersChanged>(&answer)) {
      const bool adds = is_any_of<AddMember>(request_);
      if (adds && !done->added) return fail(node::Unknown());
      if (adds) members_.back().id = *done->added;
      return reply(0, MemberList{members_, adds});
    }
    const auto* refusal = std::get_if<node::Impossible>(&answer);
    if (refusal && !refusal->is_for_now && removes_last_voter())
      return refuse("re-configuration failed due to not enough started members");
    if (refusal && !refusal->is_for_now) return refuse(refusal->why);
    if (!is_any_of<node::Unknown>(answer) && ++attempts_ < kAttempts)
      return after(context_.waits.of(kRetryPause), [this] { run(); });
    refusal ? refuse_for_now(refusal->why) : fail(answer);
  }

  bool removes_last_voter() const {
    const auto learns = [](auto& each) { return each.standing == raft::Standing::kLearner; };
    return is_any_of<RemoveMember>(request_) && std::ranges::all_of(members_, learns);
  }

  void refuse_for_now(const std::string& why) {
    if (is_any_of<RemoveMember>(request_)) return refuse("unhealthy cluster", Code::kUnavailable);
    if (!is_any_of<PromoteMember>(request_)) return refuse(why);
    refuse("can only promote a learner member which is in sync with leader");
  }

  void refuse(const std::string& why, Code code = Code::kFailedPrecondition) {
    finish(RpcError{code, "etcdserver: " + why});
  }

  MemberChange request_;
  bool is_about_self_ = false;
  int attempts_ = 0;
};

}  // namespace

SharedHandler handler_for(Opening&& opening, ListMembers request) {
  return std::make_shared<ListMembersHandler>(std::move(opening), request);
}

SharedHandler handler_for(Opening&& opening, AddMember request) {
  return std::make_shared<ChangeMembersHandler>(std::move(opening), std::move(request));
}

SharedHandler handler_for(Opening&& opening, UpdateMember request) {
  return std::make_shared<ChangeMembersHandler>(std::move(opening), std::move(request));
}

SharedHandler handler_for(Opening&& opening, PromoteMember request) {
  return std::make_shared<ChangeMembersHandler>(std::move(opening), request);
}

SharedHandler handler_for(Opening&& opening, RemoveMember request) {
  return std::make_shared<ChangeMembersHandler>(std::move(opening), request);
}

}  // namespace vesper::service
