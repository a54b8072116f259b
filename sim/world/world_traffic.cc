// Requests and answers between clients and nodes.
#include <utility>

#include "sim/world/answers.h"
#include "sim/world/world_impl.h"

namespace vesper::sim {

namespace {

// The frames and requests that can wait for a paused process, as in socket buffers. More are lost.
constexpr std::size_t kInboxTraffic = 4096;

}  // namespace

bool WorldImpl::put_in_inbox(Member& member, Member::Input input) {
  if (member.inbox_traffic >= kInboxTraffic) return false;
  ++member.inbox_traffic;
  member.inbox.push_back(std::move(input));
  return true;
}

void WorldImpl::tick_client_in(std::uint32_t client) {
  const Duration gap = crowd.next_gap(client, now);
  if (gap == Crowd::kNever) return;
  queue.push({.at = now + gap,
              .what = client,
              .generation = tick_generation,
              .who = 0,
              .kind = EventKind::kClientTick});
}

void WorldImpl::on_client_tick(const Event& event) {
  if (event.generation != tick_generation) return;
  ++counts.client_steps;
  const ClientTurn turn = crowd.begin_turn(event.what, now);
  tick_client_in(event.what);
  if (!crowd.is_idle(event.what)) return;
  observers.tell<&WorldObserver::on_client_turn>(now, crowd.group_of(event.what), turn);
  const std::uint32_t slot = crowd.next_operation(event.what);
  const OpenOperation& operation = crowd.operation(slot);
  const Duration timeout = crowd.timeout_of(operation);
  if (operation.kind == OperationKind::kRegister) {
    observers.tell<&WorldObserver::on_register>(now, operation.client, operation.node);
    return send_request(slot, timeout);
  }
  invoke(slot, timeout);
  send_second_try(event.what);
}

void WorldImpl::on_client_retry(const Event& event) {
  if (!crowd.is_retry_due(event.what, event.generation)) return;
  ++counts.client_steps;
  send_retry(crowd.next_try(event.what));
  send_second_try(event.what);
}

void WorldImpl::send_second_try(std::uint32_t client) {
  if (const auto second = crowd.second_try(client)) send_retry(*second);
}

void WorldImpl::send_retry(std::uint32_t slot) {
  ++counts.retries;
  const OpenOperation& operation = crowd.operation(slot);
  observers.tell<&WorldObserver::on_retry>(now, operation.id, operation.node);
  send_request(slot, crowd.timeout_of(operation));
}

OperationId WorldImpl::invoke(std::uint32_t slot, Duration timeout) {
  ++counts.operations;
  const OpenOperation& operation = crowd.operation(slot);
  const node::Request request = operation.request();
  const Operation told{.id = operation.id,
                       .client = operation.client,
                       .node = operation.node,
                       .kind = operation.kind,
                       .key = operation.key,
                       .value = operation.value,
                       .once = operation.once,
                       .call = operation.kind == OperationKind::kCall ? &request : nullptr};
  observers.tell<&WorldObserver::on_invoke>(now, told);
  send_request(slot, timeout);
  return told.id;
}

void WorldImpl::send_request(std::uint32_t slot, Duration timeout) {
  const OpenOperation& operation = crowd.operation(slot);
  if (crowd.is_lost(operation, Crowd::Way::kThere)) {
    ++counts.lost_requests;
  } else {
    queue.push({.at = now + crowd.way(operation, Crowd::Way::kThere),
                .what = slot,
                .generation = operation.generation,
                .who = operation.node.value(),
                .kind = EventKind::kRequestArrive});
  }
  queue.push({.at = now + timeout,
              .what = slot,
              .generation = operation.generation,
              .who = operation.node.value(),
              .kind = EventKind::kGiveUp});
}

void WorldImpl::on_request_arrive(const Event& event) {
  OpenOperation& operation = crowd.operation(event.what);
  if (!operation.is_open || operation.generation != event.generation) return;
  ++counts.client_steps;
  Member& member = *members[event.who];
  if (member.node == nullptr || member.has_stopped) {
    // No process listens: the connection is refused, so the request had no effect.
    operation.answer = node::Rejected();
    return send_answer(event.what);
  }
  const Member::Request request{event.what, event.generation};
  if (member.is_paused) {
    put_in_inbox(member, request);
    return;
  }
  feed(member, request);
  after_input(member);
}

void WorldImpl::transfer(Member& member, std::optional<NodeId> target) {
  ask_as_operator(member, node::MoveLeader{target});
  const raft::Raft* const raft = member.node ? member.node->raft() : nullptr;
  if (const auto chosen = raft ? raft->transfer_target() : std::nullopt)
    transfer_targets[RequestId(kOfOperator | operator_requests)] = *chosen;
}

// An answer from a node. Its client may have stopped waiting.
void WorldImpl::answer(RequestId request, const node::Answer& answer) {
  if ((request.value() & kOfOperator) != 0) {
    stir(number_of(answer));
    const auto target = transfer_targets.extract(request);
    if (const auto* moved = std::get_if<node::LeaderMoved>(&answer)) {
      ++counts.transfers;
      if (target && target.mapped() != moved->leader) ++counts.missed_transfers;
    }
    return;
  }
  const auto slot = static_cast<std::uint32_t>(request.value());
  OpenOperation& operation = crowd.operation(slot);
  if (!operation.is_open || operation.generation != request.value() >> 32) return;
  VESPER_CHECK(operation.is_at_node);
  operation.is_at_node = false;
  operation.answer = answer;
  send_answer(slot);
}

void WorldImpl::send_answer(std::uint32_t slot) {
  const OpenOperation& operation = crowd.operation(slot);
  if (crowd.is_lost(operation, Crowd::Way::kBack)) {
    ++counts.lost_answers;  // its client waits until the timeout
    return;
  }
  queue.push({.at = now + crowd.way(operation, Crowd::Way::kBack),
              .what = slot,
              .generation = operation.generation,
              .who = operation.node.value(),
              .kind = EventKind::kAnswerArrive});
}

void WorldImpl::on_answer_arrive(const Event& event) {
  OpenOperation& operation = crowd.operation(event.what);
  if (!operation.is_open || operation.generation != event.generation) return;
  ++counts.client_steps;
  const node::Answer answer = std::exchange(operation.answer, {});
  const SharedBytes* value = value_of(answer);
  stir(number_of(answer) << 32 ^ hash64(value == nullptr ? ByteView() : value->view()));
  if (const auto* called = std::get_if<node::Called>(&answer)) stir(kv::hash_of(*called->outcome));
  if (const auto* time = std::get_if<node::LeaseTime>(&answer)) {
    stir(static_cast<std::uint64_t>(time->left));
  }
  if (const auto* news = std::get_if<node::Polled>(&answer)) {
    stir(static_cast<std::uint64_t>((*news)->progress));
    for (const node::Delivery& delivery : (*news)->deliveries) {
      for (const kv::Event& each : delivery.events) stir(each.record.hash());
    }
  }
  end_request(event.what, &answer);
}

void WorldImpl::end_request(std::uint32_t slot, const node::Answer* answer) {
  const OpenOperation& operation = crowd.operation(slot);
  end_try(operation, crowd.close(slot, answer));
  if (operation.kind == OperationKind::kRegister) return;
  observers.tell<&WorldObserver::on_try_end>(now, operation.id);
}

// Ends an operation, or one attempt of it.
void WorldImpl::end_try(const OpenOperation& operation, const Crowd::Closed& closed) {
  if (closed.retry_in) {
    queue.push({.at = now + *closed.retry_in,
                .what = static_cast<std::uint32_t>(operation.client.value()),
                .generation = static_cast<std::uint32_t>(operation.id.value()),
                .who = 0,
                .kind = EventKind::kClientRetry});
  }
  if (!closed.is_over) return;
  if (!closed.told) {
    observers.tell<&WorldObserver::on_give_up>(now, operation.id);
    return;
  }
  count_answer(operation, *closed.told);
  observers.tell<&WorldObserver::on_answer>(now, operation.id, *closed.told);
}

void WorldImpl::count_verdict(Index index, kv::Verdict verdict) {
  // Every node applies each entry, and again after a restart. Count only the first time.
  if (index <= counted_verdicts) return;
  counted_verdicts = index;
  if (verdict == kv::Verdict::kRepeated) ++counts.repeated;
  if (kv::is_refusal(verdict)) ++counts.refused;
}

void WorldImpl::count_answer(const OpenOperation& operation, const node::Answer& answer) {
  // The outcome is unknown: the client learns no more than if it had given up.
  if (may_take_effect(answer)) {
    ++counts.unknown;
    return;
  }
  ++counts.answered;
  if (leader_in(answer)) ++counts.redirects;
  if (const auto* time = std::get_if<node::LeaseTime>(&answer); time && time->granted > 0) {
    ++counts.keep_alives;
  }
  if (const auto* news = std::get_if<node::Polled>(&answer)) {
    for (const node::Delivery& each : (*news)->deliveries) {
      counts.watched += each.events.size();
      if (each.refusal) ++counts.denied;
    }
  }
  const auto* failed = std::get_if<node::Failed>(&answer);
  if (failed != nullptr && failed->why == kv::Failure::kDenied) ++counts.denied;
  if (operation.kind == OperationKind::kCall) {
    if (is_done(answer)) ++counts.store_successes;
    if (failed != nullptr) ++counts.store_refusals;
  }
  if (operation.other) return;
  if (operation.call) {
    if (is_done(answer) || std::holds_alternative<node::Failed>(answer)) ++counts.calls;
    return;
  }
  if (!is_done(answer)) return;
  ++counts.successes;
  const bool is_get = operation.kind == OperationKind::kGet;
  if (operation.at_follower) ++counts.follower_reads;
  ++(is_get ? counts.get_successes : counts.put_successes);
  if (value_of(answer) != nullptr) ++counts.found;
}

void WorldImpl::on_give_up(const Event& event) {
  OpenOperation& operation = crowd.operation(event.what);
  if (!operation.is_open || operation.generation != event.generation) return;
  ++counts.client_steps;
  if (operation.is_at_node) ++counts.overdue;
  Member& asked = member(operation.node);
  const bool cancels = operation.call && operation.is_at_node && !asked.is_paused;
  end_request(event.what, nullptr);
  if (cancels)
    ask_as_operator(asked, node::Cancel{Crowd::request_id(event.what, event.generation)});
}

// The node's process is gone, so its connections close, and waiting clients notice that.
void WorldImpl::reset_connections(NodeId node) {
  for (std::uint32_t slot = 0; slot < crowd.slots(); ++slot) {
    OpenOperation& operation = crowd.operation(slot);
    if (!operation.is_open || !operation.is_at_node || operation.node != node) continue;
    operation.is_at_node = false;
    queue.push({.at = now + crowd.way(operation, Crowd::Way::kBack),
                .what = slot,
                .generation = operation.generation,
                .who = node.value(),
                .kind = EventKind::kGiveUp});
  }
}

}  // namespace vesper::sim
