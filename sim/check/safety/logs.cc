#include "sim/check/safety/logs.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/base/hash.h"

namespace vesper::sim {

ShadowLog::Cell ShadowLog::next_cell(const raft::Entry& entry) const {
  const std::uint64_t before = at(last()).rolling;
  const std::uint64_t content = static_cast<std::uint64_t>(entry.kind()) << 32 | entry.checksum();
  return {entry.term(), mix64(mix64(before, entry.term().value()), content)};
}

// --- Lives ---

void LogChecker::begin_with(LogPosition last, const raft::Configuration& members) {
  committed_.begin_at(last.index, {.term = last.term});
  cells_ = committed_;
  sought_in_leader_ = last.index;
  memberships_.add(last, members);
}

// The log as the node read it. Entries replaced by a snapshot are taken from the committed log.
ShadowLog LogChecker::found_log(const node::NodeView& view, const raft::Log* log) {
  ShadowLog found;
  if (log == nullptr) return found;
  if (log->base().index >= settled() && log->base().index > Index()) {
    if (!is_committed(view, log->base())) return found;
  }
  found.assign(committed_, log->base().index);
  // If damage removed a snapshot, entries that it had replaced may reappear. If they differ from
  // the last settled entry, nothing is left to compare them with.
  bool has_settled = true;
  for (Index index = log->first_index(); index <= log->last_index(); index = index.next()) {
    const ShadowLog::Cell cell = cell_of(found, log->at(index));
    if (index == settled()) has_settled = cell == committed_.at(index);
    if (has_settled) match(view, index, cell);
    extend(found, cell);
  }
  return found;
}

// Only the last settled entry is known. The hashes continue from it.
ShadowLog::Cell LogChecker::cell_of(const ShadowLog& log, const raft::Entry& entry) const {
  if (entry.index() < settled()) return {};
  const ShadowLog::Cell last_settled = committed_.at(settled());
  const bool is_it = entry.index() == settled() && entry.term() == last_settled.term;
  return is_it ? last_settled : log.next_cell(entry);
}

void LogChecker::extend(ShadowLog& log, ShadowLog::Cell cell) const {
  const Index index = log.last().next();
  if (index <= settled()) return log.begin_at(index, cell);
  log.push(cell);
}

bool LogChecker::is_committed(const node::NodeView& view, LogPosition last) {
  // A new member that replays the log may take a snapshot at any settled entry.
  const auto later = settled_terms_.upper_bound(last.index);
  const bool is_old = last.index < settled() && later != settled_terms_.begin() &&
                      std::prev(later)->second == last.term;
  const bool is_held = settled() <= last.index && last.index <= committed_.last() &&
                       committed_.at(last.index).term == last.term;
  if (is_held || is_old) return true;
  violations_.blame({view.id, last.index}, "snapshot-committed",
                    " has a snapshot up to entry {} of term {}, which is not committed",
                    last.index.value(), last.term.value());
  return false;
}

void LogChecker::on_recovered(const node::NodeView& view, const raft::Log* log) {
  Node& node = nodes_[view.id.value()];
  ShadowLog found = found_log(view, log);
  if (violations_.first()) return;
  const Recovered recovered{found, {view.term, view.vote}, view.snapshot, view.doubt.has_value()};
  std::optional<Path> path = path_to(node.disk, recovered);
  std::optional<Path> from_untouched;
  if (node.untouched) from_untouched = path_to(*node.untouched, recovered);
  if (!path && from_untouched) {
    path = from_untouched;
    node.disk = *node.untouched;
  }
  // If both match, the log may or may not have been cut, so both are kept.
  if (!from_untouched || !view.doubt) node.untouched.reset();
  // The writes of a preset directory are unknown, so a node's first life is not checked.
  if (std::exchange(node.has_lived, true) && !path) {
    violations_.blame({view.id}, "durable-log",
                      " restarts with {} entries, a snapshot to {} and term {}; durable were {} "
                      "entries, a snapshot to {} and term {}, and no later write leaves this",
                      found.last().value(), view.snapshot.value(), view.term.value(),
                      node.disk.log.last().value(), node.disk.snapshot.value(),
                      node.disk.hard_state.term.value());
  }
  if (view.doubt) {
    if (!node.untouched) node.untouched = node.disk;
    node.lost.push_back({.log = node.disk.log, .snapshot = node.disk.snapshot});
  }
  for (std::size_t i = path ? path->writes : 0; i < node.disk.pending.size(); ++i) {
    if (node.disk.pending[i].hard_state) node.disk.torn.push_back(*node.disk.pending[i].hard_state);
  }
  node.memory = found;
  if (view.is_end_unmarked && path) {
    keep_unsafe(node.disk, *path, recovered);
  } else {
    node.disk.log = std::move(found);
    node.disk.hard_state = {view.term, view.vote};
    node.disk.pending.clear();
    node.disk.pending_cells.clear();
  }
  node.disk.is_damaged = false;
  node.commit = view.commit;
  node.disk.snapshot = view.snapshot;
}

// Ignores the incarnations of the founders, which only the nodes know.
bool LogChecker::is_same(const raft::Configuration& a, const raft::Configuration& b) {
  return std::equal(a.members().begin(), a.members().end(), b.members().begin(), b.members().end(),
                    [](const raft::Member& one, const raft::Member& other) {
                      return one.id == other.id && one.standing == other.standing;
                    });
}

// If a snapshot contained a configuration from after its end, that configuration would stay in
// force after its entry was truncated.
void LogChecker::on_members_recovered(const node::NodeView& view,
                                      const raft::Configurations& found) {
  const Node& node = nodes_[view.id.value()];
  for (const Index index : {view.snapshot, node.memory.last()}) {
    if (index < settled()) continue;
    if (is_same(found.at(index), *memberships_.in_force(node.memory, index).configuration))
      continue;
    violations_.blame({view.id, index}, "membership",
                      " starts with members at entry {} that are not those of its log",
                      index.value());
  }
}

// The writes that recovery found become durable when the log reports WriteId(1). If a snapshot
// replaced the log, only their terms and votes stay pending, because the snapshot is durable. The
// same is true for a node in doubt, because damage may have removed any entry.
void LogChecker::keep_unsafe(Disk& disk, const Path& path, const Recovered& found) {
  disk.pending.resize(path.writes);
  if (path.gives_way || found.is_in_doubt) {
    for (PendingWrite& write : disk.pending) {
      write = {.id = WriteId(1), .hard_state = write.hard_state};
    }
    disk.pending.push_back({.id = WriteId(1), .hard_state = found.hard_state});  // may be in `torn`
    disk.pending_cells.clear();
    disk.log = found.log;
    return;
  }
  std::uint64_t cells = 0;
  for (PendingWrite& write : disk.pending) {
    write.id = WriteId(1);
    cells += write.cells;
  }
  if (!disk.pending.empty()) {
    PendingWrite& last = disk.pending.back();
    cells -= last.cells - path.cells;
    last.cells = path.cells;
    if (!path.has_truncated) last.truncate_from.reset();
    if (!path.has_restarted) last.restart_after.reset();
  }
  disk.pending_cells.resize(cells);
}

// After a crash, the disk may contain any prefix of the pending writes, record by record. A
// snapshot replaces a log that does not contain its last entry. Damage may remove any entry, but
// not term or vote.
std::optional<LogChecker::Path> LogChecker::path_to(const Disk& disk,
                                                    const Recovered& found) const {
  if (found.snapshot < disk.snapshot && !found.is_in_doubt && !disk.is_damaged) {
    return std::nullopt;
  }
  ShadowLog state = disk.log;
  raft::HardState hard_state = disk.hard_state;
  Path path;
  const auto is_found = [&] {
    if (hard_state != found.hard_state) return false;
    if (found.is_in_doubt) return true;
    path.gives_way = found.snapshot > Index() && !holds_committed(state, found.snapshot);
    if (path.gives_way) return found.log.last() == found.snapshot;
    return state.last() == found.log.last() &&
           state.at(state.last()) == found.log.at(found.log.last());
  };
  const bool is_torn =
      std::find(disk.torn.begin(), disk.torn.end(), found.hard_state) != disk.torn.end();
  if (is_found() || (found.is_in_doubt && is_torn)) return path;
  std::size_t next_cell = 0;
  for (const PendingWrite& write : disk.pending) {
    path = {.writes = path.writes + 1, .cells = 0, .has_truncated = false, .has_restarted = false};
    if (write.hard_state) hard_state = *write.hard_state;
    if (is_found()) return path;
    if (write.restart_after) state.assign(committed_, *write.restart_after);
    path.has_restarted = true;
    if (is_found()) return path;
    if (write.truncate_from) state.truncate_from(*write.truncate_from);
    path.has_truncated = true;
    if (is_found()) return path;
    for (; path.cells < write.cells;) {
      extend(state, disk.pending_cells[next_cell++]);
      ++path.cells;
      if (is_found()) return path;
    }
  }
  return std::nullopt;
}

void LogChecker::on_restored(const node::NodeView& view, LogPosition last) {
  Node& node = nodes_[view.id.value()];
  if (!is_committed(view, last)) return;
  node.disk.snapshot = last.index;
  if (!holds_committed(node.memory, last.index)) node.memory.assign(committed_, last.index);
}

void LogChecker::on_snapshot(const node::NodeView& view) {
  if (view.snapshot > committed_.last()) {
    violations_.blame({view.id, view.snapshot}, "snapshot-committed",
                      " has a snapshot up to entry {}, but only {} are committed",
                      view.snapshot.value(), committed_.last().value());
    return;
  }
  nodes_[view.id.value()].disk.snapshot = view.snapshot;
}

// --- Writes ---

void LogChecker::on_ready(const node::NodeView& view, const raft::Ready& ready) {
  Node& node = nodes_[view.id.value()];
  if (!view.doubt) node.lost.clear();
  if (view.role == node::Role::kLeader && (ready.truncate_from || !ready.entries.empty()))
    marks_.hit("checked: write of a leader");
  if (ready.truncate_from) {
    if (view.role == node::Role::kLeader) {
      violations_.blame({view.id, *ready.truncate_from}, "leader-append-only",
                        ", leader of term {}, removes its entries from {} on", view.term.value(),
                        ready.truncate_from->value());
    }
    node.memory.truncate_from(*ready.truncate_from);
  }
  for (const raft::Entry& entry : ready.entries) append(node, view, entry);
  if (ready.write != WriteId()) {
    std::optional<Index> restart_after;
    if (ready.restart_after) restart_after = ready.restart_after->index;
    node.disk.pending.push_back({.id = ready.write,
                                 .hard_state = ready.hard_state,
                                 .restart_after = restart_after,
                                 .truncate_from = ready.truncate_from,
                                 .cells = ready.entries.size()});
  }
  on_commit(node, view);
  // Paper section 5.3. An entry that no leader replaces may yet be committed.
  if (ready.truncate_from && ready.entries.empty() && !ready.restart_after) {
    violations_.blame({view.id, *ready.truncate_from}, "log-matching",
                      " removes its entries from {} on, although no leader's entry conflicts",
                      ready.truncate_from->value());
  }
}

void LogChecker::append(Node& node, const node::NodeView& view, const raft::Entry& entry) {
  if (entry.index() != node.memory.last().next()) {
    violations_.blame({view.id, entry.index()}, "log-matching", " writes entry {} after entry {}",
                      entry.index().value(), node.memory.last().value());
    return;
  }
  const ShadowLog::Cell cell = cell_of(node.memory, entry);
  match(view, entry.index(), cell);
  if (entry.kind() == raft::EntryKind::kConfiguration) on_configuration(node, view, entry);
  extend(node.memory, cell);
  node.disk.pending_cells.push_back(cell);
}

void LogChecker::on_configuration(const Node& node, const node::NodeView& view,
                                  const raft::Entry& entry) {
  const auto decoded = raft::Configuration::decode(entry.payload());
  const bool leads = view.role == node::Role::kLeader && entry.term() == view.term;
  const auto before = memberships_.in_force(node.memory, entry.index().previous());
  const char* wrong = nullptr;
  if (!decoded.ok()) {
    wrong = "is invalid";
  } else if (leads && !before.configuration->may_precede(decoded.value())) {
    wrong = "is not a single step from the one before";
  } else if (leads && before.index > view.commit) {
    wrong = "follows a configuration that is not committed";
  } else if (leads && (view.commit == Index() || node.memory.at(view.commit).term != view.term)) {
    wrong = "was appended before an entry of the leader's term was committed";
  }
  if (wrong != nullptr) {
    violations_.blame({view.id, entry.index()}, "membership",
                      "'s configuration at entry {} of term {} {}", entry.index().value(),
                      entry.term().value(), wrong);
    return;
  }
  memberships_.add(entry.position(), decoded.value());
}

void LogChecker::match(const node::NodeView& view, Index index, ShadowLog::Cell cell) {
  if (index <= settled()) return;
  // Logs have no gaps, so the first log that reaches an index is the longest so far.
  if (index > cells_.last()) return cells_.push(cell);
  ShadowLog::Cell known = cells_.at(index);
  if (known.term != cell.term) {
    const auto [other, is_first] = other_cells_.try_emplace({index, cell.term}, cell.rolling);
    if (is_first) return;
    known.rolling = other->second;
  }
  marks_.hit("checked: copy of an entry");
  if (known.rolling == cell.rolling) return;
  violations_.blame({view.id, index}, "log-matching",
                    "'s log up to entry {} of term {} differs from another node's", index.value(),
                    cell.term.value());
}

// Each process counts its tickets anew, and one that starts on another directory recovers no log.
void LogChecker::on_start(NodeId node) {
  nodes_[node.value()].flight_ticket = 0;
}

void LogChecker::on_log_submitted(NodeId node_id, std::uint64_t ticket, WriteId last) {
  Node& node = nodes_[node_id.value()];
  node.flight_ticket = ticket;
  node.flight_last = last;
}

void LogChecker::on_log_durable(NodeId node_id, std::uint64_t ticket) {
  Node& node = nodes_[node_id.value()];
  if (node.flight_ticket == 0 || node.flight_ticket != ticket) return;  // for the identity
  node.flight_ticket = 0;
  node.untouched.reset();
  node.disk.torn.clear();
  while (!node.disk.pending.empty() && node.disk.pending.front().id <= node.flight_last) {
    const PendingWrite& write = node.disk.pending.front();
    if (write.hard_state) node.disk.hard_state = *write.hard_state;
    if (write.restart_after) node.disk.log.assign(committed_, *write.restart_after);
    if (write.truncate_from) node.disk.log.truncate_from(*write.truncate_from);
    for (std::uint64_t i = 0; i < write.cells; ++i) {
      extend(node.disk.log, node.disk.pending_cells.front());
      node.disk.pending_cells.pop_front();
    }
    node.disk.pending.pop_front();
  }
}

// --- Commitment ---

void LogChecker::on_commit(Node& node, const node::NodeView& view) {
  if (view.commit < node.commit || view.commit > node.memory.last()) {
    violations_.blame({view.id, view.commit}, "commit-monotonic",
                      "'s commit index goes from {} to {}, its log ends at {}", node.commit.value(),
                      view.commit.value(), node.memory.last().value());
    return;
  }
  const bool is_news = view.commit > node.commit;
  node.commit = view.commit;
  if (is_news) on_commit_moved(node, view);
}

// The entry may be in the copy's log or in its snapshot. A log that does not contain the snapshot's
// last entry does not count.
bool LogChecker::is_in(const Copy& copy, const ShadowLog& log, Index index) const {
  if (index <= copy.snapshot) return index == Index() || holds_committed(log, index);
  return (copy.snapshot == Index() || holds_committed(copy.log, copy.snapshot)) &&
         copy.log.agrees_with(log, index);
}

bool LogChecker::was_on_disk(const Node& node, const ShadowLog& log, Index index) const {
  const auto was_in = [&](const Copy& lost) { return is_in(lost, log, index); };
  return is_in(node.disk, log, index) || std::any_of(node.lost.begin(), node.lost.end(), was_in) ||
         std::any_of(node.wiped.begin(), node.wiped.end(), was_in);
}

void LogChecker::on_wipe(NodeId id) {
  Node& node = nodes_[id.value()];
  std::vector<Copy> wiped = std::move(node.wiped);
  wiped.push_back({.log = std::move(node.disk.log), .snapshot = node.disk.snapshot});
  for (Copy& lost : node.lost) wiped.push_back(std::move(lost));
  node = {};
  node.wiped = std::move(wiped);
}

// True if this entry, or a later one, was checked before. No new check is needed: copies are never
// lost, and a log with the later entry contains this one.
bool LogChecker::is_known_committed(const ShadowLog& log, Index index) const {
  return settled() <= index && index <= committed_.last() && committed_.at(index) == log.at(index);
}

// Checks followers too, because a leader may step down in the turn in which it commits. This is
// valid: copies are never lost, and the leader of the term has committed at least as much.
void LogChecker::on_commit_moved(const Node& node, const node::NodeView& view) {
  const auto has_it = [&](NodeId id) {
    // A member that a served program has added has no machine.
    return id.value() < nodes_.size() && was_on_disk(nodes_[id.value()], node.memory, view.commit);
  };
  // std::cref avoids an allocation for each call.
  if (!is_known_committed(node.memory, view.commit) &&
      !memberships_.may_commit(node.memory, view.commit, std::cref(has_it))) {
    const auto copies = std::count_if(nodes_.begin(), nodes_.end(), [&](const Node& each) {
      return was_on_disk(each, node.memory, view.commit);
    });
    violations_.blame({view.id, view.commit}, "commit-durable",
                      " commits entry {} in term {}, which is on {} disks of {}",
                      view.commit.value(), view.term.value(), copies, nodes_.size());
  }
  for (Index index = committed_.last().next(); index <= view.commit; index = index.next()) {
    marks_.hit("checked: entry on a quorum's disks");
    committed_.push(node.memory.at(index));
  }
  if (view.commit < settled()) return;
  const CommitMark mark{view.term, view.commit, node.memory.at(view.commit)};
  const auto at = std::ranges::lower_bound(commits_, view.term, {}, &CommitMark::term);
  if (at != commits_.end() && at->term == view.term) {
    if (at->index < mark.index) *at = mark;
  } else {
    commits_.insert(at, mark);
  }
}

// --- Settled entries ---

// The end of the oldest durable snapshot of all nodes. After damage or a wipe, or before a founder
// has started, a snapshot is unknown and nothing new is settled.
Index LogChecker::all_have_snapshots_to() const {
  Index oldest = committed_.last();
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const Node& node = nodes_[i];
    const bool is_unknown = node.disk.is_damaged || !node.lost.empty() || !node.wiped.empty();
    if (is_unknown || (i < founders_ && !node.has_lived)) return settled();
    if (node.has_lived) oldest = std::min(oldest, node.disk.snapshot);
  }
  return oldest;
}

bool LogChecker::settle() {
  const Index to = all_have_snapshots_to();
  if (to <= settled()) return false;
  // A snapshot may be durable before the log entries that it replaces. Wait for these.
  const auto holds_it = [&](const Node& node) {
    return !node.has_lived ||
           (holds_committed(node.memory, to) && holds_committed(node.disk.log, to));
  };
  if (!std::all_of(nodes_.begin(), nodes_.end(), holds_it)) return false;
  for (Node& node : nodes_) {
    if (!node.has_lived) continue;
    node.memory.forget_before(to);
    node.disk.log.forget_before(to);
  }
  memberships_.settle(committed_, to);
  for (Index index = settled(); index < to; index = index.next()) {
    const Term term = committed_.at(index).term;
    if (settled_terms_.empty() || settled_terms_.rbegin()->second != term)
      settled_terms_[index] = term;
  }
  committed_.forget_before(to);
  cells_.forget_before(to);
  other_cells_.erase(other_cells_.begin(), other_cells_.lower_bound({to.next(), Term()}));
  // Every log contains these entries. The latest mark stays, to check nodes that have no log yet.
  const auto is_news = [&](const CommitMark& mark) { return mark.index >= to; };
  const auto kept = std::find_if(commits_.begin(), commits_.end(), is_news);
  commits_.erase(commits_.begin(), std::min(kept, std::prev(commits_.end())));
  return true;
}

// --- Elections and acknowledgements ---

void LogChecker::on_new_leader(const node::NodeView& view) {
  const Node& node = nodes_[view.id.value()];
  const auto latest = memberships_.in_force(node.memory, node.memory.last());
  const auto is_voter_before = [&] {
    const auto before = memberships_.in_force(node.memory, latest.index.previous());
    return before.configuration->is_voter(view.id);
  };
  const bool was_asked = node.refused_in && node.refused_in->next() >= view.term;
  if (!latest.configuration->is_voter(view.id) &&
      (latest.index <= view.commit || !is_voter_before()) && !was_asked) {
    violations_.blame({view.id}, "membership", " leads term {}, but is not a voter in its log",
                      view.term.value());
    return;
  }
  for (const CommitMark& mark : commits_) {
    if (mark.term >= view.term) break;
    if (mark.index < node.memory.base()) continue;  // settled, so every log holds it
    // The rolling hash covers all earlier entries too. Each entry counts once.
    const Index sought = std::exchange(sought_in_leader_, std::max(sought_in_leader_, mark.index));
    marks_.hit("checked: entry before an election", sought_in_leader_.value() - sought.value());
    if (mark.index <= node.memory.last() && node.memory.at(mark.index) == mark.cell) continue;
    violations_.blame({view.id, mark.index}, "leader-completeness",
                      " leads term {} without entry {}, committed in term {}", view.term.value(),
                      mark.index.value(), mark.term.value());
    return;
  }
}

void LogChecker::on_send(const node::NodeView& view, const raft::Message& message) {
  const auto* pre_vote = std::get_if<raft::PreVoteReply>(&message.body);
  if (pre_vote != nullptr && !pre_vote->granted) nodes_[view.id.value()].refused_in = view.term;
  const auto* reply = std::get_if<raft::AppendReply>(&message.body);
  if (reply == nullptr || !reply->accepted) return;
  const Node& node = nodes_[view.id.value()];
  if (is_in(node.disk, node.memory, reply->match)) return;
  violations_.blame({view.id, reply->match}, "durable-acknowledgement",
                    " acknowledges entries up to {}, durable are {}", reply->match.value(),
                    node.disk.log.last().value());
}

}  // namespace vesper::sim
