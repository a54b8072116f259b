#include "core/node/api/events.h"

#include <fmt/format.h>

#include "core/node/api/advice.h"

namespace vesper::node {

namespace {

// In the order of raft::RoleCause. Each text is a format.
constexpr auto kRoleCauses = std::to_array<Reason>({
    {"no_leader", "found no leader within its election timeout"},
    {"leader_silent", "heard nothing from the leader {peer} for {silence} ms"},
    {"learner_needed", "campaigned as a learner, because a candidate had an older log"},
    {"pre_vote_won", "won the pre-vote"},
    {"election_won", "won the election"},
    {"votes_refused", "was refused by too many voters"},
    {"leader_heard", "heard from the leader {peer}"},
    {"higher_term", "saw a higher term from {peer}"},
    {"no_quorum", "heard from no quorum for {silence} ms"},
    {"handed_over", "handed leadership over to {peer} on request"},
    {"takes_over", "was asked by the leader {peer} to take over"},
    {"transfer_seen", "saw a leadership transfer to {peer}"},
    {"removed", "was removed from the voters"},
    {"repair", "began a new term to repair voters that have lost a part of their logs"},
    {"stopping", "handed leadership over to {peer} for a graceful stop"},
    {"sick", "handed leadership over to {peer} because it was sick ({ailment})"},
    {"paused", "timed out"},
});
static_assert(kRoleCauses.size() == static_cast<std::size_t>(raft::RoleCause::kPaused) + 1);

std::int64_t whole_ms(Duration time) {
  return time.nanoseconds() / 1'000'000;
}

struct Words {
  std::string operator()(const Waiting& event) const {
    std::string names;
    for (const NodeId node : event.nodes) names += (names.empty() ? "" : ", ") + name_of(node);
    if (event.is_joining) return "to be added to the cluster by " + names;
    if (!event.init_at.empty())
      return (names.empty() ? "" : "for " + names + ", and ") + waits_for_init(event.init_at);
    return names.empty() ? "for n0 to form the cluster" : "for " + names;
  }
  std::string operator()(const Formed& event) const {
    if (event.told_by) return "reported by " + name_of(*event.told_by);
    return event.is_alone ? "by this node alone (--form)" : "all nodes are up and empty";
  }
  std::string operator()(const Recovered& event) const {
    std::string text = fmt::format("{} entries, term {}", event.entries, event.term.value());
    if (event.snapshot > Index(0)) {
      text += fmt::format(", a snapshot up to entry {}", event.snapshot.value());
    }
    for (const std::string& note : event.notes) text += "; " + note;
    return text;
  }
  std::string operator()(const RoleChanged& event) const {
    const auto& [cause, peer, silence] = event.why;
    std::string why = fmt::format(
        fmt::runtime(kRoleCauses.at(static_cast<std::size_t>(cause)).text),
        fmt::arg("peer", peer ? name_of(*peer) : ""), fmt::arg("silence", whole_ms(silence)),
        fmt::arg("ailment", event.ailment
                                ? kAilments.at(static_cast<std::size_t>(*event.ailment)).label
                                : ""));
    if (cause == raft::RoleCause::kHigherTerm && silence > Duration())
      why += fmt::format(" after the old leader was silent for {} ms", whole_ms(silence));
    if (event.pause == Duration()) return why;
    return fmt::format("did not run for {} ms, and {} {}", whole_ms(event.pause),
                       cause == raft::RoleCause::kPaused ? "therefore" : "then", why);
  }
  std::string operator()(const Paused& event) const {
    return fmt::format("for {} ms", whole_ms(event.length));
  }
  std::string operator()(const HandsOver& event) const {
    return "to " + name_of(event.to) + (event.resigns ? " by resigning" : "") +
           (event.why ? ", because " + std::string(describe(*event.why)) : "") +
           (event.is_stopping ? ", because this node stops" : "");
  }
  std::string operator()(const HandOverFailed&) const { return "was not completed in time"; }
  std::string operator()(const MembersInForce& event) const {
    std::string text;
    for (const raft::Member& member : event.configuration.members()) {
      if (!text.empty()) text += ", ";
      text += name_of(member.id);
      if (member.standing == raft::Standing::kVoter) continue;
      text += std::string(" (") + raft::standing_name(member.standing) + ")";
    }
    return text;
  }
  std::string operator()(const Replaces& event) const {
    constexpr const char* kStages[] = {"has begun", "is complete", "is abandoned"};
    return fmt::format("of {} by {} {}", name_of(event.members.lost),
                       name_of(event.members.substitute),
                       kStages[static_cast<std::size_t>(event.stage)]);
  }
  std::string operator()(const HasSnapshot& event) const {
    return "up to entry " + std::to_string(event.to.value());
  }
  std::string operator()(const Refuses& event) const {
    return std::string("a request: ") + describe(event.why) + " (" + std::to_string(event.count) +
           " so far)";
  }
  std::string operator()(const StateDiffers& event) const {
    return name_of(event.node) + " at entry " + std::to_string(event.at.value());
  }
  std::string operator()(const InDoubt& event) const { return storage::describe(event.doubt); }
  std::string operator()(const DoubtOver& event) const {
    return "over: the other nodes have sent everything that may have been lost, up to entry " +
           std::to_string(event.up_to.value());
  }
  std::string operator()(const Ignored& event) const {
    return event.why + " (" + std::to_string(event.count) + " so far)";
  }
  std::string operator()(const Stopped& event) const { return event.why; }
  std::string operator()(const DiskIsFull& event) const {
    return "is full: the log can still write " + std::to_string(event.log_room) +
           " bytes. Free space, or delete keys and compact; apps/manual/operate/size.md has a way "
           "out without either";
  }
  std::string operator()(const DiskHasRoom&) const { return "has room again"; }
  std::string operator()(const CompactsForRoom& event) const {
    return fmt::format(
        "up to revision {} to make room: the history has {} bytes, and may have {} ({} so far)",
        event.revision, event.history, event.history_max, event.count);
  }
};

}  // namespace

std::string describe(const EventBody& event) {
  return std::visit(Words{}, event);
}

const char* label_of(raft::RoleCause cause) {
  return kRoleCauses.at(static_cast<std::size_t>(cause)).label;
}

VESPER_DEFINE_LARGE_VARIANT(EventBody);

}  // namespace vesper::node
