#include "tests/raft/scripts/text.h"

#include <fmt/format.h>

namespace vesper::raft::scripts {

namespace {

std::string verdict(bool granted) {
  return granted ? "granted" : "refused";
}

// The fields of each kind of message.
struct Fields {
  std::string operator()(const PreVoteRequest& body) const {
    return "last entry " + text_of(body.last_log);
  }
  std::string operator()(const PreVoteReply& body) const { return verdict(body.granted); }
  std::string operator()(const VoteRequest& body) const {
    return "last entry " + text_of(body.last_log) + (body.by_transfer ? ", by transfer" : "");
  }
  std::string operator()(const VoteReply& body) const { return verdict(body.granted); }
  std::string operator()(const AppendRequest& body) const {
    return fmt::format("previous {}, entries [{}], commit {}", text_of(body.previous),
                       text_of(body.entries), body.commit.value());
  }
  std::string operator()(const AppendReply& body) const {
    if (body.accepted) return fmt::format("matches up to {}", body.match.value());
    return fmt::format("no match at {}, try {}", body.rejected.value(), text_of(body.hint));
  }
  std::string operator()(const HeartbeatRequest& body) const {
    return fmt::format("round {}, commit {}", body.round.value(), body.commit.value());
  }
  std::string operator()(const HeartbeatReply& body) const {
    return fmt::format("round {}", body.round.value());
  }
  std::string operator()(const TimeoutNow& /*body*/) const { return "campaign now"; }
  std::string operator()(const SnapshotRequest& body) const {
    return fmt::format("snapshot up to {}, piece {} of {}", text_of(body.snapshot.last),
                       body.offset + 1, body.snapshot.bytes);
  }
  std::string operator()(const SnapshotReply& body) const {
    return fmt::format("send piece {}", body.next + 1);
  }
  std::string operator()(const ReadIndexRequest& /*body*/) const { return "which index?"; }
  std::string operator()(const ReadIndexReply& body) const {
    return body.granted ? fmt::format("index {}", body.index.value()) : "refused";
  }
};

std::string members_with(const Configuration& configuration, bool (*counts)(Standing)) {
  std::string names;
  for (const Member& each : configuration.members()) {
    if (counts(each.standing)) names += (names.empty() ? "" : " ") + name_of(each.id);
  }
  return '{' + names + '}';
}

}  // namespace

std::string text_of(LogPosition position) {
  return fmt::format("{}@{}", position.index.value(), position.term.value());
}

std::string text_of(const std::vector<Entry>& entries) {
  std::string text;
  for (const Entry& each : entries) text += (text.empty() ? "" : " ") + text_of(each.position());
  return text;
}

std::string text_of(const Message& message) {
  return fmt::format("{} -> {} {} term {}: {}", name_of(message.from), name_of(message.to),
                     message_name(message.body), message.term.value(),
                     std::visit(Fields(), message.body));
}

std::string text_of(const RoleState& role) {
  if (const auto* const candidate = std::get_if<Candidate>(&role))
    return candidate->pre_vote ? "pre-candidate" : "candidate";
  return std::holds_alternative<Leader>(role) ? "leader" : "follower";
}

std::string text_of(const Configuration& configuration) {
  const std::string voters = members_with(configuration, is_new_voter);
  if (!configuration.is_joint()) return "the voters " + voters;
  return "a joint configuration of " + members_with(configuration, is_old_voter) + " and " + voters;
}

}  // namespace vesper::raft::scripts
