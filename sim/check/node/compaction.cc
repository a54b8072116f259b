// Checks the compactions that a leader proposes by itself (core/STORE.md).
//   auto-compaction  the leader compacts if and only if the history takes too much memory, is too
//                    old, or has too many revisions;
//                    the age does not count while a client compacts regularly
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class CompactionInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  void on_applied(const raft::Entry& entry, kv::Verdict verdict) override {
    const kv::Table& table = facts_.table();
    const bool has_compacted = std::exchange(compacted_, table.compacted()) != table.compacted();
    if (options_.history_time == Duration() || verdict != kv::Verdict::kApplied) return;
    const auto command = kv::decode_command(entry.payload());
    const auto* call = command.ok() ? std::get_if<kv::DecodedCall>(&command.value()) : nullptr;
    if (!call || !call->call.origin || !is_any_of<kv::Compact>(call->operation.what)) return;
    has_other_compactor_ = true;
    if (has_compacted) must_pause_until_ = facts_.now() + options_.history_time;
  }

  void on_turn_end() override {
    const kv::Table& table = facts_.table();
    compacted_ = table.compacted();
    if (options_.history_time == Duration()) return;
    if (reached_.empty() || reached_.back().second != table.revision())
      reached_.emplace_back(facts_.last_turn, table.revision());
    while (reached_.size() > 1 && reached_.front().second <= compacted_) reached_.pop_front();
  }

  kv::Revision old_revision() const {
    const Instant then = facts_.now() - options_.history_time;
    const auto young =
        std::ranges::partition_point(reached_, [&](auto each) { return each.first <= then; });
    return young == reached_.begin() ? 0 : std::prev(young)->second;
  }

  kv::Revision surplus_revision() const {
    const auto kept = static_cast<kv::Revision>(options_.history_revisions);
    return kept == 0 ? 0 : facts_.table().revision() - kept;
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* call) override {
    const auto* compact =
        call && !call->call.origin ? std::get_if<kv::Compact>(&call->operation.what) : nullptr;
    if (compact == nullptr) return;
    const kv::Table& table = facts_.table();
    const kv::Revision to = compact->revision;
    facts_.require(to > table.compacted() && !awaits_compaction(), "needless-entry",
                   "compacts up to revision {}, although that is done or in progress", to);
    proposed_ = entry.position();
    // Skip the check if the members changed later in this turn: the memory limit of a removed voter
    // may have caused the compaction.
    if (facts_.raft.configurations().latest_index() > entry.index()) return;
    if (table.history_memory() > facts_.node.memory().history_max || to <= surplus_revision())
      return;
    facts_.require(to <= old_revision(), "auto-compaction",
                   "compacts up to revision {}, which no limit requires", to);
    facts_.require(facts_.now() >= must_pause_until_, "auto-compaction",
                   "compacts up to revision {}, although a client compacts regularly", to);
    facts_.marks.hit("history compacted by age");
  }

  bool awaits_compaction() const {
    return proposed_.term == facts_.raft.term() && proposed_.index > facts_.applied;
  }

  void on_sample(const node::NodeView& view) override {
    if (view.role != node::Role::kLeader) return;
    const kv::Table& table = facts_.table();
    const bool can = facts_.can_append() && !table.is_sweeping() && !awaits_compaction();
    const std::uint64_t progress =
        facts_.epoch + proposed_.index.value() + static_cast<std::uint64_t>(compacted_);
    const kv::Revision done = std::max<kv::Revision>(compacted_, 1);
    too_large_.check(
        {table.history_memory() > facts_.node.memory().history_max && table.revision() > done, can,
         progress});
    too_old_.check({old_revision() > done && !has_other_compactor_, can, progress});
    too_many_.check({surplus_revision() > done && can && view.applied == view.last, true,
                     progress + view.last.value()});
  }

  const node::StoreOptions& options_ = facts_.config.store;
  kv::Revision compacted_ = 0;
  std::deque<std::pair<Instant, kv::Revision>> reached_;
  LogPosition proposed_;
  // Whether a client has compacted. Any compaction before the checks began counts as a client's,
  // because the checkers do not see which entries the node applied in its first turn.
  bool has_other_compactor_ = facts_.table().compacted() > 0;
  Instant must_pause_until_;
  Overdue too_large_{facts_, "auto-compaction", "compact a history that is too large"};
  // The time is doubled because a paused node measures a revision's age only from its next turn.
  Overdue too_old_{facts_, "auto-compaction", "compact a history that is too old",
                   options_.history_time * 2};
  Overdue too_many_{facts_, "auto-compaction", "compact surplus revisions",
                    options_.revision_count_interval};
};

}  // namespace

std::unique_ptr<NodeInvariants> compaction_invariants(const NodeFacts& facts) {
  return std::make_unique<CompactionInvariants>(facts);
}

}  // namespace vesper::sim
