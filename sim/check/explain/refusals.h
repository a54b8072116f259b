// Remembers the most recent refusals of votes and requests in the cluster, with their reasons.
// Explainer owns this class. The class observes every run, so to save time it formats text only in
// describe_last().
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/node/node.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class Refusals final : public WorldObserver {
 public:
  // When the node last asked for votes or pre-votes, since its start.
  std::optional<Instant> campaigned(NodeId node) const;
  // Describes up to three refusals, sorted by time: the last refused vote, the last request that
  // timed out or found no leader, and the last request that a limit or the store refused. Refused
  // votes, timeouts and a missing leader are usual during any election, so they are left out if
  // they happened before `since`.
  std::vector<std::string> describe_last(Instant since) const;

  void on_world(const WorldConfig& config) override { peers_.resize(config.all_nodes()); }
  void on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) override {
    peers_[node.value()] = {};
  }
  void on_opened(Instant /*at*/, const node::Node& node) override {
    peers_[node.config().id.value()].node = &node;
  }
  void on_crash(Instant /*at*/, NodeId node) override { peers_[node.value()].node = nullptr; }
  void on_send(Instant at, const node::NodeView& view, const raft::Message& message) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;

 private:
  // A request for votes or pre-votes.
  struct Ballot {
    Instant at;
    Term term;
    LogPosition last_log;
  };
  struct Peer {
    const node::Node* node = nullptr;  // null while the node is down
    std::optional<Ballot> ballot;
  };
  // A reply that refuses a vote does not say why. reason_of() derives the reason from this copy of
  // the voter's state.
  struct RefusedVote {
    Instant at;
    NodeId voter;
    NodeId candidate;
    bool is_pre_vote = false;
    Ballot ballot;
    Term term;
    std::optional<NodeId> vote;
    LogPosition last_log;
    bool is_in_doubt = false;
  };
  // A fixed-size summary of a request.
  struct Asked {
    static constexpr std::size_t kSubjectBytes = 64;
    RequestId id;
    NodeId node;
    const char* kind = "a request";
    bool needs_quorum = false;
    // The request is a leadership transfer to the node itself, whose refusal explains nothing.
    bool is_pointless = false;
    bool is_call = false;           // the subject is an encoded operation, instead of a key
    std::uint8_t subject_size = 0;  // 0: the subject is missing or exceeds kSubjectBytes
    std::array<char, kSubjectBytes> subject{};
  };
  struct RefusedRequest {
    Instant at;
    Asked asked;
    std::string_view literal;  // the reason, if it is a fixed text; otherwise see `composed`
    std::string composed;
  };
  static constexpr std::size_t kAskedKept = 512;

  const raft::Raft* raft_of(NodeId node) const;
  void note_refused_vote(Instant at, const node::NodeView& voter, const raft::Message& reply);
  static std::string reason_of(const RefusedVote& refused);
  static std::string text_of(const RefusedVote& refused);
  static std::string text_of(const Asked& asked);
  static std::string text_of(const RefusedRequest& refused);

  std::vector<Peer> peers_;
  std::vector<Asked> asked_ = std::vector<Asked>(kAskedKept);  // indexed by id % kAskedKept
  std::optional<RefusedVote> vote_;
  std::optional<RefusedRequest> unavailable_;
  std::optional<RefusedRequest> declined_;
};

}  // namespace vesper::sim
