#include "core/node/api/events.h"

#include <fmt/format.h>

#include "core/node/api/advice.h"

namespace vesper::node {

namespace {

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
  std::string operator()(const RoleChanged&) const { return {}; }
  std::string operator()(const HandsOver& event) const {
    return "to " + name_of(event.to) + (event.resigns ? " by resigning" : "") +
           (event.why ? ", because " + std::string(describe(*event.why)) : "");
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

VESPER_DEFINE_LARGE_VARIANT(EventBody);

}  // namespace vesper::node
