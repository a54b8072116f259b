#include "sim/check/memory.h"

#include <fmt/core.h>

namespace vesper::sim {

void MemoryChecker::report(const char* rule, const Life& life, const std::string& what) {
  const NodeId id = life.node->config().id;
  violations_.report(rule, name_of(id) + " " + what, {.nodes = {id}});
}

void MemoryChecker::on_frame(Instant /*at*/, const FrameStep& step) {
  const bool may_be_limit = step.bytes.size() == node::kFrameHeaderBytes + sizeof(std::uint64_t);
  if (!may_be_limit || step.kind != FrameStep::Kind::kArrived || !lives_.contains(step.to)) return;
  Life& life = lives_.at(step.to);
  const raft::Raft* const raft = life.node->raft();
  const Result<node::Frame> frame = node::decode_frame(SharedBytes::copy_of(step.bytes));
  if (raft == nullptr || !raft->is_leader() || !frame.ok() || frame.value().to != step.to) return;
  const auto* limit = std::get_if<node::MemoryLimit>(&frame.value().body);
  const raft::Member* const member = raft->configuration().find(frame.value().from);
  if (limit && member && member->incarnation == frame.value().incarnation)
    life.heard.try_emplace(member->id, Heard{limit->bytes, raft->log().last_index()});
}

void MemoryChecker::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  if (view.role != node::Role::kLeader || ready.entries.empty() || !lives_.contains(view.id))
    return;
  violations_.set_now(at);
  for (const raft::Entry& entry : ready.entries) {
    if (entry.term() != view.term || entry.index() <= view.configuration) continue;
    if (const auto call = kv::decode_call(entry.payload()); call && call->origin)
      judge_limits(lives_.at(view.id), entry.index(), *call);
  }
}

void MemoryChecker::judge_limits(const Life& life, Index entry, const kv::CallCommand& call) {
  const node::StoreOptions& options = life.node->config().store;
  std::uint64_t limit = options.memory_limit;
  for (const auto& [id, heard] : life.heard) {
    if (entry > heard.after && life.node->raft()->configuration().is_voter(id))
      limit = std::min(limit, heard.limit);
  }
  const std::uint64_t least = std::min(options.memory_max, MemoryPlan(least_limit_).keys());
  const bool has_history = call.history_max != limits::kHistoryMemory;
  const bool is_history_wrong = has_history && (life.node->versions().format < kVersion3 ||
                                                call.history_max > MemoryPlan(limit).history(0));
  if (least <= call.memory_max && call.memory_max <= MemoryPlan(limit).keys() && !is_history_wrong)
    return;
  report("memory-limit", life,
         fmt::format("allows {} bytes of keys and {} of history in entry {}; the smallest voter "
                     "that it knows has {} in all",
                     call.memory_max, call.history_max, entry.value(), limit));
}

void MemoryChecker::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                               const node::Applied& applied) {
  if (least_limit_ == 0 || !applied.state_hash || !lives_.contains(view.id)) return;
  violations_.set_now(at);
  Life& life = lives_.at(view.id);
  if (--life.entries_to_audit == 0) audit(life);
  if (kv::is_call(entry.payload())) return;  // its size does not tell what it has added
  const node::MemoryUse use = life.node->memory();
  const MemoryPlan plan(use.limit);
  const std::uint64_t added = kv::kRecordOverhead + entry.payload().size();
  const std::uint64_t most = plan.store(use.keys) + plan.buffers() + 2 * added;
  if (use.compacted == 0 || use.store() <= most) return;
  report("memory-bound", life,
         fmt::format("applies entry {} with a store of {} bytes, of which {} are compacted; it has "
                     "room for {}",
                     entry.index().value(), use.store(), use.compacted, most));
}

void MemoryChecker::audit(Life& life) {
  const kv::Table& table = life.node->machine()->store().keys();
  std::uint64_t live = 0;
  std::uint64_t old = 0;
  life.entries_to_audit = 1;
  for (auto place = table.tree().find({}); place.get() != nullptr; place.advance()) {
    (place.get()->is_live() ? live : old) += place.get()->newest().memory();
    for (const kv::Record& each : place.get()->older()) old += each.memory();
    ++life.entries_to_audit;  // so that the cost for an entry is constant
  }
  const node::MemoryUse use = life.node->memory();
  if (live == table.live_memory() && old <= use.history + use.compacted) return;
  report("memory-account", life,
         fmt::format("holds {} bytes of keys and {} of old versions, but counts {} and {}", live,
                     old, table.live_memory(), use.history + use.compacted));
}

}  // namespace vesper::sim
