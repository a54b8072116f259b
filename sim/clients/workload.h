// The base class of the random programs that simulated clients (client.h) run. Their keys begin
// with "n/", "s/" or "t/"; only some users may use the keys under "t/". C++ does not define the
// order in which a function's arguments are evaluated, so a program makes its random draws in
// separate statements or within braces.
#pragma once

#include "sim/clients/turns.h"
#include "sim/world/draws.h"

namespace vesper::sim {

// The state that all random programs of a run share. It outlives the crashes of their clients.
struct Noticeboard {
  kv::Revision revision = 1;  // the highest revision in any reply
  kv::LeaseId lease = 1;      // the lease that was granted last
  std::map<std::string, std::string> passwords;
  std::uint32_t spares = 0;  // machines that may still be added
  std::size_t set_up = 0;    // how many of near_miss::set_up_requests() are done
};

// The users that the programs act as. "admin" has the role root.
inline constexpr std::array<const char*, 4> kWorkloadUsers{"u0", "u1", "u2", "admin"};

// A value that no other call writes, by which the checkers recognise this call's write.
inline std::string unique_value(Cluster& cluster) {
  return '#' + std::to_string(++cluster.last_id);
}

// Returns a unique password. If the run uses bcrypt, the password has 71 to 74 bytes, so that some
// passwords exceed the 72 bytes that bcrypt reads.
inline std::string new_password(Cluster& cluster) {
  std::string password = unique_value(cluster);
  if (cluster.spec.bcrypt) password.resize(71 + cluster.last_id % 4, '.');
  return password;
}

class Workload {
 public:
  Workload(Client& client, Noticeboard& board) : client_(client), board_(board) {}
  virtual ~Workload() = default;
  void start(Turns& turns) {
    turns_ = &turns;
    turns.take([this] { step(); });
  }

 protected:
  // Takes one turn of the program, and arranges for exactly one further step to follow.
  virtual void step() = 0;

  std::int64_t below(std::uint64_t bound) {
    return static_cast<std::int64_t>(client_.draws().below(bound));
  }
  bool one_in(std::uint64_t count) { return below(count) == 0; }
  const auto& one_of(const auto& all) {
    return *std::next(std::begin(all), static_cast<std::ptrdiff_t>(below(std::size(all))));
  }
  Duration up_to(std::uint64_t milliseconds) {
    return Duration::microseconds(1 + below(1000 * milliseconds));
  }
  std::string any_key() {
    const char* const prefix = one_in(6) ? "t/k" : "s/k";
    return prefix + std::to_string(below(4));
  }
  Duration think_time() { return exponential(client_.draws(), cluster_.spec.think_time.value()); }
  void step_after(Duration delay) {
    turns_->take_after(delay, [this] { step(); });
  }
  void step_later() { step_after(think_time()); }

  service::Authorization wrong_login() {
    const char* const user = one_of(kWorkloadUsers);
    const service::Authorization all[] = {
        {}, service::Garbled(), service::Token{user, UINT32_MAX}, service::Password{user, "wrong"}};
    return one_of(all);
  }

  // Makes a call with random settings: most calls get a deadline, some get a wrong login, and some
  // are cancelled early. Returns the call's id, or 0 if the scenario leaves the call out (turns.h);
  // `then` never runs in that case.
  std::uint64_t call(service::Request request, Client::Then then = {}, CallSettings settings = {}) {
    if (!settings.timeout && !one_in(6)) settings.timeout = one_in(6) ? up_to(30) : up_to(4000);
    settings.needs_leader = one_in(4);
    if (cluster_.spec.users && one_in(16)) settings.authorization = wrong_login();
    auto on_end = [this, then = std::move(then)](const Response& response) {
      if (response.reply) board_.revision = std::max(board_.revision, response.reply->revision);
      if (then) then(response);
    };
    std::uint64_t id = 0;
    if (turns_->admit_call())
      id = client_.call(std::move(request), std::move(settings), std::move(on_end));
    if (one_in(16)) client_.after(up_to(20), [this, id] { client_.cancel(id); });
    return id;
  }
  void execute(const kv::Operation& operation, Client::Then then = {}) {
    call(service::Execute(operation), std::move(then));
  }

  Client& client_;
  Noticeboard& board_;
  Cluster& cluster_ = client_.cluster();

 private:
  Turns* turns_ = nullptr;
};

// key_workloads.cc
std::unique_ptr<Workload> make_writer(Client& client, Noticeboard& board);
std::unique_ptr<Workload> make_watcher(Client& client, Noticeboard& board);
std::unique_ptr<Workload> make_slow_reader(Client& client, Noticeboard& board);
std::unique_ptr<Workload> make_compactor(Client& client, Noticeboard& board);
// boundary_workload.cc
std::unique_ptr<Workload> make_boundary_tester(Client& client, Noticeboard& board);
// lease_workloads.cc
std::unique_ptr<Workload> make_lease_holder(Client& client, Noticeboard& board);
std::unique_ptr<Workload> make_candidate(Client& client, Noticeboard& board);
// operator_workloads.cc
std::optional<service::ManageAlarms> next_disarming(const World& world, NodeId leader);
std::unique_ptr<Workload> make_operator(Client& client, Noticeboard& board);
std::unique_ptr<Workload> make_administrator(Client& client, Noticeboard& board);

}  // namespace vesper::sim
