#include "sim/check/safety/old_copies.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/node/node.h"
#include "core/raft/quorum.h"
#include "core/raft/raft.h"
#include "core/store/state_machine.h"

namespace vesper::sim {

namespace {

// The manual promises these waits: for silent members, and for a voter with a newer log.
Duration wait_for_silent(const node::Node& node) {
  return node.config().raft.election_timeout_min * 3;
}
Duration wait_for_newer(const node::Node& node) {
  return wait_for_silent(node) + node.config().raft.election_timeout_max * 2;
}

}  // namespace

void OldCopiesChecker::on_fault(Instant /*at*/, const Fault& fault) {
  const auto* const struck = std::get_if<ProcessFault>(&fault);
  if (struck != nullptr && struck->kind == ProcessFault::Kind::kRolledBack) has_rolled_back_ = true;
}

void OldCopiesChecker::on_stopped(Instant /*at*/, NodeId node, const Error& reason) {
  // A member that crashes right after it has left its note stops only at its next start.
  if (reason.code == ErrorCode::kDiverged) {
    has_forked_ = true;
    if (members_[node.value()].process != nullptr) marks_.hit("member stopped for a fork");
  }
  members_[node.value()] = {};
}

void OldCopiesChecker::on_applied(Instant /*at*/, const node::NodeView& /*view*/,
                                  const raft::Entry& entry, const node::Applied& /*applied*/) {
  if (!has_rolled_back_ || kv::is_call(entry.payload())) return;
  const Result<kv::Command> command = kv::decode_command(entry.payload());
  if (command.ok() && std::holds_alternative<kv::Fork>(command.value()))
    marks_.hit("fork alarm raised");
}

const raft::Raft* OldCopiesChecker::Member::raft() const {
  return process == nullptr ? nullptr : process->raft();
}

bool OldCopiesChecker::Member::contains_commit_of(const Member& other) const {
  const std::size_t index = other.committed.value();
  return index < chain.size() && chain[index] == other.chain.at(index);
}

bool OldCopiesChecker::is_split(const std::function<bool(NodeId, NodeId)>& cooperate) const {
  bool has_rivals = false;
  for (NodeId id; id.value() < members_.size(); id = id.next()) {
    const Member& candidate = members_[id.value()];
    if (candidate.raft() == nullptr) continue;
    const auto is_as_new_as = [&](const Member& other) {
      return other.raft() != nullptr &&
             candidate.raft()->log().last() >= other.raft()->log().last();
    };
    // Within one history, the newer of two logs has all committed entries of the other.
    has_rivals |= std::ranges::any_of(members_, [&](const Member& other) {
      return is_as_new_as(other) && !candidate.contains_commit_of(other);
    });
    const raft::Configuration& listed = candidate.raft()->configuration();
    const auto would_vote = [&](std::size_t place) {
      const NodeId voter = listed.members()[place].id;
      const Member& other = members_.at(voter.value());
      return cooperate(id, voter) && is_as_new_as(other) && candidate.contains_commit_of(other);
    };
    if (listed.is_voter(id) && raft::has_quorum(listed, would_vote)) return false;
  }
  return has_rivals;
}

// --- history-kept ---

std::optional<OldCopiesChecker::Chain> OldCopiesChecker::chain_of_state(const node::Node& node,
                                                                        Index last) {
  if (last == Index()) return Chain{0};
  const auto leader = leaders_.find(node.machine()->terms().starts().back().id);
  if (leader == leaders_.end() || leader->second.size() <= last.value()) {
    is_checking_ = false;
    return std::nullopt;
  }
  Chain chain = leader->second;
  chain.resize(last.value() + 1);
  return chain;
}

void OldCopiesChecker::on_opened(Instant /*at*/, const node::Node& node) {
  const node::NodeView& view = node.view();
  Member& member = members_[view.id.value()] = {.process = &node, .committed = view.commit};
  if (!is_checking_ || node.raft() == nullptr) return;
  const Result<raft::Log> log = node.read_whole_log();
  std::optional<Chain> chain = chain_of_state(node, view.applied);
  if (!chain || !log.ok()) {
    is_checking_ = false;
    return;
  }
  member.chain = std::move(*chain);
  for (Index index = view.applied.next(); index <= view.last; index = index.next())
    member.chain.push_back(mix64(member.chain.back(), log.value().at(index).checksum()));
  begin_cold_start(member);
}

void OldCopiesChecker::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  Member& member = members_[view.id.value()];
  if (!is_checking_ || member.process == nullptr) return;
  violations_.set_now(at);
  if (view.leader) member.cold_since.reset();
  if (ready.truncate_from) {
    if (*ready.truncate_from <= member.committed) {
      return violations_.blame({view.id, *ready.truncate_from}, "history-kept",
                               " drops entry {}, which it knows to be committed",
                               ready.truncate_from->value());
    }
    member.chain.resize(std::min<std::size_t>(member.chain.size(), ready.truncate_from->value()));
  }
  for (const raft::Entry& entry : ready.entries) append(member, view, entry);
  if (!is_checking_) return;
  follow_commit(member, view);
  for (const raft::GrantedRead& read : ready.reads) check_read(member, view, read.index);
  if (view.role != node::Role::kLeader) member.leads_as.reset();
}

void OldCopiesChecker::append(Member& member, const node::NodeView& view,
                              const raft::Entry& entry) {
  if (entry.index().value() < member.chain.size()) return;  // covered by a snapshot
  VESPER_CHECK(entry.index().value() == member.chain.size());
  member.chain.push_back(mix64(member.chain.back(), entry.checksum()));
  const bool is_new = checksums_.insert(entry.checksum()).second;
  if (is_new && entry.kind() == raft::EntryKind::kNoop) {
    const auto raise = kv::decode_raise(entry.payload());
    is_checking_ = is_checking_ && raise.has_value();
    member.leads_as = raise ? raise->id : 0;
    if (raise && raise->id != 0 && leaders_.contains(raise->id)) {
      violations_.blame({view.id, entry.index()}, "history-kept",
                        " gives term {} the id that a term of another history has",
                        entry.term().value());
    }
    last_ids_[{view.id, entry.term()}] = *member.leads_as;
    leaders_[*member.leads_as].assign(member.chain.begin(), member.chain.end() - 1);
  }
  if (member.leads_as && (is_new || view.role == node::Role::kLeader)) {
    leaders_[*member.leads_as].push_back(member.chain.back());
    written_.insert(member.chain.back());
  }
  if (written_.contains(member.chain.back())) return;
  violations_.blame({view.id, entry.index()}, "history-kept",
                    " appends entry {} of term {} to other entries than those before it at the "
                    "leader that wrote it",
                    entry.index().value(), entry.term().value());
}

void OldCopiesChecker::follow_commit(Member& member, const node::NodeView& view) {
  for (; member.committed < view.commit; member.committed = member.committed.next()) {
    const std::uint64_t hash = member.chain.at(member.committed.next().value());
    if (member.leads_as) committed_.insert(hash);
    if (committed_.contains(hash)) continue;
    return violations_.blame({view.id, member.committed.next()}, "history-kept",
                             " commits an entry {} that no leader has committed",
                             member.committed.next().value());
  }
}

void OldCopiesChecker::check_read(const Member& member, const node::NodeView& view, Index index) {
  const auto id = view.leader ? last_ids_.find({*view.leader, view.term}) : last_ids_.end();
  // A read at a later index waits for further entries, which are checked when they arrive.
  if (id == last_ids_.end() || index > member.committed) return;
  const Chain& of_leader = leaders_.at(id->second);
  const std::size_t compared = index.value();
  if (compared >= of_leader.size() || of_leader[compared] == member.chain.at(compared)) return;
  violations_.blame({view.id, Index(compared)}, "history-kept",
                    " serves a read under a leader whose log differs at entry {}", compared);
}

void OldCopiesChecker::on_restored(Instant at, const node::NodeView& view, LogPosition last,
                                   std::uint64_t /*state_hash*/) {
  Member& member = members_[view.id.value()];
  if (!is_checking_ || member.process == nullptr) return;
  violations_.set_now(at);
  std::optional<Chain> chain = chain_of_state(*member.process, last.index);
  if (!chain) return;
  if (chain->at(member.committed.value()) != member.chain.at(member.committed.value())) {
    violations_.blame({view.id, member.committed}, "history-kept",
                      " installs a snapshot that lacks its committed entry {}",
                      member.committed.value());
  }
  if (view.last == last.index) member.chain = std::move(*chain);
  member.committed = last.index;
}

// A member that such a comparison outvotes would refuse the recovery of its directory.
void OldCopiesChecker::on_node_event(Instant at, const node::NodeEvent& event) {
  if (node::is_any_of<node::Formed>(event.body)) begin_cold_start(members_[event.view.id.value()]);
  const auto* const differs = std::get_if<node::StateDiffers>(&event.body);
  if (!is_checking_ || differs == nullptr) return;
  const Chain& own = members_[event.view.id.value()].chain;
  const Chain& other = members_[differs->node.value()].chain;
  const std::size_t compared = differs->at.value();
  if (compared >= std::min(own.size(), other.size()) || own[compared] == other[compared]) return;
  violations_.set_now(at);
  violations_.blame({event.view.id, differs->at}, "history-kept",
                    " compares its store with that of {}, whose log differs at entry {}",
                    name_of(differs->node), compared);
}

// --- newest-log-elected ---

// The simulator switches the wait off in the first life of an initial member.
void OldCopiesChecker::begin_cold_start(Member& member) const {
  if (has_rolled_back_ && member.raft() != nullptr &&
      member.process->config().cold_start_timeouts > 0)
    member.cold_since = member.process->now();
}

void OldCopiesChecker::on_frame(Instant /*at*/, const FrameStep& step) {
  Member& member = members_[step.to.value()];
  if (step.kind != FrameStep::Kind::kArrived || !member.cold_since) return;
  const node::Node& node = *member.process;
  const raft::Raft& raft = *member.raft();
  if (raft.leader()) return member.cold_since.reset();
  if (node.now() >= *member.cold_since + wait_for_silent(node)) return;
  const Result<node::Frame> decoded = node::decode_frame(SharedBytes::copy_of(step.bytes));
  if (!decoded.ok() || decoded.value().cluster != node.frame_cluster()) return;
  const node::Frame& frame = decoded.value();
  const Term next_vote = raft.hard_state().vote ? raft.term().next() : raft.term();
  const bool is_later_member = frame.from >= raft.configuration().next_id();
  if (is_later_member) member.callers.try_emplace(frame.from, next_vote);
  const auto* last = std::get_if<node::LastEntry>(&frame.body);
  if (last == nullptr) return;
  member.heard.insert(frame.from);
  member.has_heard_of_leader = member.has_heard_of_leader || last->has_had_leader;
  const raft::Member* const listed = raft.configuration().find(frame.from);
  const bool is_member =
      listed != nullptr ? listed->incarnation == frame.incarnation : is_later_member;
  if (is_member && last->may_lead)
    member.reported_logs.try_emplace({frame.from, last->position}, next_vote);
}

void OldCopiesChecker::on_send(Instant at, const node::NodeView& view,
                               const raft::Message& message) {
  Member& member = members_[view.id.value()];
  if (!is_checking_ || member.process == nullptr) return;
  violations_.set_now(at);
  if (const auto* request = std::get_if<raft::VoteRequest>(&message.body)) {
    member.candidacy = request->by_transfer ? std::nullopt : std::optional(request->last_log);
    check_vote(member, view.id, view.id, message.term);
  } else if (const auto* reply = std::get_if<raft::VoteReply>(&message.body)) {
    if (reply->granted) check_vote(member, view.id, message.to, message.term);
  }
}

void OldCopiesChecker::check_vote(const Member& voter, NodeId id, NodeId candidate, Term term) {
  const std::optional<LogPosition> elected = members_[candidate.value()].candidacy;
  if (!voter.cold_since || !elected) return;
  // A sole voter needs nobody's vote, and campaigns at once.
  const raft::Configuration& listed = voter.raft()->configuration();
  if (raft::has_quorum(listed, [&](std::size_t i) { return listed.members()[i].id == id; })) return;
  const Duration age = voter.process->now() - *voter.cold_since;
  const auto judge = [&](NodeId other, LogPosition newest) {
    if (newest <= *elected) return;
    violations_.blame({id}, "newest-log-elected",
                      " has just started, and votes for {}, whose log ends with entry {}, although "
                      "{} runs with a newer log, up to entry {}",
                      name_of(candidate), elected->index.value(), name_of(other),
                      newest.index.value());
  };
  for (const auto& [log, first_term] : voter.reported_logs) {
    if (term < first_term || age >= wait_for_newer(*voter.process)) continue;
    judge(log.first, log.second);
    if (log.second > voter.raft()->log().last()) marks_.hit("old copies held back");
  }
  // A failover does not wait for silent members.
  if (voter.has_heard_of_leader || age >= wait_for_silent(*voter.process)) return;
  for (NodeId other; other.value() < members_.size(); other = other.next()) {
    const raft::Raft* const raft = members_[other.value()].raft();
    if (raft == nullptr || raft->doubt() || !raft->configuration().is_voter(other) || other == id ||
        voter.heard.contains(other))
      continue;
    const auto call = voter.callers.find(other);
    if (call != voter.callers.end() ? term >= call->second : listed.find(other) != nullptr)
      judge(other, raft->log().last());
  }
}

}  // namespace vesper::sim
