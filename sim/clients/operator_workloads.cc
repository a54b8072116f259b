// Random client programs (workload.h) that administer the cluster, its members and its users.
#include <fmt/format.h>

#include "sim/clients/workload.h"
#include "sim/service/crypto.h"

namespace vesper::sim {

namespace {

class OperatorWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    step_later();
    // Disarm alarms at every step, because an alarm blocks the writes of the other workloads.
    if (const auto leader = cluster_.world.leader()) {
      if (const auto request = next_disarming(cluster_.world, *leader)) call(*request);
    }
    if (one_in(4)) return change_members();
    if (one_in(20)) {
      const service::GetServing request{.is_of_server = !one_in(4), .watches = !one_in(4)};
      client_.call(request, {.timeout = up_to(4000)}, [](const Response&) {});
    }
    if (one_in(12)) {
      const std::uint64_t id = call(service::SaveSnapshot());
      if (one_in(2)) client_.stop_reading(id, up_to(3000));
      return;
    }
    call(any_request());
  }

  NodeId any_machine() {
    return NodeId(static_cast<std::uint32_t>(below(cluster_.servers.size())));
  }

  service::Request any_request() {
    using namespace service;
    const std::string user = one_of(kWorkloadUsers);
    if (one_in(12)) return MoveLeader{any_machine()};
    if (one_in(4))
      return GetRules{static_cast<GetRules::What>(below(5)), one_in(6) ? "root" : user};
    if (one_in(6)) return Authenticate{{user, one_in(2) ? "wrong" : board_.passwords[user]}};
    if (one_in(4))
      return HashKeys{one_in(2) ? 0 : std::max<kv::Revision>(board_.revision - below(5), 1),
                      !one_in(4)};
    if (one_in(4)) return ListMembers{one_in(2)};
    if (one_in(5)) {
      const auto action = static_cast<ManageAlarms::Action>(below(3));
      return ManageAlarms{action, {member_id(any_machine()), static_cast<kv::AlarmKind>(below(3))}};
    }
    if (one_in(2)) return AskNode{node_request()};
    if (one_in(3)) return Defragment();
    return one_in(2) ? Request(CheckHealth()) : GetStatus();
  }

  // Returns a request of the kind that vesperctl sends. The membership changes among these requests
  // are invalid on purpose.
  node::Request node_request() {
    static const std::string kLongAddress(limits::kAddressBytes + 1, 'a');
    const NodeId nobody(limits::kNodes);
    const std::optional<NodeId> leader = cluster_.world.leader();
    const node::Request all[] = {
        node::ListMembers(),
        node::MakeSnapshot(),
        node::MakeSnapshot{.is_local = true},
        node::ReadSnapshot{leader ? cluster_.world.view(*leader).snapshot : Index(),
                           std::uint64_t{256} << below(8)},
        node::OpenBackup{.is_local = one_in(2)},
        node::AddMember{kLongAddress},
        node::MoveMember{NodeId(0), kLongAddress},
        node::MoveMember{nobody, "here,there"},
        node::ChangeMembers(),
        node::ChangeMembers{{.promote = {one_in(2) ? nobody : NodeId(0)}}},
        node::ChangeMembers{{.remove = {nobody}}},
    };
    return one_of(all);
  }

  // Requests a random membership change. Only members that a client has added are promoted or
  // removed.
  void change_members() {
    World& world = cluster_.world;
    const raft::Member last = world.members().members().back();
    if (one_in(3)) {
      const NodeId id = any_machine();
      const char* const kind =
          id == last.id && last.address.starts_with("added") ? "added" : "moved";
      call(service::UpdateMember{id, one_in(5) ? address_of(last) : kind + unique_value(cluster_)});
    } else if (last.address.starts_with("added") && last.id.value() >= world.config().nodes) {
      if (!world.has_begun(last.id)) world.restart(last.id);
      one_in(3) ? call(service::RemoveMember{last.id}) : call(service::PromoteMember{last.id});
    } else if (board_.spares > 0) {
      --board_.spares;
      call(service::AddMember{"added" + unique_value(cluster_), !one_in(3)});
    } else {
      one_in(2) ? call(service::AddMember()) : call(service::RemoveMember{NodeId(limits::kNodes)});
    }
  }
};

// Creates the users and enables authentication. Afterwards it occasionally changes a password, or
// removes a user, a role assignment or a permission and restores it later. Each user except the
// admin has a role with the same name as the user.
class AdministratorWorkload final : public Workload {
 public:
  AdministratorWorkload(Client& client, Noticeboard& board) : Workload(client, board) {
    for (const char* user : kWorkloadUsers) plan_user(user);
    plan_.emplace_back(service::SetPassword{std::string(kv::kRoot)});
    plan(kv::Assign{kv::kRoot, kv::kRoot});
    plan(kv::SetAuth{true});
  }

 private:
  void step() override { plan_.empty() ? disturb() : follow_plan(); }

  void follow_plan() {
    if (plan_.empty()) return step_after(think_time() * 8);
    call(next_request(), [this](const Response& response) {
      if (response.error && response.error->code != service::Code::kFailedPrecondition)
        return client_.after(up_to(300), [this] { follow_plan(); });
      plan_.pop_front();
      follow_plan();
    });
  }

  // Returns the plan's next request. Some passwords are sent as a bcrypt hash, with a new salt for
  // each attempt. A few of these hashes are truncated, to make them invalid.
  service::Request next_request() {
    service::Request request = plan_.front();
    auto* const set = std::get_if<service::SetPassword>(&request);
    if (!set || !set->password || !cluster_.spec.bcrypt || one_in(3)) return request;
    set->is_hashed = true;
    set->password = bcrypt_for(*set->password, fmt::format("$2b$04${:021}.", ++cluster_.last_id));
    if (one_in(10)) set->password->pop_back();
    return request;
  }

  void plan(const auto& change) { plan_.emplace_back(service::Execute({kv::ChangeRules{change}})); }

  void plan_user(const std::string& user) {
    plan_.emplace_back(service::SetPassword{user, board_.passwords[user]});
    if (user == kWorkloadUsers.back()) return plan(kv::Assign{user, kv::kRoot});
    plan(kv::AddRole{user});
    plan(kv::Assign{user, user});
    plan(kv::Permit{user, {"s/", "s0"}, kv::Rights::kBoth});
    if (user == kWorkloadUsers.front()) plan(kv::Permit{user, {"t/", "t0"}, kv::Rights::kBoth});
  }

  void disturb() {
    const std::string user = one_of(kWorkloadUsers);
    if (one_in(3)) {
      plan_.emplace_back(
          service::SetPassword{user, board_.passwords[user] = new_password(cluster_), false});
      plan(kv::SetAuth{true});
      return follow_plan();
    }
    kv::ChangeRules change{kv::DropUser{user}};
    if (one_in(2))
      change = {kv::Assign{user, user == kWorkloadUsers.back() ? kv::kRoot : std::string_view(user),
                           false}};
    if (one_in(3)) change = {kv::Permit{user, {"s/", "s0"}, kv::Rights::kRead}};
    plan_user(user);
    execute({change},
            [this](const Response&) { client_.after(up_to(3000), [this] { follow_plan(); }); });
  }

  std::deque<service::Request> plan_;
};

}  // namespace

std::optional<service::ManageAlarms> next_disarming(const World& world, NodeId leader) {
  const std::set<kv::Alarm>& raised = world.node(leader).machine()->store().alarms().raised();
  if (raised.empty()) return std::nullopt;
  return service::ManageAlarms{service::ManageAlarms::Action::kDeactivate, *raised.begin()};
}

std::unique_ptr<Workload> make_operator(Client& client, Noticeboard& board) {
  return std::make_unique<OperatorWorkload>(client, board);
}

std::unique_ptr<Workload> make_administrator(Client& client, Noticeboard& board) {
  return std::make_unique<AdministratorWorkload>(client, board);
}

}  // namespace vesper::sim
