#include "core/node/driver/auto_compactor.h"

namespace vesper::node {

// A client's compactions count as regular only if they are at most this far apart.
constexpr Duration kCompactionIntervalMax = Duration::seconds(25 * 3600);
constexpr Duration kCompactionReportInterval = Duration::seconds(1);

// Suspends compaction by age, for long enough that the client may miss one of its own compactions.
// Runs on every node, so that a new leader observes the suspension too.
void AutoCompactor::on_client_compaction(Instant now) {
  Duration pause = in_.options.history_time * 2;
  const Duration interval = now - client_compacted_at_.value_or(now);
  if (interval <= kCompactionIntervalMax) pause = std::max(pause, interval * 3);
  client_compacted_at_ = now;
  suspended_until_ = std::max(suspended_until_, now + pause);
}

void AutoCompactor::run_turn(Instant now) {
  note_revision(now);
  const raft::Raft& raft = in_.raft;
  if (!raft.is_leader()) return leading_.reset();
  if (!leading_ || leading_->term != raft.term())
    leading_ = Leading{.term = raft.term(), .counted_at = now};
  compact(now);
}

// Samples the current revision. Runs on every node, so that a new leader knows the age of the
// history too.
void AutoCompactor::note_revision(Instant now) {
  const Duration kept = in_.options.history_time;
  if (kept == Duration()) return;
  if (!revisions_.empty() && now - revisions_.back().first < kept / 10) return;
  for (; !revisions_.empty() && now - revisions_.front().first >= kept; revisions_.pop_front()) {
    old_revision_ = revisions_.front().second;
  }
  revisions_.emplace_back(now, in_.store.keys().revision());
}

void AutoCompactor::compact(Instant now) {
  const kv::Table& keys = in_.store.keys();
  if (in_.applied < leading_->compaction) return;
  const std::uint64_t most = in_.budget.history_max();
  kv::Revision to = now < suspended_until_ ? 0 : old_revision_;
  const auto kept = static_cast<kv::Revision>(in_.options.history_revisions);
  if (kept != 0 && now - leading_->counted_at >= in_.options.revision_count_interval) {
    leading_->counted_at = now;
    if (keys.revision() > kept) to = std::max(to, keys.revision() - kept);
  }
  const kv::Revision outdated = to;
  // `left` is the history that remains after a compaction. It is below the limit, so that the next
  // write does not need another compaction. But it is raised to nearly the limit if that keeps the
  // history of a large delete.
  const std::uint64_t left = std::clamp(keys.deleted_memory(), most / 4 * 3, most - most / 64);
  if (keys.history_memory() > most) to = std::max(to, keys.compaction_for(left));
  // A compaction beyond keys.listed() would wait for the range delete in progress, and would block
  // all later writes meanwhile.
  to = std::min(to, keys.listed());
  if (to <= std::max<kv::Revision>(keys.compacted(), 1) ||
      !in_.log.propose_own({kv::Compact{to}}, now))
    return;
  leading_->compaction = in_.raft.log().last_index();
  if (to <= outdated) return;
  ++compactions_for_room_;
  if (now < report_at_) return;
  report_at_ = now + kCompactionReportInterval;
  in_.reporter.emit(CompactsForRoom{to, keys.history_memory(), most, compactions_for_room_});
}

// Predicts how far `compact` may soon go, with a safety margin. Considers only the limits that etcd
// does not have: vesper's own age limit, and the memory limit.
kv::Revision AutoCompactor::horizon() const {
  const kv::Table& keys = in_.store.keys();
  kv::Revision horizon = old_revision_;
  for (const auto& [at, revision] : revisions_) {
    if (revisions_.back().first - at >= in_.options.history_time / 5) horizon = revision;
  }
  if (!in_.options.is_history_time_own) horizon = 0;
  const std::uint64_t safe = in_.budget.history_max() / 2;
  return keys.history_memory() > safe ? std::max(horizon, keys.compaction_for(safe)) : horizon;
}

void AutoCompactor::verify() const {
  VESPER_CHECK(std::ranges::is_sorted(revisions_, {}, [](const auto& each) { return each.first; }));
  // A leader compacts again only after it has applied its last compaction, so that compaction's
  // entry must be in the log.
  if (leading_ && in_.raft.is_leader() && leading_->term == in_.raft.term())
    VESPER_CHECK(leading_->compaction <= in_.raft.log().last_index());
}

}  // namespace vesper::node
