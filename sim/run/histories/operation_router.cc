#include "sim/run/histories/operation_router.h"

namespace vesper::sim {

void OperationRouter::add(Instant at, const Observers& history) {
  histories_.push_back(&history);
  for (std::uint64_t i = 0; i < registrations_; ++i)
    history.tell<&WorldObserver::on_register>(at, ClientId(), NodeId());
  for (const Open& each : open_) {
    Operation operation = each.operation;
    operation.key = each.key;
    operation.value = each.value;
    history.tell<&WorldObserver::on_invoke>(each.invoked, operation);
    for (std::uint32_t i = 1; i < each.tries; ++i)
      history.tell<&WorldObserver::on_retry>(at, operation.id, operation.node);
    if (each.is_over) history.tell<&WorldObserver::on_give_up>(at, operation.id);
    if (each.tries == 0) history.tell<&WorldObserver::on_try_end>(at, operation.id);
  }
}

OperationRouter::Open* OperationRouter::find(OperationId id) {
  if (open_.empty() || id < open_.front().operation.id) return nullptr;
  const std::uint64_t place = id.value() - open_.front().operation.id.value();
  return place < open_.size() ? &open_[place] : nullptr;
}

void OperationRouter::forget_old() {
  while (!open_.empty() && open_.front().is_over && open_.front().tries == 0) open_.pop_front();
}

void OperationRouter::on_reached(OperationId id, const Observers& history) {
  if (Open* const open = find(id)) open->reached.add(history);
}

void OperationRouter::on_node_answer(const node::Answer& answer, const Observers& history) {
  if (const auto* registered = std::get_if<node::Registered>(&answer))
    issuers_[registered->session].add(history);
}

void OperationRouter::on_invoke(Instant at, const Operation& operation) {
  open_.push_back({.invoked = at,
                   .operation = {.id = operation.id,
                                 .client = operation.client,
                                 .node = operation.node,
                                 .kind = operation.kind,
                                 .once = operation.once},
                   .key = std::string(operation.key),
                   .value = std::string(operation.value)});
  for (const Observers* const each : histories_)
    each->tell<&WorldObserver::on_invoke>(at, operation);
}

void OperationRouter::on_retry(Instant at, OperationId id, NodeId node) {
  ++find(id)->tries;
  for (const Observers* const each : histories_) each->tell<&WorldObserver::on_retry>(at, id, node);
}

void OperationRouter::on_redirect(Instant at, OperationId id, NodeId node) {
  find(id)->operation.node = node;
  for (const Observers* const each : histories_)
    each->tell<&WorldObserver::on_redirect>(at, id, node);
}

void OperationRouter::on_register(Instant at, ClientId client, NodeId node) {
  ++registrations_;
  for (const Observers* const each : histories_)
    each->tell<&WorldObserver::on_register>(at, client, node);
}

// A history may rightly refuse a session that another history has issued: the backup may be older
// than the session, or the same id may belong to another client here.
bool OperationRouter::binds(const Observers* history, const Open& open,
                            const node::Answer& answer) const {
  if (!open.reached.is_only(history)) return false;
  if (!open.operation.once || !std::holds_alternative<node::PutRefused>(answer)) return true;
  const auto issuer = issuers_.find(open.operation.once->session);
  return issuer == issuers_.end() || issuer->second.is_only(history);
}

void OperationRouter::on_answer(Instant at, OperationId id, const node::Answer& answer) {
  Open& open = *find(id);
  for (const Observers* const each : histories_) {
    if (binds(each, open, answer)) {
      each->tell<&WorldObserver::on_answer>(at, id, answer);
    } else {
      each->tell<&WorldObserver::on_give_up>(at, id);
    }
  }
  open.is_over = true;
  forget_old();
}

void OperationRouter::on_give_up(Instant at, OperationId id) {
  find(id)->is_over = true;
  for (const Observers* const each : histories_) each->tell<&WorldObserver::on_give_up>(at, id);
  forget_old();
}

void OperationRouter::on_try_end(Instant at, OperationId id) {
  --find(id)->tries;
  for (const Observers* const each : histories_) each->tell<&WorldObserver::on_try_end>(at, id);
  forget_old();
}

}  // namespace vesper::sim
