// Checks a node's memory budget (apps/manual/operate/size.md).
//   memory-limit    the memory limit that a leader attaches to a write is below the leader's own
//                   limit. (The end of a run checks that all nodes use the smallest voter's limit.)
//   memory-account  the node counts all records of its store, and frees memory when work is done
//   memory-bound    while history waits to be freed, a full store takes no puts and does not grow
#include "core/base/memory_plan.h"
#include "core/node/api/steady.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class MemoryInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* call) override {
    if (call == nullptr || !call->call.origin || options_.memory_limit == 0) return;
    facts_.require(call->call.memory_max < options_.memory_limit, "memory-limit",
                   "allows {} bytes of keys in entry {}", call->call.memory_max,
                   entry.index().value());
    facts_.require(!was_short_ || !kv::has_put(call->operation) || !awaits_freeing(),
                   "memory-bound", "appends the put of entry {} while its memory is short",
                   entry.index().value());
  }

  bool awaits_freeing() const {
    return (facts_.table().compacted_memory() > 0 ||
            facts_.table().compacted() < facts_.table().revision()) &&
           facts_.is_short_of_memory();
  }

  void on_applied(const raft::Entry& entry, kv::Verdict /*verdict*/) override {
    if (options_.memory_limit == 0 || facts_.directory.was_damaged) return;
    const node::MemoryUse use = facts_.node.memory();
    const MemoryPlan plan(use.limit);
    const std::uint64_t most = plan.store(use.keys) + plan.buffers();
    const bool is_over = use.compacted > 0 && use.store() > most;
    const std::uint64_t puts = facts_.machine.store().counts().puts;
    const bool has_put = std::exchange(puts_, puts) < puts;
    // One entry may exceed the bound. The next put must then wait until some memory is freed.
    const auto before = std::exchange(
        over_at_, is_over ? std::optional(facts_.table().freed_memory()) : std::nullopt);
    facts_.require(
        !is_over || !has_put || before != over_at_, "memory-bound",
        "applies entry {} with a store of {} bytes, of which {} are compacted; it has room for {}",
        entry.index().value(), use.store(), use.compacted, most);
    if (facts_.machine.is_settled() && --entries_to_audit_ == 0) audit(use);
  }

  void audit(const node::MemoryUse& use) {
    const kv::Table& table = facts_.table();
    std::uint64_t live = 0;
    std::uint64_t old = 0;
    entries_to_audit_ = 1;
    for (auto place = table.tree().find({}); place.get() != nullptr; place.advance()) {
      (place.get()->is_live() ? live : old) += place.get()->newest().memory();
      for (const kv::Record& each : place.get()->older()) old += each.memory();
      ++entries_to_audit_;  // more keys make audits rarer, so the cost per entry is constant
    }
    facts_.require(live == table.live_memory() && old <= use.history + use.compacted,
                   "memory-account",
                   "holds {} bytes of keys and {} of old versions, but counts {} and {}", live, old,
                   table.live_memory(), use.history + use.compacted);
  }

  void on_request(OpenRequest& asked) override {
    if (const auto* poll = std::get_if<node::Poll>(&asked.request)) reading_.erase(poll->stream);
  }

  void on_answer(const OpenRequest& asked, const node::Answer& /*answer*/) override {
    had_backup_ |= is_any_of<node::OpenBackup, node::MakeSnapshot>(asked.request);
    if (const auto* poll = std::get_if<node::Poll>(&asked.request))
      reading_[poll->stream] = facts_.now();
    if (const auto* still = std::get_if<node::StillReading>(&asked.request))
      reading_[still->stream] = facts_.now();
  }

  // Whether the node may rightly keep compacted history for a client that is still reading
  // (core/node/api/steady.h). The reader may be a watcher between two polls. It may also be a long
  // reply or a backup that holds deleted records, whose keys would be copied into tombstones if the
  // history were freed.
  bool may_have_steady_readers(const node::MemoryUse& use) {
    std::erase_if(reading_, [&](auto each) {
      return facts_.now() - each.second >= facts_.config.raft.waits.of(node::kStallTime);
    });
    const kv::Table& table = facts_.table();
    const auto has_long_key = [&](const kv::Change& each) {
      return each.deleted_at == table.compacted() && each.record.key().size() > kv::kRecordOverhead;
    };
    if (had_backup_ && use.compacted > 0 && std::ranges::any_of(table.changes(), has_long_key))
      return true;
    return use.shortage != node::Shortage::kLasting &&
           (!reading_.empty() ||
            table.tombstone_memory(table.compacted()) > MemoryPlan(use.usable).buffers());
  }

  void on_turn_end() override {
    if (options_.memory_limit == 0 || !facts_.raft.is_leader()) return;
    was_short_ = awaits_freeing();
  }

  void on_sample(const node::NodeView& view) override {
    const node::MemoryUse use = facts_.node.memory();
    const kv::Table& table = facts_.table();
    facts_.require(options_.quota == 0 ||
                       use.history_max <= options_.quota + use.history + table.deleted_memory(),
                   "memory-limit", "allows {} bytes of history, beyond its quota", use.history_max);
    facts_.require(use.keys == facts_.machine.store().memory() &&
                       use.history == table.history_memory() &&
                       use.compacted == table.compacted_memory(),
                   "memory-account", "reports other sizes than its store has");
    const bool may_read = facts_.has_open<node::Call, node::Get>();
    facts_.require(may_read || use.reads == 0, "memory-account",
                   "counts {} bytes for reads, but has none", use.reads);
    const bool rests = facts_.disk.is_idle() && !view.disk_full && view.applied == view.last &&
                       view.durable == view.last;
    const std::uint64_t cache = facts_.config.wal.cache_bytes;
    const raft::Log& log = facts_.raft.log();
    facts_.require(use.log >= log.memory(), "memory-account", "does not count its Raft log");
    eviction_.check(
        {use.log > std::min(cache, log.memory()), rests && !log.has_loaded(), view.last.value()});
    freeing_.check({use.compacted > 0, !may_have_steady_readers(use) && rests && !may_read,
                    table.freed_memory() + facts_.restored});
  }

  const node::StoreOptions& options_ = facts_.config.store;
  bool had_backup_ = false;
  bool was_short_ = false;
  std::optional<std::uint64_t> over_at_;  // freed_memory() when an entry exceeded the bound
  std::uint64_t puts_ = 0;
  // For each watch stream that is between two polls, the time at which its client last made
  // progress.
  std::map<RequestId, Instant> reading_;
  std::uint64_t entries_to_audit_ = 1;
  Overdue eviction_{facts_, "memory-account", "release the memory of applied entries"};
  Overdue freeing_{facts_, "memory-account", "free compacted history",
                   Duration::seconds(2) + options_.slice_pause * 100};
};

}  // namespace

std::unique_ptr<NodeInvariants> memory_invariants(const NodeFacts& facts) {
  return std::make_unique<MemoryInvariants>(facts);
}

}  // namespace vesper::sim
