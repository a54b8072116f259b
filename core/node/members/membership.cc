#include "core/node/members/membership.h"

#include "core/node/api/advice.h"
#include "core/node/members/changes.h"
#include "core/node/members/own_line.h"

namespace vesper::node {

namespace {

// How often a node that has no leader and cannot campaign says Hello, in Hello intervals.
constexpr std::int64_t kLeaderlessHelloIntervals = 10;
// How often a member that hears no founder calls the members, in Hello intervals.
constexpr std::int64_t kCallIntervals = 2;
// How long the status reports a node of another cluster after that node's last frame.
constexpr Duration kForeignCallLifetime = Duration::seconds(5);

// A leader that removes itself may announce that commit before it hands over.
bool is_handover(const Frame& frame, const raft::Raft& raft) {
  const auto* const message = std::get_if<raft::Message>(&frame.body);
  return message != nullptr && std::holds_alternative<raft::TimeoutNow>(message->body) &&
         message->term == raft.term() && frame.from == raft.leader();
}

}  // namespace

Error other_directory(NodeId id, const std::string& says) {
  return {ErrorCode::kMismatch,
          says + name_of(id) + " has another data directory, and an empty one cannot replace it. " +
              kRepairOfLostDisk};
}

Error superseded_directory(NodeId id, const std::string& says) {
  return {ErrorCode::kMismatch,
          says + name_of(id) +
              " has another data directory. Check --data-dir, and that its volume is mounted. If "
              "the other directory is lost for good, keep this one, and start the node on an empty "
              "one with --auto-replace. That needs a quorum of the other members; without one, ask "
              "vesperctl doctor"};
}

Error removed(NodeId id, const std::string& says) {
  return {ErrorCode::kRemoved,
          says + name_of(id) + " was removed from the cluster; ids are not used again"};
}

void Membership::look(NodeView& view) const {
  view.is_joint = in_force_.is_joint;
  view.is_voter = in_force_.is_voter;
  view.members = in_force_.count;
}

// --- Operator requests ---

void Membership::take(RequestId id, const ListMembers& /*request*/) {
  const raft::Raft& raft = in_.raft;
  auto seen = std::make_shared<MembersView>();
  seen->cluster = in_.identity.cluster;
  seen->configuration = publisher_.completed(raft.configuration());
  seen->index = raft.configurations().latest_index();
  seen->is_committed = seen->index <= raft.commit();
  seen->last = raft.log().last_index();
  seen->leader = raft.leader();
  seen->token = publisher_.initial_cluster().token_hash();
  if (const auto* leader = std::get_if<raft::Leader>(&raft.role())) {
    for (const raft::Progress& each : leader->progress) seen->matches.push_back(each.match());
  }
  in_.answers.add(id, MembersListed(std::move(seen)));
}

void Membership::prepare_change() {
  follow_change();  // an earlier input of this turn may have committed the last change
  // The first configuration must have all URLs of the founders, and in_.addresses has one each.
  if (in_.raft.configuration().members().front().address.empty())
    publisher_.append(in_.clock.now());
}

// The addresses, by node id, that a change records for the members that have none yet. `leaving`:
// the members that the change removes, moves or replaces.
Result<std::vector<std::string>> Membership::addresses_to_record(
    const std::vector<NodeId>& leaving) {
  std::vector<std::string> addresses = in_.addresses;
  const raft::Configuration& members = in_.raft.configuration();
  const raft::Member* const own = members.find(in_.raft.id());
  // Named members have compared their initial clusters at the bootstrap.
  if (publisher_.is_named() || own == nullptr || !own->address.empty() ||
      own->id.value() >= addresses.size())
    return addresses;
  std::string& line = addresses[own->id.value()];
  const auto dialled = address_to_record(line, in_.network.dials(), members, leaving);
  if (!dialled.ok()) return dialled.error();
  line = dialled.value();
  return addresses;
}

void Membership::take(RequestId id, const AddMember& request) {
  prepare_change();
  const auto addresses = addresses_to_record({});
  if (!addresses.ok()) return await_change(id, addresses.error(), {});
  raft::Raft& raft = in_.raft;
  const NodeId next = raft.configuration().next_id();
  await_change(id,
               changes::add_learner(raft, in_.clock.now(), request.address, addresses.value(),
                                    request.becomes_voter),
               next);
}

void Membership::take(RequestId id, const MoveMember& request) {
  prepare_change();
  raft::Raft& raft = in_.raft;
  // If the leader itself moves, the request gives the address to record.
  const auto addresses =
      request.id == raft.id() ? in_.addresses : addresses_to_record({request.id});
  if (!addresses.ok()) return await_change(id, addresses.error(), {});
  await_change(
      id,
      changes::move_member(raft, in_.clock.now(), request.id, request.address, addresses.value()),
      {});
}

void Membership::take(RequestId id, const ChangeMembers& request) {
  prepare_change();
  if (unconfirmed_ && unconfirmed_->request) {
    return await_change(
        id, Error{ErrorCode::kUnavailable, "another membership change is in progress"}, {});
  }
  const auto planned = changes::plan_change(in_.raft, request.change);
  planned.ok() ? confirm(request.change, id) : await_change(id, planned.error(), {});
}

void Membership::take(RequestId id, const ReplaceMember& request) {
  if (!request.has_credentials) {
    return in_.answers.add(
        id, Impossible{
                .why = "the empty node lacks the members' secret or a certificate for its host"});
  }
  if (in_.raft.is_leader()) prepare_change();
  const NodeId next = in_.raft.configuration().next_id();
  const Result<LogPosition> begun = add_substitute(request);
  if (!begun.ok()) replacements_.note_refusal(in_.clock.now(), request.lost, begun.error().message);
  await_change(id, begun, next);
}

Result<LogPosition> Membership::add_substitute(const ReplaceMember& request) {
  raft::Raft& raft = in_.raft;
  if (!raft.is_leader()) {
    return Error{ErrorCode::kUnavailable,
                 raft.leader()
                     ? "the empty node has not reached the leader"
                     : "the other members have no leader, and may have lost their quorum"};
  }
  const Instant now = in_.clock.now();
  replacements_.follow(now,
                       committed_members());  // an earlier input of this turn may have changed them
  if (const raft::Member* const lost = raft.configuration().find(request.lost))
    VESPER_TRY(replacements_.check_backoff(now, *lost));
  const auto addresses = addresses_to_record({request.lost});
  if (!addresses.ok()) return addresses.error();
  return changes::add_substitute(raft, now, request.lost, request.url, addresses.value());
}

Result<LogPosition> Membership::begin_change(Instant now,
                                             const raft::Configuration::Change& change) {
  const auto addresses = addresses_to_record(change.remove);
  if (!addresses.ok()) return addresses.error();
  return changes::change_members(in_.raft, now, change, addresses.value());
}

void Membership::confirm(raft::Configuration::Change change, std::optional<RequestId> request) {
  raft::Raft& raft = in_.raft;
  raft::Configuration next = changes::plan_change(raft, change).value();
  if (next.is_joint()) next = next.settled();
  const Index reached = raft::reached_by_quorum(next, [&](std::size_t i) {
    return progress_of(std::get<raft::Leader>(raft.role()), next.members()[i].id)->match();
  });
  unconfirmed_ = {std::move(change),
                  request,
                  raft.term(),
                  raft.begin_heartbeat_round(),
                  std::min(raft.commit(), reached.next()),
                  in_.clock.now()};
}

void Membership::begin_confirmed_change(Instant now) {
  if (!unconfirmed_) return;
  raft::Raft& raft = in_.raft;
  const auto& [change, request, term, round, awaited, began] = *unconfirmed_;
  auto planned = changes::plan_change(raft, change);
  if (raft.term() != term) planned = Error{ErrorCode::kUnavailable, "the leader has changed"};
  const auto is_confirmed = [&, since = round, held = awaited](const raft::Configuration& next) {
    return raft::is_confirmed_by(raft, next.is_joint() ? next.settled() : next, since, held);
  };
  if (planned.ok() && !is_confirmed(planned.value())) {
    // Slow links may need all of this time. The request's answer then says that the outcome is
    // unknown, but the change completes.
    if (now - began < in_.request_timeout) return;
    planned = Error{ErrorCode::kUnavailable,
                    "the cluster would stop: no majority of the new members has answered in time "
                    "and takes entries. If the links are slow, raise --request-timeout"};
  }
  const auto begun =
      planned.ok() ? begin_change(now, change) : Result<LogPosition>(planned.error());
  if (request) await_change(*request, begun, {}, began);
  unconfirmed_.reset();
}

void Membership::end_requests() {
  if (unconfirmed_ && unconfirmed_->request) in_.answers.add(*unconfirmed_->request, Rejected());
  unconfirmed_.reset();
}

void Membership::await_change(RequestId id, const Result<LogPosition>& begun,
                              std::optional<NodeId> added, std::optional<Instant> arrived) {
  if (!begun.ok()) {
    return in_.answers.add(id,
                           Impossible{.why = begun.error().message,
                                      .is_for_now = begun.error().code == ErrorCode::kUnavailable});
  }
  // A request may still wait for a change that this node began in an earlier term as leader.
  if (in_.waiters.has(Pending::kChange)) in_.waiters.end(Pending::kChange, Unknown());
  change_ = {.begins = begun.value(), .added = added};
  in_.waiters.add(Pending::kChange, id, arrived.value_or(in_.clock.now()) + in_.request_timeout);
}

// The change is complete when its final configuration (not joint) is committed.
void Membership::follow_change() {
  if (!in_.waiters.has(Pending::kChange)) return;
  const raft::Raft& raft = in_.raft;
  if (!raft.log().contains(change_.begins)) {
    // Another leader's entry replaced it. Until that entry is committed, ours may still come back.
    if (raft.commit() >= change_.begins.index) answer_change(Rejected());
    return;
  }
  const Index latest = raft.configurations().latest_index();
  if (change_.begins.index > raft.commit() || latest > raft.commit()) return;
  if (raft.configuration().is_joint()) return;
  answer_change(MembersChanged{change_.added});
}

// Tells the operator for certain whether the change was made. Only a commit settles that.
void Membership::answer_change(Answer verdict) {
  const raft::Raft& raft = in_.raft;
  const bool is_made = is_any_of<MembersChanged>(verdict);
  VESPER_CHECK(change_.begins.index <= raft.commit());
  VESPER_CHECK(is_made == raft.log().contains(change_.begins));
  VESPER_CHECK(!is_made || !raft.configurations().at(raft.commit()).is_joint());
  in_.waiters.end(Pending::kChange, std::move(verdict));
}

void Membership::publish_profiles(Instant now) {
  if (in_.raft.is_leader() && !in_.waiters.has(Pending::kChange) && !unconfirmed_)
    publisher_.append(now);
}

// If Raft refuses, a later turn tries again.
void Membership::promote_learners() {
  raft::Raft& raft = in_.raft;
  if (!raft.is_leader() || unconfirmed_) return;
  if (in_.waiters.has(Pending::kChange)) return;  // its answer would wait for this
  const raft::Configuration& members = raft.configuration();
  if (!replacements_.is_running() &&
      std::ranges::none_of(members.members(), &raft::Member::becomes_voter))
    return;
  const std::optional<raft::Replacement> replacement = members.replacement();
  if (const auto change = replacement ? replacements_.final_change(*replacement) : std::nullopt) {
    if (changes::plan_change(raft, *change).ok()) return confirm(*change, std::nullopt);
  }
  for (const raft::Member& member : members.members()) {
    if (replacement && member.id == replacement->substitute) continue;
    if (!member.becomes_voter || member.incarnation == Incarnation()) continue;
    if (changes::plan_change(raft, {.promote = {member.id}}).ok())
      return confirm({.promote = {member.id}}, std::nullopt);
  }
}

// --- The configuration in force ---

void Membership::follow() {
  has_known_leader_ |= in_.raft.leader().has_value();
  follow_configuration();
  meet_members();
  follow_change();
}

void Membership::follow_configuration() {
  const raft::Raft& raft = in_.raft;
  const Index index = raft.configurations().latest_index();
  // Below the log's base the term does not matter: nothing there is ever replaced.
  const Index base = raft.log().base().index;
  const bool is_same_index = in_force_.position && in_force_.position->index == index;
  if (is_same_index && index <= base) return;
  const LogPosition position{index >= base ? raft.log().term_at(index) : Term(), index};
  if (is_same_index && in_force_.position->term == position.term) return;
  const raft::Configuration& configuration = raft.configuration();
  in_force_ = {.position = position,
               .is_joint = configuration.is_joint(),
               .is_voter = configuration.is_voter(in_.raft.id()),
               .count = static_cast<std::uint32_t>(configuration.members().size())};
  judged_commit_.reset();
  met_.reset();
  in_.reporter.emit_configuration(index, configuration);
  if (index > Index(0)) in_.reporter.emit(MembersInForce{configuration});
}

// The network uses the committed members: an uncommitted addition may be rolled back, and its id
// then given to a node at another address. But a move counts at once: after a restart, a node may
// need the moved member to learn that the move is committed.
void Membership::meet_members() {
  const raft::Raft& raft = in_.raft;
  const Index latest = raft.configurations().latest_index();
  const AddressRecord::Version known{raft.log().last().term, latest, latest <= raft.commit()};
  if (met_ == known) return;
  met_ = known;
  if (is_caller())
    next_call_ = std::min(next_call_, in_.clock.now() + in_.hello_interval * kCallIntervals);
  replacements_.follow(in_.clock.now(), committed_members());
  raft::Configuration members = committed_members();
  members.take_addresses(raft.configuration());
  in_.network.meet({publisher_.completed(std::move(members)), frame_cluster(), known});
}

void Membership::on_restored(Index last) {
  in_force_.position.reset();  // the snapshot may have another configuration at this index
  // The log no longer shows whether this change was the one that was committed.
  if (in_.waiters.has(Pending::kChange) && change_.begins.index <= last)
    in_.waiters.end(Pending::kChange, Unknown());
}

// Stops this node if a committed configuration removed it. (If its id is not below next_id, the log
// does not yet contain the entry that adds it.) Also stops an empty directory that uses a member's
// id: it may have received the log in messages for that member. The answer changes only with the
// configuration or the commit index.
void Membership::stop_if_removed() {
  const Index commit = in_.raft.commit();
  if (judged_commit_ == commit) return;
  judged_commit_ = commit;
  const NodeId id = in_.raft.id();
  const raft::Configuration& members = committed_members();
  const raft::Member* own = members.find(id);
  if (own != nullptr && own->incarnation != Incarnation() &&
      own->incarnation != in_.identity.incarnation) {
    return in_.reporter.stop(superseded_directory(id, "the log says that "));
  }
  if (own != nullptr || id >= members.next_id()) return;
  in_.reporter.stop({ErrorCode::kRemoved, name_of(id) + " was removed from the cluster"});
}

// The latest members that are certainly committed. After a restart the commit index may be low. But
// the configuration before the latest is committed: a leader appends no new one before that
// (Raft::may_campaign). It already contains the latest one's voters with their incarnations. So an
// empty directory that uses a voter's id, and has lost its votes and entries, is recognized.
const raft::Configuration& Membership::committed_members() const {
  const raft::Configurations& all = in_.raft.configurations();
  const Index latest = all.latest_index();
  return latest > in_.raft.commit() ? all.at(latest.previous()) : all.latest();
}

// --- Frames ---

// Uses the committed members: an uncommitted addition may be rolled back, and another data
// directory may then join under the same id.
bool Membership::is_foreign(const Frame& frame) {
  const raft::Configuration& members = committed_members();
  const raft::Member* member = members.find(frame.from);
  if (member == nullptr && is_handover(frame, in_.raft)) return false;
  // A sender with a higher id may be a leader that this log does not know yet.
  bool is_foreign = member == nullptr && frame.from < members.next_id();
  if (is_foreign) refuse(frame, Refusal::Reason::kRemoved);
  if (member != nullptr && member->incarnation != Incarnation() &&
      member->incarnation != frame.incarnation) {
    in_.reporter.ignore("a message of another incarnation of " + name_of(frame.from));
    is_foreign = true;
  }
  // It was restored a second time, and would never get the log that tells it so.
  if (is_foreign && member != nullptr && is_founder(frame.from) &&
      in_.identity.founders[frame.from.value()] == Incarnation()) {
    refuse(frame, Refusal::Reason::kOtherDirectory);
  }
  if (!is_foreign && !strangers_.empty()) strangers_.erase(frame.from);
  if (next_call_ != Instant::never() && !is_foreign && is_founder(frame.from)) {
    next_call_ = in_.clock.now() + in_.hello_interval * kCallIntervals;
  }
  return is_foreign;
}

void Membership::on_hello(const Frame& frame, const Hello& hello) {
  if (frame.cluster != ClusterId() && frame.cluster != frame_cluster())
    return on_other_cluster(frame);
  // Members may be rebuilt one by one with a new token, and wait for each other.
  const std::uint64_t founding = publisher_.initial_cluster().digest();
  if (hello.initial_cluster != 0 && founding != 0 && hello.initial_cluster != founding &&
      is_founder(frame.from) && in_.identity.founders[frame.from.value()] != frame.incarnation) {
    return in_.reporter.ignore(name_of(frame.from) +
                               " is empty, and has another initial cluster or token");
  }
  const raft::Configuration& members = committed_members();
  const raft::Member* member = members.find(frame.from);
  if (member == nullptr) {
    if (frame.from < members.next_id()) refuse(frame, Refusal::Reason::kRemoved);
    return;
  }
  if (is_founder(frame.from) || member->incarnation == frame.incarnation) {
    if (frame.cluster == ClusterId()) tell_formed(frame.from);
    return;
  }
  if (member->incarnation != Incarnation()) {
    return refuse(frame, Refusal::Reason::kOtherDirectory);
  }
  if (publisher_.is_waiting(frame.from)) return;  // it joins with its profile
  // If this fails now, the node's next Hello tries again.
  raft::Raft& raft = in_.raft;
  if (raft.is_leader() && frame.incarnation != Incarnation()) {
    static_cast<void>(
        changes::set_incarnation(raft, in_.clock.now(), frame.from, frame.incarnation).ok());
  }
}

void Membership::on_publish(const Frame& frame, const Publish& publish) {
  const raft::Member* const member = committed_members().find(frame.from);
  if (member == nullptr || frame.incarnation == Incarnation()) return;
  const bool joins = frame.cluster == ClusterId() && !member->has_joined();
  if (joins || (frame.cluster == frame_cluster() && !is_foreign(frame)))
    publisher_.on_publish(frame.from, frame.incarnation, publish.profile);
}

// The answer tells the sender who this node is. In a lineage, both may only have to merge theirs.
void Membership::on_other_cluster(const Frame& frame) {
  if (frame.cluster == ClusterId()) return;
  if (!lineage_.founders().empty()) return tell_formed(frame.from);
  note_foreign_caller(frame.from);
  if (in_.raft.configuration().find(frame.from) != nullptr) {
    strangers_.insert(frame.from);
    if (std::holds_alternative<raft::Message>(frame.body)) tell_formed(frame.from);
  }
  in_.reporter.ignore(name_of(frame.from) + " belongs to another cluster");
}

// A node stops if it was started with the wrong directory. It has not been if it has found a leader
// of its own. Nor if it was just restored with a new token: the others may be restored after it.
void Membership::on_form(const Frame& frame, const Form& form) {
  const Lineage::Kinship kinship = lineage_.on_form(frame, form);
  if (kinship == Lineage::Kinship::kBehind) tell_formed(frame.from);
  if (kinship != Lineage::Kinship::kForeign) {
    strangers_.erase(frame.from);
    return;
  }
  note_foreign_caller(frame.from);
  const raft::Raft& raft = in_.raft;
  const bool is_other_restore = frame.cluster == in_.identity.cluster;
  const std::string other = is_other_restore ? "another restore of the backup" : "another cluster";
  const bool is_just_restored =
      !lineage_.founders().empty() && raft.log().last_index() == raft.log().base().index;
  if (is_just_restored && !is_other_restore) {
    return in_.reporter.ignore(
        name_of(frame.from) +
        " belongs to another cluster: waits until it is restored too. If that cluster still works, "
        "it has newer data: restore no further member, and ask vesperctl doctor");
  }
  if (raft.configuration().find(frame.from) != nullptr) strangers_.insert(frame.from);
  // A member whose list has gone another way than its peers' lists can never follow them again.
  const bool may_be_right = raft.leader() || (has_known_leader_ && !is_other_restore);
  if (may_be_right || !is_outnumbered_by(strangers_))
    return in_.reporter.ignore(name_of(frame.from) + " belongs to " + other);
  std::string why = "the data directory belongs to " + other + " than most nodes in the list";
  if (is_other_restore) {
    why += ", where " + name_of(raft.id()) +
           " or a peer has another data directory. Remove this member and add it again, or "
           "restore all members with a new token";
  }
  why +=
      ". Keep this directory, which may have writes that the other cluster lacks. Check --data-dir "
      "and the mounts of all nodes: the others may have bootstrapped on empty directories";
  in_.reporter.stop({ErrorCode::kMismatch, why});
}

void Membership::note_foreign_caller(NodeId caller) {
  const Instant now = in_.clock.now();
  std::erase_if(foreign_calls_,
                [now](const auto& each) { return now - each.second > kForeignCallLifetime; });
  if (foreign_calls_.size() < limits::kNodes || foreign_calls_.contains(caller))
    foreign_calls_[caller] = now;
}

std::vector<NodeId> Membership::foreign_callers() const {
  std::vector<NodeId> callers;
  for (const auto& [caller, at] : foreign_calls_) {
    if (in_.clock.now() - at <= kForeignCallLifetime) callers.push_back(caller);
  }
  return callers;
}

// Without a lineage, the sender may be a stale member of an earlier restore.
void Membership::on_refusal(const Frame& frame, const Refusal& refusal) {
  const raft::Member* const sender = committed_members().find(frame.from);
  const bool is_stale = sender != nullptr && sender->incarnation != Incarnation() &&
                        sender->incarnation != frame.incarnation;
  if (is_stale || refusal.refused != in_.identity.incarnation)
    return in_.reporter.ignore("a refusal by or of another data directory");
  const NodeId id = in_.raft.id();
  const std::string says = name_of(frame.from) + " says that ";
  if (refusal.reason == Refusal::Reason::kRemoved) return in_.reporter.stop(removed(id, says));
  refusers_.insert(frame.from);
  const Error why = superseded_directory(id, says);
  is_outnumbered_by(refusers_) ? in_.reporter.stop(why) : in_.reporter.ignore(why.message);
}

// Whether the other voters are no quorum.
bool Membership::is_outnumbered_by(const std::set<NodeId>& nodes) const {
  const raft::Configuration& members = in_.raft.configuration();
  return !raft::has_quorum(members,
                           [&](std::size_t i) { return !nodes.contains(members.members()[i].id); });
}

void Membership::on_lineage_written(const Status& status) {
  if (const Status written = lineage_.on_written(status); !written.ok())
    return in_.reporter.stop(written.error());
  if (status.ok()) next_announcement_ = Instant();
  met_.reset();  // the cluster id of its frames may have changed
}

// To the founders: once when it has grown, and again and again while it has no quorum.
void Membership::announce_lineage(Instant now) {
  for (const raft::Member& member : in_.raft.configuration().members()) {
    if (member.id != in_.raft.id() && is_founder(member.id)) tell_formed(member.id);
  }
  lineage_.on_announced();
  next_announcement_ = lineage_.is_open() ? now + in_.hello_interval : Instant::never();
}

void Membership::refuse(const Frame& frame, Refusal::Reason reason) {
  refusals_.push_back({frame.from, {reason, frame.incarnation}});
}

void Membership::speak(Instant now) {
  lineage_.run_turn(in_.disk);
  replacements_.forget_old_refusals(now);
  if (now >= next_announcement_) announce_lineage(now);
  if (!tell_formed_.empty()) {
    for (const NodeId peer : std::exchange(tell_formed_, {})) {
      in_.peers.send_frame(
          peer, Form{in_.identity.founders, in_.identity.founding_version, lineage_.founders()});
    }
  }
  if (!refusals_.empty()) {
    for (const auto& [to, refusal] : std::exchange(refusals_, {}))
      in_.peers.send_frame(to, refusal);
  }
  publisher_.tell_leader(now);
  if (!in_force_.is_voter || in_.raft.doubt()) say_hello(now);
  if (now >= next_call_) call_members(now);
}

Instant Membership::next_deadline() const {
  const Instant refusal =
      unconfirmed_ ? unconfirmed_->began + in_.request_timeout : Instant::never();
  return std::min({next_call_, next_announcement_, refusal});
}

bool Membership::is_founder(NodeId id) const {
  return id.value() < in_.identity.founders.size();
}

// An empty node forms a cluster only with all nodes of its list. So an empty node with an ip list
// needs the consent of each founder that still has data, and such a founder need not call. But the
// initial cluster of a named node may list that node alone.
bool Membership::is_caller() const {
  return !is_founder(in_.raft.id()) || publisher_.is_named();
}

// Members may have lost their disks, and be about to form a second cluster (forming.h). After a
// replacement, any member may run with a founder's command. Raft's messages are not enough:
// followers send none until their election timeout. The call is a Hello, not a Form, because a Form
// can stop a running node of another cluster.
void Membership::call_members(Instant now) {
  next_call_ = Instant::never();
  if (!is_caller()) return;
  for (const raft::Member& member : committed_members().members()) {
    if (member.id == in_.raft.id()) continue;
    in_.peers.send_frame(member.id, Hello());
    next_call_ = now + in_.hello_interval * kCallIntervals;
  }
}

// A voter without a leader campaigns, and is told if it was removed. A learner or a node in doubt
// (core/raft/doubt.cc) does not campaign, so it says Hello instead. So does a learner that has
// joined, if the other members have gone back to old copies, and have added its id again.
void Membership::say_hello(Instant now) {
  const raft::Member* const own = in_.raft.configuration().find(in_.raft.id());
  const bool is_awaited = own != nullptr && !own->has_joined();
  if ((in_.raft.leader() && !is_awaited) || now < next_hello_) return;
  next_hello_ = now + in_.hello_interval * kLeaderlessHelloIntervals;
  for (const raft::Member& member : in_.raft.configuration().members()) {
    if (member.id == in_.raft.id()) continue;
    // Not the size of the ip list: that may also name members that were added.
    const std::size_t founders = in_.is_joining ? 0 : in_.identity.founders.size();
    in_.peers.send_frame(member.id,
                         Hello{.cluster_size = static_cast<std::uint32_t>(founders), .heard = {}});
  }
}

void Membership::verify() const {
  lineage_.verify();
  replacements_.verify();
  VESPER_CHECK(foreign_calls_.size() <= limits::kNodes);
  VESPER_CHECK(!in_.waiters.has(Pending::kChange) || change_.begins.index != Index());
  VESPER_CHECK(!unconfirmed_ || unconfirmed_->term <= in_.raft.term());
}

}  // namespace vesper::node
