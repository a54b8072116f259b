// A node's budget (apps/MEMORY.md).
//   memory-limit    members tell each other their limits every second; a node, and each entry that
//                   it appends, goes by the last limits that it has heard from the present voters
//   memory-account  the accounts cover all records of the store, and fall when the work is done
//   memory-bound    while history waits to be freed, a full store takes no puts and does not grow
#include "core/base/memory_plan.h"
#include "core/node/steady.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class MemoryInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  // The checker cannot always tell whether the node has accepted a frame.
  struct Bounds {
    std::uint64_t low = UINT64_MAX;
    std::uint64_t high = UINT64_MAX;

    void include(Bounds other) { *this = {std::min(low, other.low), std::max(high, other.high)}; }
  };

  Bounds cluster_limit() const {
    const std::uint64_t own = facts_.node.memory().usable;
    Bounds least{own, own};
    for (const auto& [id, heard] : heard_) {
      if (facts_.raft.configuration().is_voter(id))
        least = {std::min(least.low, heard.low), std::min(least.high, heard.high)};
    }
    return least;
  }

  std::uint64_t within_quota(std::uint64_t size) const {
    return options_.quota == 0 ? size : std::min(size, options_.quota);
  }
  std::uint64_t keys_max(std::uint64_t limit, bool has_quota = true) const {
    const kv::Store& store = facts_.machine.store();
    const std::uint64_t disk = std::max<std::uint64_t>(facts_.node.memory().disk.keys, 1);
    return std::min(
        {options_.memory_max, MemoryPlan(limit).keys(),
         store.memory() + (has_quota ? within_quota(disk) : disk) - store.live_bytes()});
  }
  std::uint64_t history_max(std::uint64_t limit) const {
    const kv::Store& store = facts_.machine.store();
    const std::uint64_t all = within_quota(facts_.node.memory().disk.all);
    const auto beside_keys = [&](std::uint64_t size) {
      return size - std::min(size, store.live_bytes());
    };
    const std::uint64_t room =
        std::min(std::max(all / 16, beside_keys(all)), beside_keys(facts_.node.memory().disk.all));
    return std::min({options_.history_memory_max, MemoryPlan(limit).history(store.memory()),
                     store.keys().history_memory() + room - store.keys().history_bytes()});
  }
  bool is_history_limit(std::uint64_t most, std::uint64_t low, std::uint64_t high) const {
    return history_max(low) <= most && most <= history_max(high) + facts_.table().deleted_memory();
  }

  void on_received(const node::Frame& frame) override {
    if (const auto* limit = std::get_if<node::MemoryLimit>(&frame.body)) {
      heard_[frame.from].include({limit->bytes, limit->bytes});
      if (facts_.must_accept(frame)) heard_[frame.from] = {limit->bytes, limit->bytes};
      in_turn_.include(cluster_limit());
    } else if (const auto* forward = std::get_if<node::Forward>(&frame.body)) {
      forwarded_at_ = facts_.now();
      forwarded_ =
          std::min(forwarded_, kv::decode_call(forward->command.view()).value().memory_max);
      in_turn_.include(cluster_limit());
    }
  }

  void on_sent(const node::Frame& frame) override {
    if (const auto* limit = std::get_if<node::MemoryLimit>(&frame.body)) {
      facts_.require(
          limit->bytes == facts_.node.memory().usable && facts_.machine.version() >= kVersion3,
          "memory-limit",
          "announces {} bytes, which is not its limit, or does so at cluster version 2",
          limit->bytes);
      const Told before = std::exchange(told_[frame.to], {facts_.now(), occasion()});
      facts_.require(
          before.occasion != occasion() || facts_.now() - before.at >= Duration::seconds(1),
          "needless-message", "repeats its memory limit within a second");
    } else if (const auto* forward = std::get_if<node::Forward>(&frame.body)) {
      facts_.require(kv::decode_call(forward->command.view()).value().memory_max ==
                         facts_.node.memory().keys_max,
                     "memory-limit", "forwards a write without its own quota");
    }
  }

  std::pair<Term, Index> occasion() const {
    return {facts_.raft.term(), facts_.raft.configurations().latest_index()};
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* call) override {
    if (entry.kind() != raft::EntryKind::kCommand) return;
    in_turn_.include(cluster_limit());
    const auto [low, high] = in_turn_;
    if (const auto put = kv::decode_put(entry.payload()); put.ok()) {
      const std::uint64_t quota = put.value().memory_max;
      facts_.require(facts_.machine.version() < kVersion4
                         ? quota == 0
                         : keys_max(low) <= quota && quota <= keys_max(high),
                     "memory-limit", "gives the put of entry {} a quota of {} bytes",
                     entry.index().value(), quota);
    }
    if (call == nullptr || !call->call.origin) return;
    const bool is_own = call->call.origin->node == facts_.config.id;
    const bool has_keys = std::min(keys_max(low), forwarded_) <= call->call.memory_max &&
                          call->call.memory_max <= keys_max(high, is_own);
    const bool has_history = facts_.machine.version() < kVersion3
                                 ? call->call.history_max == limits::kHistoryMemory
                                 : is_history_limit(call->call.history_max, low, high);
    facts_.require(has_keys && has_history, "memory-limit",
                   "allows {} bytes of keys and {} of history in entry {}; the smallest voter that "
                   "it knows has {} in all",
                   call->call.memory_max, call->call.history_max, entry.index().value(), low);
    facts_.require(!was_short_ || !kv::has_put(call->operation) || !awaits_freeing(),
                   "memory-bound", "appends the put of entry {} while its memory is short",
                   entry.index().value());
  }

  bool awaits_freeing() const {
    return facts_.table().compacted_memory() + facts_.table().history_memory() > 0 &&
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
    // One entry may pass the bound. The next put waits, at least until something is freed.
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
      ++entries_to_audit_;  // so that the cost for an entry is constant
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

  // Watchers between two polls, or replies and backups that may share the keys of a large delete.
  bool may_have_steady_readers(const node::MemoryUse& use) {
    std::erase_if(reading_,
                  [&](auto each) { return facts_.now() - each.second >= node::kStallTime; });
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
    in_turn_ = cluster_limit();
    // So long may a forwarded put wait for room.
    if (facts_.now() - forwarded_at_ >= facts_.config.store.call_timeout) forwarded_ = UINT64_MAX;
    was_short_ = awaits_freeing();
  }

  void on_sample(const node::NodeView& view) override {
    const node::MemoryUse use = facts_.node.memory();
    const kv::Table& table = facts_.table();
    const auto [low, high] = cluster_limit();
    facts_.require(low <= use.cluster_limit && use.cluster_limit <= high, "memory-limit",
                   "goes by a limit of {} bytes, but the smallest voter that it knows has {}",
                   use.cluster_limit, low);
    facts_.require(use.limit == options_.memory_limit && use.usable <= use.limit &&
                       use.keys_max == keys_max(use.cluster_limit) &&
                       is_history_limit(use.history_max, use.cluster_limit, use.cluster_limit),
                   "memory-limit",
                   "gives keys {} bytes and history {}, of {} usable ones; its limit is {}",
                   use.keys_max, use.history_max, use.usable, options_.memory_limit);
    facts_.require(use.keys == facts_.machine.store().memory() &&
                       use.history == table.history_memory() &&
                       use.compacted == table.compacted_memory(),
                   "memory-account", "reports other sizes than its store has");
    const bool may_read = facts_.has_open<node::Call, node::Get>();
    facts_.require(may_read || use.reads == 0, "memory-account",
                   "counts {} bytes for reads, but has none", use.reads);
    const bool rests = facts_.disk.is_idle() && !view.disk_full && view.applied == view.last &&
                       view.durable == view.last;
    const std::uint64_t cache =
        std::min(facts_.config.wal.cache_bytes, use.limit == 0 ? UINT64_MAX : use.limit / 64);
    const raft::Log& log = facts_.raft.log();
    facts_.require(use.log >= log.memory(), "memory-account", "does not count its Raft log");
    eviction_.check(
        {use.log > std::min(cache, log.memory()), rests && !log.has_loaded(), view.last.value()});
    freeing_.check({use.compacted > 0, !may_have_steady_readers(use) && rests && !may_read,
                    table.freed_memory() + facts_.restored});
    if (use.limit != 0) check_announcements(view);
  }

  void check_announcements(const node::NodeView& view) {
    const auto is_uninformed = [&](const raft::Member& each) {
      if (each.id == view.id || each.incarnation == Incarnation()) return false;
      const Told& told = told_[each.id];
      return told.occasion != occasion() || facts_.now() - told.at > Duration::seconds(1);
    };
    announcement_.check(
        {view.leader && facts_.machine.version() >= kVersion3 &&
             std::ranges::any_of(facts_.raft.configuration().members(), is_uninformed),
         true, view.configuration.value()});
  }

  struct Told {
    Instant at;
    std::pair<Term, Index> occasion;
  };

  const node::StoreOptions& options_ = facts_.config.store;
  std::map<NodeId, Bounds> heard_;
  std::map<NodeId, Told> told_;
  // Since the leader's last turn: the cluster's limit, and the lowest quota of a forwarded write.
  Bounds in_turn_ = cluster_limit();
  Instant forwarded_at_;
  std::uint64_t forwarded_ = UINT64_MAX;
  bool had_backup_ = false;
  bool was_short_ = false;
  std::optional<std::uint64_t> over_at_;  // the freed bytes when an entry passed the bound
  std::uint64_t puts_ = 0;
  std::map<RequestId, Instant> reading_;  // streams without a poll, and their last progress
  std::uint64_t entries_to_audit_ = 1;
  Overdue announcement_{facts_, "memory-limit", "tell every member its limit"};
  Overdue eviction_{facts_, "memory-account", "release the memory of applied entries"};
  Overdue freeing_{facts_, "memory-account", "free compacted history",
                   Duration::seconds(2) + options_.slice_pause * 100};
};

}  // namespace

std::unique_ptr<NodeInvariants> memory_invariants(const NodeFacts& facts) {
  return std::make_unique<MemoryInvariants>(facts);
}

}  // namespace vesper::sim
