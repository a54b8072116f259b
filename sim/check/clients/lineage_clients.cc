#include "sim/check/clients/lineage_clients.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/hash.h"
#include "core/node/node.h"
#include "sim/check/clients/store_model.h"
#include "sim/world/answers.h"

namespace vesper::sim {

LineageClients::History* LineageClients::history_of(NodeId node) {
  const LineageChecker::Directory* const own = lineages_.directory_of(node);
  if (own == nullptr || !own->has_applied) return nullptr;
  if (lineages_.has_forked(*own->lineage)) return nullptr;
  return &histories_.try_emplace(*own->lineage, History{{fastest_, violations_}}).first->second;
}

void LineageClients::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                                const node::Applied& applied) {
  History* const history = history_of(view.id);
  if (history == nullptr) return;
  if (view.role == node::Role::kLeader) history->leases.on_entry(at, entry.term());
  if (entry.index() <= history->last) return;
  violations_.set_now(at);
  follow_leases(at, view.id, entry, *history);
  history->last = entry.index();
  if (applied.verdict != kv::Verdict::kApplied || kv::is_call(entry.payload())) return;
  if (const auto put = kv::decode_put(entry.payload()); put.ok()) {
    history->puts[std::string(as_text(put.value().key))][entry.index()] =
        hash64(entry.payload().subspan(put.value().value_offset));
  }
}

// There is no model of a restored store. So this function finds granted and ended leases by
// comparing the leases in the node's store with the leases that existed after the previous entry.
void LineageClients::follow_leases(Instant at, NodeId node, const raft::Entry& entry,
                                   History& history) const {
  const auto records = lineages_.process_of(node).machine()->store().all_leases();
  const auto call = kv::decode_call(entry.payload());
  const auto tell = [&](const kv::Operation& operation) {
    history.leases.on_done(at, node, entry.position(), operation, call && call->origin);
  };
  std::set<kv::LeaseId> ended = std::exchange(history.living, {});
  for (const kv::Record& each : records) {
    const kv::Lease lease = kv::lease_in(each);
    history.living.insert(lease.id);
    if (ended.erase(lease.id) == 1) continue;
    // A lease from a backup gets its whole TTL again, because the backup lacks later renewals.
    tell({kv::Grant{lease.id, lease.seconds}});
  }
  for (const kv::LeaseId id : ended) tell({kv::Revoke{id}});
  tell({kv::Put()});  // a dummy put tells the lease checker that the lineage makes progress
}

void LineageClients::on_submitted(Instant at, NodeId node, RequestId id,
                                  const node::Request& request, OperationId /*operation*/) {
  History* const history = history_of(node);
  if (history == nullptr) return;
  if (const auto* renewal = std::get_if<node::KeepAlive>(&request)) {
    history->leases.on_taken(at, id, *renewal, history->last);
  } else if (const auto* get = std::get_if<node::Get>(&request)) {
    open_[id] = {history, history->last, std::string(get->key)};
  } else if (const auto* put = std::get_if<node::Put>(&request); put && !put->once) {
    open_[id] = {history, history->last, std::string(put->key), hash64(as_bytes(put->value))};
  } else if (const auto* call = std::get_if<node::Call>(&request)) {
    kv::Operation what;
    if (!kv::decode_operation(as_bytes(call->operation), what) && !StoreModel::may_be_stale(what) &&
        !node::is_any_of<kv::List>(what.what))
      open_[id] = {history, history->last};
  }
}

bool LineageClients::is_right(const Asked& asked, const node::Answer& answer) {
  if (const auto* called = std::get_if<node::Called>(&answer)) return called->applied >= asked.last;
  if (!is_done(answer)) return true;
  const auto found = asked.history->puts.find(asked.key);
  if (found == asked.history->puts.end()) return !asked.value;
  const auto& puts = found->second;
  const auto later = puts.upper_bound(asked.last);
  const auto is_among = [&](auto first, std::uint64_t value) {
    return std::any_of(first, puts.end(), [&](const auto& each) { return each.second == value; });
  };
  if (asked.value) return is_among(later, *asked.value);
  // If no put preceded the get, the key may still have the backup's value, which is unknown here.
  return later == puts.begin() || (value_of(answer) != nullptr &&
                                   is_among(std::prev(later), hash64(value_of(answer)->view())));
}

void LineageClients::on_request_answered(Instant at, NodeId node, RequestId id,
                                         const node::Answer& answer) {
  const auto asked = open_.extract(id);
  History* const history = history_of(node);
  if (history == nullptr) return;
  violations_.set_now(at);
  history->leases.on_answer(at, node, id, answer);
  if (!asked || !checks_reads_ || is_right(asked.mapped(), answer)) return;
  violations_.report(
      "linearizability",
      fmt::format("{} gives an answer that fits no state of its lineage since entry {}",
                  name_of(node), asked.mapped().last.value()),
      {.nodes = {node}, .witnesses = {{id, "gets a wrong answer"}}});
}

void LineageClients::on_clock_jumped(Instant /*at*/, Duration by) {
  for (auto& [lineage, history] : histories_) history.leases.on_clock_jumped(by);
}

std::optional<Violation> LineageClients::late_lease(Instant calm_since) const {
  for (const auto& [lineage, history] : histories_) {
    if (auto late = history.leases.late(calm_since)) return late;
  }
  return std::nullopt;
}

}  // namespace vesper::sim
