#include "sim/check/explain/refusals.h"

#include <algorithm>
#include <map>
#include <type_traits>
#include <variant>

#include "core/raft/raft.h"
#include "sim/check/phrases.h"

namespace vesper::sim {

namespace {

struct RequestWords {
  const char* kind = "a request";
  std::string_view subject = {};
};

struct WordsOfRequest {
  RequestWords operator()(const node::Get& get) const { return {"a get", get.key}; }
  RequestWords operator()(const node::Put& put) const { return {"a put", put.key}; }
  RequestWords operator()(const node::Call& call) const {
    return {"an operation of the store", call.operation};
  }
  RequestWords operator()(const node::KeepAlive& asked) const {
    return {asked.renews ? "a keep-alive" : "a request for the time of a lease"};
  }
  RequestWords operator()(const node::Register& /*asked*/) const { return {"a new session"}; }
  RequestWords operator()(const node::MoveLeader& /*asked*/) const { return {"a transfer"}; }
  RequestWords operator()(const node::RaiseVersion& /*asked*/) const { return {"a new version"}; }
  template <class Other>
  RequestWords operator()(const Other& /*asked*/) const {
    if (kIsAnyOf<Other, node::AddMember, node::ChangeMembers, node::MoveMember,
                 node::ReplaceMember>)
      return {"a change of the members"};
    if (kIsAnyOf<Other, node::OpenStream, node::Watch, node::Poll>) return {"a watch"};
    if (kIsAnyOf<Other, node::MakeSnapshot, node::OpenBackup>) return {"a snapshot"};
    return {};
  }
  template <class Kind, class... Kinds>
  static constexpr bool kIsAnyOf = (std::is_same_v<Kind, Kinds> || ...);
};

// Returns why a limit or the store has refused a request, or an empty text for any other answer.
struct WhyDeclined {
  std::string_view operator()(const node::Overloaded& answer) const {
    return node::describe(answer.why);
  }
  std::string_view operator()(const node::DiskFull& /*answer*/) const { return "its disk is full"; }
  std::string_view operator()(const node::Failed& answer) const { return kv::describe(answer.why); }
  std::string_view operator()(const node::LeaseTime& answer) const {
    return answer.granted == 0 ? "the lease does not exist" : "";
  }
  std::string_view operator()(const node::PutRefused& answer) const {
    if (answer.verdict == kv::Verdict::kDenied) return kv::describe(kv::Failure::kDenied);
    if (answer.verdict == kv::Verdict::kNoSpace) return kv::describe(kv::Failure::kNoSpace);
    if (answer.verdict == kv::Verdict::kStopped) return "an alarm stops writes";
    if (answer.verdict == kv::Verdict::kExpired) return "its session has expired";
    return "its session does not accept this request number";
  }
  std::string_view operator()(const node::Polled& news) const {
    if (news == nullptr) return {};
    for (const node::Delivery& each : news->deliveries) {
      if (each.compacted != 0) return kv::describe(kv::Failure::kCompacted);
      if (each.refusal) return kv::describe(*each.refusal);
    }
    return {};
  }
  template <class Other>
  std::string_view operator()(const Other& /*answer*/) const {
    return {};
  }
};

}  // namespace

const raft::Raft* Refusals::raft_of(NodeId node) const {
  const node::Node* const running = peers_[node.value()].node;
  return running == nullptr ? nullptr : running->raft();
}

// --- Votes ---

void Refusals::on_send(Instant at, const node::NodeView& view, const raft::Message& message) {
  const raft::MessageBody& body = message.body;
  if (const auto* pre_request = std::get_if<raft::PreVoteRequest>(&body)) {
    peers_[view.id.value()].ballot = {at, message.term, pre_request->last_log};
  } else if (const auto* request = std::get_if<raft::VoteRequest>(&body)) {
    peers_[view.id.value()].ballot = {at, message.term, request->last_log};
  } else if (const auto* pre_reply = std::get_if<raft::PreVoteReply>(&body)) {
    if (!pre_reply->granted) note_refused_vote(at, view, message);
  } else if (const auto* reply = std::get_if<raft::VoteReply>(&body)) {
    if (!reply->granted) note_refused_vote(at, view, message);
  }
}

void Refusals::note_refused_vote(Instant at, const node::NodeView& voter,
                                 const raft::Message& reply) {
  const raft::Raft* const raft = raft_of(voter.id);
  if (raft == nullptr || reply.to.value() >= peers_.size()) return;
  const std::optional<Ballot>& ballot = peers_[reply.to.value()].ballot;
  if (!ballot) return;  // the candidate has restarted since it sent the request
  vote_ = {.at = at,
           .voter = voter.id,
           .candidate = reply.to,
           .is_pre_vote = std::holds_alternative<raft::PreVoteReply>(reply.body),
           .ballot = *ballot,
           .term = voter.term,
           .vote = voter.vote,
           .last_log = raft->log().last(),
           .is_in_doubt = voter.doubt.has_value()};
}

std::optional<Instant> Refusals::campaigned(NodeId node) const {
  const std::optional<Ballot>& ballot = peers_[node.value()].ballot;
  return ballot ? std::optional(ballot->at) : std::nullopt;
}

// Follows the voting rules of core/raft/election.cc. If several reasons apply, a lasting one (such
// as an outdated log) is preferred to a temporary one.
std::string Refusals::reason_of(const RefusedVote& refused) {
  const LogPosition offered = refused.ballot.last_log;
  if (refused.is_in_doubt) return "its own log is in doubt";
  if (offered < refused.last_log) {
    return fmt::format("its log ends with entry {} of term {}, and that of {} with {} of term {}",
                       refused.last_log.index.value(), refused.last_log.term.value(),
                       name_of(refused.candidate), offered.index.value(), offered.term.value());
  }
  if (refused.term < refused.ballot.term) return "the request was an old one";
  if (refused.vote && refused.vote != refused.candidate)
    return fmt::format("it has voted for {} in term {}", name_of(*refused.vote),
                       refused.term.value());
  return fmt::format("it is already in term {}", refused.term.value());
}

std::string Refusals::text_of(const RefusedVote& refused) {
  return fmt::format("{} refused its {} to {}, because {}", name_of(refused.voter),
                     refused.is_pre_vote ? "pre-vote" : "vote", name_of(refused.candidate),
                     reason_of(refused));
}

// --- Requests ---

void Refusals::on_submitted(Instant /*at*/, NodeId node, RequestId id, const node::Request& request,
                            OperationId /*operation*/) {
  const RequestWords words = std::visit(WordsOfRequest(), request);
  const std::size_t size = words.subject.size() <= Asked::kSubjectBytes ? words.subject.size() : 0;
  Asked& asked = asked_[id.value() % kAskedKept];
  asked.id = id;
  asked.node = node;
  asked.kind = words.kind;
  asked.is_call = std::get_if<node::Call>(&request) != nullptr;
  asked.needs_quorum = node::is_any_of<node::Get, node::Put, node::Call, node::KeepAlive>(request);
  const auto* const transfer = std::get_if<node::MoveLeader>(&request);
  asked.is_pointless = transfer != nullptr && transfer->to == node;
  asked.subject_size = static_cast<std::uint8_t>(size);
  std::copy_n(words.subject.begin(), size, asked.subject.begin());
}

void Refusals::on_request_answered(Instant at, NodeId node, RequestId id,
                                   const node::Answer& answer) {
  const auto refused = [&](std::string_view why) {
    const Asked& kept = asked_[id.value() % kAskedKept];
    const bool is_kept = kept.id == id && kept.node == node;
    return RefusedRequest{at, is_kept ? kept : Asked{.id = id, .node = node}, why, {}};
  };
  if (node::is_any_of<node::Rejected, node::Unknown>(answer)) {
    const raft::Raft* const raft = raft_of(node);
    if (node::is_any_of<node::Unknown>(answer)) {
      unavailable_ = refused("it was not known to be committed in time, and may still take effect");
    } else if (raft == nullptr || !raft->leader()) {
      unavailable_ = refused("it knows no leader");
    } else if (refused({}).asked.needs_quorum) {
      // Only requests that need a quorum are recorded. The rejection of a watch or a backup may
      // merely mean that its client has closed it.
      unavailable_ = refused("its leader is changing, or did not complete the request in time");
    }
  } else if (const std::string_view why = std::visit(WhyDeclined(), answer); !why.empty()) {
    declined_ = refused(why);
  } else if (const auto* impossible = std::get_if<node::Impossible>(&answer)) {
    if (refused({}).asked.is_pointless) return;
    declined_ = refused({});
    declined_->composed = impossible->why;
  }
}

std::string Refusals::text_of(const Asked& asked) {
  const std::string_view subject(asked.subject.data(), asked.subject_size);
  if (subject.empty()) return asked.kind;
  if (!asked.is_call)
    return fmt::format("{} of {}", asked.kind, kv::describe(kv::KeyRange{subject, {}}));
  kv::Operation operation;
  return kv::decode_operation(as_bytes(subject), operation) ? asked.kind : kv::describe(operation);
}

std::string Refusals::text_of(const RefusedRequest& refused) {
  return fmt::format("{} failed at {}: {}{}", text_of(refused.asked), name_of(refused.asked.node),
                     refused.literal, refused.composed);
}

std::vector<std::string> Refusals::describe_last(Instant since) const {
  std::multimap<Instant, std::string> last;
  if (vote_ && vote_->at >= since) last.emplace(vote_->at, text_of(*vote_));
  if (unavailable_ && unavailable_->at >= since)
    last.emplace(unavailable_->at, text_of(*unavailable_));
  if (declined_) last.emplace(declined_->at, text_of(*declined_));
  std::vector<std::string> texts;
  texts.reserve(last.size());
  for (const auto& [at, text] : last)
    texts.push_back(fmt::format("at {}, {}", time_text(at), text));
  return texts;
}

}  // namespace vesper::sim
