#include "sim/check/node/leadership.h"

#include <algorithm>

#include "core/node/api/policy.h"
#include "core/raft/quorum.h"

namespace vesper::sim {

void Leadership::on_event(const node::NodeEvent& event) {
  if (const auto* handover = std::get_if<node::HandsOver>(&event.body))
    return judge_handover(*handover);
  if (!node::is_any_of<node::RoleChanged>(event.body) || event.view.role == node::Role::kLeader)
    return;
  if (std::exchange(leads_, false)) judge_step_down();
}

void Leadership::judge_step_down() const {
  const raft::Raft& raft = *node_.raft();
  const raft::Configuration& members = raft.configuration();
  if (contacts_.is_term_over() || resigned_in_ == contacts_.led()) return;
  if (!members.is_voter(id_) && raft.configurations().latest_index() <= raft.commit()) return;
  const Instant since = node_.now() - config_.election_timeout_min;
  const auto is_heard = [&](std::size_t i) {
    return contacts_.must_have_heard(members.members()[i].id, since);
  };
  if (!raft::has_quorum(members, is_heard)) return;
  violations_.blame({id_}, "handover",
                    " stops leading term {}, although it hears a quorum and knows no later term",
                    contacts_.led().value());
}

// Whether two voters may have been silent for as long as a leader's patience lasts at least.
bool Leadership::is_cut_off() const {
  const raft::Configuration& members = node_.raft()->configuration();
  const Instant since = node_.now() - std::max(config_.waits.of(node::policy::kLeastPatience),
                                               node::policy::kPatience.in(config_));
  const auto is_silent = [&](const raft::Member& each) {
    return members.is_voter(each.id) && !contacts_.must_have_heard(each.id, since);
  };
  return std::ranges::count_if(members.members(), is_silent) > 1;
}

// health.cc judges the ailments of a disk.
void Leadership::judge_handover(const node::HandsOver& handover) {
  const raft::Raft& raft = *node_.raft();
  const auto require = [&](bool holds, const char* otherwise) {
    if (holds) return;
    violations_.blame({id_}, "handover", " transfers leadership to {}, {}", name_of(handover.to),
                      otherwise);
  };
  if (handover.resigns) resigned_in_ = raft.term();
  transfer_began_ = node_.now();
  transfer_end_ = raft.log().last_index();
  const raft::Member* const successor = raft.configuration().find(handover.to);
  require(successor != nullptr && raft::is_new_voter(successor->standing) && handover.to != id_,
          "which is not another voter");
  if (!handover.why) {
    const std::optional<node::MoveLeader> asked = std::exchange(request_, std::nullopt);
    require(asked && asked->to.value_or(handover.to) == handover.to, "for which nobody has asked");
    if (asked && asked->to) return;
  }
  if (contacts_.led() != raft.term()) return;  // the node has had no turn since its election
  require(contacts_.may_have_heard(handover.to, node_.now() - config_.election_timeout_min),
          "which has been silent for an election timeout");
  if (handover.why == node::Ailment::kCutOff)
    require(is_cut_off(), "although it is not cut off from two voters");
  if (handover.why == node::Ailment::kCutOff || handover.why == node::Ailment::kSlow)
    require(offers_[handover.to] == raft.term(), "which has not offered to take over");
}

bool Leadership::has_whole_log(NodeId member) const {
  const raft::Raft& raft = *node_.raft();
  const raft::Progress* const progress = progress_of(std::get<raft::Leader>(raft.role()), member);
  return progress != nullptr && progress->match() == raft.log().last_index();
}

void Leadership::on_ready(const raft::Ready& ready) {
  const raft::Raft& raft = *node_.raft();
  leads_ = true;
  const std::optional<NodeId> successor = raft::transfer_target(raft);
  if (!successor && raft.configuration().is_voter(id_)) return;
  for (const raft::Entry& entry : ready.entries) {
    const bool is_leaving = (successor && entry.index() > transfer_end_) ||
                            !raft.configurations().at(entry.index()).is_voter(id_);
    if (is_leaving && entry.kind() == raft::EntryKind::kCommand)
      violations_.blame({id_, entry.index()}, "handover",
                        " appends entry {}, which its successor may lack", entry.index().value());
  }
  for (const raft::Message& message : ready.send_now) {
    if (!node::is_any_of<raft::TimeoutNow>(message.body)) continue;
    told_at_ = node_.now();
    if (message.to != successor || !has_whole_log(message.to))
      violations_.blame({id_}, "handover", " asks {} to campaign before that has the whole log",
                        name_of(message.to));
  }
}

void Leadership::on_sample(Instant now) const {
  const raft::Raft& raft = *node_.raft();
  if (!raft.is_leader()) return;
  const raft::Configuration& members = raft.configuration();
  // A leader counts its quorum before each regular round of heartbeats.
  const Duration longest = config_.election_timeout_min + raft.round_interval() * 2;
  const auto is_heard = [&](std::size_t i) {
    return contacts_.may_have_heard(members.members()[i].id, now - longest);
  };
  if (!raft::has_quorum(members, is_heard))
    violations_.blame({id_}, "handover", " still leads, although it has heard no quorum for {} ms",
                      longest.nanoseconds() / 1'000'000);

  const Duration transfer = config_.waits.of(WaitKind::kTransfer, config_.election_timeout_min);
  if (raft::transfer_target(raft) && (!transfer_began_ || now - *transfer_began_ > transfer))
    violations_.blame({id_}, "handover", " refuses writes for a transfer that has timed out");
  const Duration repeat = config_.waits.of(WaitKind::kTransfer, config_.heartbeat_interval);
  if (raft::transfer_target(raft) && has_whole_log(*raft::transfer_target(raft)) &&
      (!told_at_ || now - *told_at_ > repeat))
    violations_.blame({id_}, "handover", " does not ask its successor to campaign");

  const bool is_settled = raft.configurations().latest_index() <= raft.commit() &&
                          raft.log().term_at(raft.commit()) == raft.term();
  if (is_settled && (members.is_joint() || !members.is_voter(id_)))
    violations_.blame({id_, raft.configurations().latest_index()}, "membership",
                      " goes on leading a committed configuration that is joint, or in which it "
                      "does not vote");
}

}  // namespace vesper::sim
