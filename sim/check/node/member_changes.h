// Checks the configurations that one process appends as leader, by the requests and frames that
// have really reached the process.
//   membership  each configuration differs from the one before exactly as one cause demands: an
//               operator's request, the promotion of a learner that was added to become a voter, a
//               step of an automatic replacement, or the end of a joint configuration. Besides, a
//               member may get the data directory and the profile that it has announced, and an
//               initial member its URLs. No change leaves a quorum that does not answer. A refused
//               request has no effect, and a granted one has its own
//   refusal     a leader does not refuse a valid change while nothing stands in its way
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/node/api/wire.h"
#include "sim/check/node/contacts.h"
#include "sim/check/node/member_model.h"
#include "sim/check/violation.h"

namespace vesper::sim {

class MemberChanges {
 public:
  MemberChanges(const node::Node& node, const Contacts& contacts, Violations& violations);

  // Requires: the node runs Raft, also for the other calls.
  void on_request(RequestId id, const node::Request& request);
  void on_answer(RequestId id, const node::Answer& answer);
  // For a Hello or a Publish.
  void on_frame(const node::Frame& frame);
  void on_ready(const raft::Ready& ready);
  void on_configuration() { settled_at_.reset(); }
  // Call it after a turn. It need not be called after each.
  void on_sample(Instant now);

 private:
  // An open request for a change.
  struct Asked {
    node::Request request;  // its string views dangle, so read `address` instead
    std::string address;
    Instant at;
    Index configuration;       // the latest when the request arrived
    bool is_owed = false;      // nothing stood in its way then
    bool is_appended = false;  // the leader has appended what the request asks for
    bool is_sole_cause = false;
    std::optional<NodeId> added = {};
  };

  static std::optional<MemberModel> outcome_of(const Asked& asked, const MemberModel& before);
  bool is_free() const;
  bool is_owed(const Asked& asked) const;
  bool may_back_off() const;

  void judge_entry(const raft::Entry& entry);
  MemberModel with_news(MemberModel before, const MemberModel& after) const;
  bool is_automatic(const MemberModel& before, const MemberModel& after) const;
  bool keeps_quorum(const MemberModel& before, const MemberModel& after) const;

  const node::Node& node_;
  const Contacts& contacts_;
  Violations& violations_;
  const node::NodeConfig& config_ = node_.config();

  std::map<RequestId, Asked> open_;
  // The profiles that each data directory has announced under an id. A Hello announces none.
  std::map<std::pair<NodeId, Incarnation>, std::vector<raft::Profile>> announced_;
  LogPosition judged_;  // the last entry that the node has appended as leader
  std::optional<Instant> moved_at_;
  NodeId first_new_id_;                // the members from this id on were added during this life
  std::optional<Instant> settled_at_;  // the latest configuration was committed by then
};

}  // namespace vesper::sim
