// What frontends and their clients use of the world, and the operator who stops processes.
#include <utility>

#include "sim/world/world.h"

namespace vesper::sim {

void World::after(Duration delay, std::function<void()> task) {
  const std::uint32_t slot = tasks.put(std::move(task));
  queue.push(
      {.at = now() + delay, .what = ++last_task, .generation = slot, .kind = EventKind::kTask});
}

// --- Requests ---

RequestId World::submit(NodeId to, const node::Request& request) {
  Member& asked = member(to);
  const RequestId id = new_request_id();
  observers.tell<&WorldObserver::on_request_taken>(now(), to, id);
  observers.tell<&WorldObserver::on_submitted>(now(), to, id, request, OperationId());
  if (const auto* call = std::get_if<node::Call>(&request)) {
    const SharedCall copy = copy_call(call->operation, call->caller);
    // A list has no single place in the log.
    if (copy && !std::holds_alternative<kv::List>(copy->operation.what))
      observers.tell<&WorldObserver::on_call_taken>(now(), id, OperationId(), copy);
  } else if (const auto* write = std::get_if<node::Put>(&request)) {
    const Operation told{
        crowd.new_operation(), crowd.new_client(), to, OperationKind::kPut, write->key,
        write->value,          write->once};
    asked.frontend_puts.emplace(id, told.id);
    observers.tell<&WorldObserver::on_invoke>(now(), told);
  } else if (std::holds_alternative<node::Register>(request)) {
    observers.tell<&WorldObserver::on_register>(now(), crowd.new_client(), to);
  } else {
    observers.tell<&WorldObserver::on_other_taken>(now(), *asked.node, id, request);
  }
  asked.node->on_request(id, request);
  plan_turn(asked);
  return id;
}

void WorldImpl::answer_frontend(Member& member, RequestId id, const node::Answer& answer) {
  if (const auto put = member.frontend_puts.extract(id)) {
    observers.tell<&WorldObserver::on_answer>(now, put.mapped(), answer);
    observers.tell<&WorldObserver::on_try_end>(now, put.mapped());
  }
  member.frontend->on_answer(id, answer);
}

void WorldImpl::crash_frontend(Member& member) {
  for (const auto& [request, put] : std::exchange(member.frontend_puts, {})) {
    observers.tell<&WorldObserver::on_give_up>(now, put);
    observers.tell<&WorldObserver::on_try_end>(now, put);
  }
  if (member.frontend != nullptr) member.frontend->on_crash();
}

// --- Graceful stops ---

bool World::terminate(NodeId id, std::optional<Duration> down_for) {
  Member& asked = member(id);
  if (!asked.node || asked.starter || asked.has_stopped || !asked.frontend) return false;
  tell(ProcessFault{ProcessFault::Kind::kTerminated, id});
  asked.down_for = down_for;
  asked.frontend->on_terminate();
  return true;
}

void World::exit(NodeId id) {
  Member& leaving = member(id);
  WorldImpl::crash(leaving, CrashLoss::kKeep, ProcessFault::Kind::kExited);
  if (!leaving.down_for) return;
  after(*leaving.down_for, [this, id, life = leaving.life] {
    if (member(id).life == life && !is_wiped(id)) restart(id);
  });
}

void World::restart_in_turn(std::vector<NodeId> nodes, Duration down_for) {
  const bool is_running = !rolling.nodes.empty();
  rolling = {std::move(nodes), down_for};
  if (!is_running) roll_on();
}

void World::roll_on() {
  for (; !rolling.nodes.empty(); rolling.nodes.erase(rolling.nodes.begin()), rolling.life = 0) {
    const Member& next = member(rolling.nodes.front());
    if (rolling.life == 0) {
      if (!terminate(next.id, rolling.down_for)) continue;
      rolling.life = next.life;
    }
    const bool is_back = next.life > rolling.life && next.node && next.node->view().leader;
    if (!is_back && !next.has_stopped)
      return after(Duration::milliseconds(100), [this] { roll_on(); });
  }
}

}  // namespace vesper::sim
