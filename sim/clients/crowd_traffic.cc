// Requests and answers between clients and nodes.
#include <utility>

#include "sim/clients/crowd.h"
#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

RequestId request_id(std::uint32_t slot, std::uint32_t generation) {
  return RequestId(std::uint64_t{generation} << 32 | slot);
}

}  // namespace

OperationId Crowd::put(NodeId node, std::string_view key, std::string_view value,
                       Duration timeout) {
  return invoke(single_operation(node, OperationKind::kPut, key, value), timeout);
}

OperationId Crowd::get(NodeId node, std::string_view key, Duration timeout, bool at_follower) {
  const std::uint32_t slot = single_operation(node, OperationKind::kGet, key, {});
  operations_[slot].at_follower = at_follower;
  return invoke(slot, timeout);
}

void Crowd::probe(NodeId node, OperationKind kind, std::string_view key, std::string_view value,
                  Duration timeout) {
  const std::uint32_t slot = single_operation(node, kind, key, value);
  operations_[slot].is_probe = true;
  has_probe_succeeded_ = false;
  invoke(slot, timeout);
}

void Crowd::set_rate(Rate rate) {
  for (ClientsSpec& each : crowds_) each.rate = rate;
  ++tick_generation_;
  on_start();
}

void Crowd::on_start() {
  for (std::uint32_t client = 0; client < clients_.size(); ++client) tick_client_in(client);
}

void Crowd::on_event(const Event& event) {
  if (event.kind == EventKind::kClientTick) return on_client_tick(event);
  if (event.kind == EventKind::kClientRetry) return on_client_retry(event);
  if (!is_open(event.what, event.generation)) return;
  ++counts_.client_steps;
  if (event.kind == EventKind::kRequestArrive) return on_request_arrive(event.what);
  if (event.kind == EventKind::kAnswerArrive) return on_answer_arrive(event.what);
  if (const OpenOperation& operation = operations_[event.what]; operation.is_at_node) {
    if (!operation.is_probe) ++counts_.overdue;
    world_.withdraw_request(request_id(event.what, operation.generation));
  }
  end_request(event.what, nullptr);
}

void Crowd::tick_client_in(std::uint32_t client) {
  const Duration gap = next_gap(client, world_.now());
  if (gap == kNever) return;
  world_.schedule({.at = world_.now() + gap,
                   .what = client,
                   .generation = tick_generation_,
                   .who = 0,
                   .kind = EventKind::kClientTick});
}

void Crowd::on_client_tick(const Event& event) {
  if (event.generation != tick_generation_) return;
  ++counts_.client_steps;
  const ClientTurn turn = begin_turn(event.what, world_.now());
  tick_client_in(event.what);
  Client& client = clients_[event.what];
  if (client.of_store ? client.of_store->is_busy() : client.is_waiting)
    return observers_.tell<&WorldObserver::on_skipped_turn>(world_.now(), ClientId(event.what));
  observers_.tell<&WorldObserver::on_client_turn>(world_.now(), client.crowd, turn);
  if (client.of_store) {
    const std::uint64_t number = client.operations++;
    return client.of_store->take_turn(number, draws(client.drawn_for, number, Concern::kWhat));
  }
  const std::uint32_t slot = next_operation(event.what);
  const OpenOperation& operation = operations_[slot];
  const Duration timeout = timeout_of(operation);
  if (operation.kind == OperationKind::kRegister) {
    observers_.tell<&WorldObserver::on_register>(world_.now(), operation.client, operation.node);
    return send_request(slot, timeout);
  }
  invoke(slot, timeout);
  send_second_try(event.what);
}

void Crowd::on_client_retry(const Event& event) {
  if (!is_retry_due(event.what, event.generation)) return;
  ++counts_.client_steps;
  send_retry(next_try(event.what));
  send_second_try(event.what);
}

void Crowd::send_second_try(std::uint32_t client) {
  if (const auto second = second_try(client)) send_retry(*second);
}

void Crowd::send_retry(std::uint32_t slot) {
  ++counts_.retries;
  const OpenOperation& operation = operations_[slot];
  observers_.tell<&WorldObserver::on_retry>(world_.now(), operation.id, operation.node);
  send_request(slot, timeout_of(operation));
}

OperationId Crowd::invoke(std::uint32_t slot, Duration timeout) {
  const OpenOperation& operation = operations_[slot];
  if (!operation.is_probe) ++counts_.operations;
  const Operation told{.id = operation.id,
                       .client = operation.client,
                       .node = operation.node,
                       .kind = operation.kind,
                       .key = operation.key,
                       .value = operation.value,
                       .once = operation.once};
  observers_.tell<&WorldObserver::on_invoke>(world_.now(), told);
  send_request(slot, timeout);
  return told.id;
}

void Crowd::schedule(EventKind kind, std::uint32_t slot, Duration delay) {
  const OpenOperation& operation = operations_[slot];
  world_.schedule({.at = world_.now() + delay,
                   .what = slot,
                   .generation = operation.generation,
                   .who = operation.node.value(),
                   .kind = kind});
}

bool Crowd::is_open(std::uint32_t slot, std::uint64_t generation) const {
  return operations_[slot].is_open && operations_[slot].generation == generation;
}

void Crowd::send_request(std::uint32_t slot, Duration timeout) {
  send_to_node(slot);
  schedule(EventKind::kGiveUp, slot, timeout);
}

// The operation keeps its slot, and so its timeout.
void Crowd::follow_redirect(std::uint32_t slot, NodeId to) {
  OpenOperation& operation = operations_[slot];
  operation.node = to;
  ++operation.redirects;
  ++counts_.redirects;
  observers_.tell<&WorldObserver::on_redirect>(world_.now(), operation.id, to);
  send_to_node(slot);
}

void Crowd::send_to_node(std::uint32_t slot) {
  if (is_lost(operations_[slot], Way::kThere)) {
    ++counts_.lost_requests;
  } else {
    schedule(EventKind::kRequestArrive, slot, way(operations_[slot], Way::kThere));
  }
}

void Crowd::on_request_arrive(std::uint32_t slot) {
  OpenOperation& operation = operations_[slot];
  if (!passes(operation, Way::kThere)) return;  // its client waits until the timeout
  if (!world_.is_up(operation.node) || world_.has_stopped(operation.node)) {
    // No process listens: the connection is refused, so the request had no effect.
    operation.answer = node::Rejected();
    return send_answer(slot);
  }
  world_.receive(operation.node, [this, slot, generation = operation.generation] {
    if (!is_open(slot, generation)) return;
    OpenOperation& taken = operations_[slot];
    taken.is_at_node = true;
    world_.hand_request(taken.node, request_id(slot, generation), taken.request(), taken.id);
  });
}

// Its client may have stopped waiting.
void Crowd::on_answer(RequestId id, const node::Answer& answer) {
  const auto slot = static_cast<std::uint32_t>(id.value());
  if (!is_open(slot, id.value() >> 32)) return;
  OpenOperation& operation = operations_[slot];
  VESPER_CHECK(operation.is_at_node);
  operation.is_at_node = false;
  operation.answer = answer;
  send_answer(slot);
}

void Crowd::send_answer(std::uint32_t slot) {
  if (is_lost(operations_[slot], Way::kBack)) {
    ++counts_.lost_answers;  // its client waits until the timeout
    return;
  }
  schedule(EventKind::kAnswerArrive, slot, way(operations_[slot], Way::kBack));
}

void Crowd::on_answer_arrive(std::uint32_t slot) {
  const node::Answer answer = std::exchange(operations_[slot].answer, {});
  if (!passes(operations_[slot], Way::kBack)) return;
  const SharedBytes* value = value_of(answer);
  world_.stir(number_of(answer) << 32 ^ hash64(value == nullptr ? ByteView() : value->view()));
  if (const auto to = redirect_in(operations_[slot], answer)) return follow_redirect(slot, *to);
  end_request(slot, &answer);
}

// Ends an operation, or one attempt of it.
void Crowd::end_request(std::uint32_t slot, const node::Answer* answer) {
  const OpenOperation& operation = operations_[slot];
  const Closed closed = close(slot, answer);
  if (closed.retry_in) {
    world_.schedule({.at = world_.now() + *closed.retry_in,
                     .what = static_cast<std::uint32_t>(operation.client.value()),
                     .generation = static_cast<std::uint32_t>(operation.id.value()),
                     .who = 0,
                     .kind = EventKind::kClientRetry});
  }
  if (closed.is_over && closed.told) {
    count_answer(operation, *closed.told);
    observers_.tell<&WorldObserver::on_answer>(world_.now(), operation.id, *closed.told);
  } else if (closed.is_over) {
    observers_.tell<&WorldObserver::on_give_up>(world_.now(), operation.id);
  }
  if (operation.kind == OperationKind::kRegister) return;
  observers_.tell<&WorldObserver::on_try_end>(world_.now(), operation.id);
}

void Crowd::count_answer(const OpenOperation& operation, const node::Answer& answer) {
  if (operation.is_probe) {
    has_probe_succeeded_ =
        operation.kind == OperationKind::kPut ? is_done(answer) : value_of(answer) != nullptr;
    return;
  }
  // The outcome is unknown: the client learns no more than if it had given up.
  if (may_take_effect(answer)) {
    ++counts_.unknown;
    return;
  }
  ++counts_.answered;
  if (leader_in(answer)) ++counts_.redirects;
  const auto* failed = std::get_if<node::Failed>(&answer);
  if (failed != nullptr && failed->why == kv::Failure::kDenied) ++counts_.denied;
  if (!is_done(answer)) return;
  ++counts_.successes;
  if (operation.at_follower) ++counts_.follower_reads;
  if (operation.kind != OperationKind::kGet) ++counts_.put_successes;
}

void Crowd::on_disconnect(NodeId node) {
  for (std::uint32_t slot = 0; slot < operations_.size(); ++slot) {
    OpenOperation& operation = operations_[slot];
    if (!operation.is_open || !operation.is_at_node || operation.node != node) continue;
    operation.is_at_node = false;
    if (passes(operation, Way::kBack))
      schedule(EventKind::kGiveUp, slot, way(operation, Way::kBack));
  }
}

}  // namespace vesper::sim
