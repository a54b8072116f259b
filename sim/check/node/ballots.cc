#include "sim/check/node/ballots.h"

#include <algorithm>

#include "core/raft/quorum.h"

namespace vesper::sim {

namespace {

bool grants_vote(const raft::Message& message) {
  const auto* reply = std::get_if<raft::VoteReply>(&message.body);
  return reply != nullptr && reply->granted;
}

}  // namespace

void Ballots::on_send(const raft::Message& message) {
  if (const auto* request = std::get_if<raft::VoteRequest>(&message.body)) {
    Candidacy& own = candidacies_[message.from];
    if (own.term != message.term) own = {.term = message.term};
    // After a wipe, a node may campaign in the same term again, with another log.
    own.last_log = std::max(own.last_log, request->last_log);
  } else if (grants_vote(message)) {
    Candidacy& chosen = candidacies_[message.to];
    if (chosen.term == message.term) chosen.voters.insert(message.from);
  }
}

void Ballots::on_ready(const NodeFacts& facts, const raft::Ready& ready) {
  if (!ready.entries.empty()) {
    const raft::Leader* const leader = facts.as_leader();
    if (leader != nullptr && ready.entries.front().index() <= leader->first_of_term)
      judge_victory(facts);
    return;  // the log may have changed since a vote of this turn
  }
  for (const raft::Message& message : ready.send_after_durable) {
    if (grants_vote(message)) judge_vote(facts, message);
  }
}

void Ballots::judge_vote(const NodeFacts& facts, const raft::Message& vote) {
  const Candidacy& chosen = candidacies_[vote.to];
  const LogPosition own = facts.raft.log().last();
  facts.require(chosen.term != vote.term || chosen.last_log >= own, "leader-completeness",
                "votes for n{} in term {}, whose log lacks entry {} of term {}", vote.to.value(),
                vote.term.value(), own.index.value(), own.term.value());
}

void Ballots::judge_victory(const NodeFacts& facts) {
  const Candidacy& own = candidacies_[facts.config.id];
  const raft::Configuration& members = facts.raft.configuration();
  const auto has_voted = [&](std::size_t i) {
    const NodeId id = members.members()[i].id;
    return id == facts.config.id || (own.term == facts.raft.term() && own.voters.contains(id));
  };
  facts.require(raft::has_quorum(members, has_voted), "election-safety",
                "leads term {} without the votes of a quorum", facts.raft.term().value());
}

}  // namespace vesper::sim
