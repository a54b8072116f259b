#include "sim/check/service/compaction.h"

#include "core/store/command.h"

namespace vesper::sim {

void CompactionChecker::on_applied(NodeId member, Index entry) {
  if (!of_clients_.contains(entry)) return;
  Seen& seen = members_[member];
  const Instant now = facts_.now(member);
  Duration interval = now - std::exchange(seen.client_compacted_at, now).value_or(now);
  if (interval > Duration::seconds(25 * 3600)) interval = {};
  seen.paused_until =
      std::max({seen.paused_until, now + interval * 3, now + facts_.config.store.history_time * 2});
}

void CompactionChecker::after_turn(NodeId member) {
  const node::Node& node = facts_.world.node(member);
  if (node.raft() == nullptr) return;
  Seen& seen = members_[member];
  const kv::Table& keys = node.machine()->store().keys();
  const raft::Log& log = node.raft()->log();
  if (std::exchange(seen.revision, keys.revision()) != keys.revision())
    seen.reached.try_emplace(seen.reached.end(), keys.revision(), facts_.now(member));
  const bool is_too_large =
      keys.history_memory() >
      std::min(
          facts_.config.store.history_memory_max,
          MemoryPlan(facts_.config.store.memory_limit).history(node.machine()->store().memory()));
  if (node.raft()->is_leader() && !is_too_large && !seen.was_too_large) {
    for (Index at = log.last_index(); at > std::max(seen.last, log.evicted()); at = at.previous()) {
      const raft::Entry& entry = log.at(at);
      if (entry.term() == node.raft()->term() && entry.kind() == raft::EntryKind::kCommand)
        judge(member, seen, entry.payload());
    }
  }
  seen.last = log.last_index();
  seen.was_too_large = is_too_large;
  seen.was_paused_until = seen.paused_until;
}

void CompactionChecker::judge(NodeId member, const Seen& seen, ByteView command) const {
  const auto call = kv::decode_call(command);
  kv::Operation operation;
  if (!call || call->origin || kv::decode_operation(call->operation, operation)) return;
  const auto* compact = std::get_if<kv::Compact>(&operation.what);
  if (compact == nullptr) return;
  const auto refuse = [&](const char* why, const Witnesses& witnesses) {
    facts_.report("auto-compaction", member,
                  fmt::format("the leader compacts up to revision {}, {}", compact->revision, why),
                  witnesses);
  };
  const RevisionRef last(static_cast<std::uint64_t>(compact->revision));
  const Instant now = facts_.now(member);
  const Duration kept = facts_.config.store.history_time;
  if (kept == Duration())
    return refuse("although the limit by time is off", {{last, "makes that revision"}});
  if (now < seen.was_paused_until)
    return refuse("although a client compacts regularly",
                  {{*of_clients_.rbegin(), "is the last compaction by a client"}});
  const auto reached = seen.reached.lower_bound(compact->revision);
  if (reached == seen.reached.end() || now - reached->second < kept)
    return refuse("which is too young", {{last, "makes that revision"}});
  facts_.marks.hit("history compacted by age");
}

}  // namespace vesper::sim
