// Builds the next configuration for each kind of membership change, and proposes it to Raft. Raft
// decides only whether a configuration is safe to append now (core/raft/membership.cc). The rules
// about addresses, incarnations and substitutes are here. Membership calls these functions.
//
// Each function that proposes returns the position of the entry that starts the change. Errors:
// kUnavailable (the change may work later), kInvalid and kLimit (the change is impossible; the
// message says why). `addresses` is the list that the cluster was started from, by node id. It
// becomes part of the configuration.
#pragma once

#include "core/raft/config.h"

namespace vesper::node::changes {

using Addresses = std::vector<std::string>;
using Change = raft::Configuration::Change;

Result<LogPosition> add_learner(raft::Raft& raft, Instant now, std::string_view address,
                                const Addresses& addresses, bool becomes_voter);
Result<LogPosition> move_member(raft::Raft& raft, Instant now, NodeId id, std::string_view address,
                                const Addresses& addresses);
Result<LogPosition> add_substitute(raft::Raft& raft, Instant now, NodeId lost, std::string_view url,
                                   const Addresses& addresses);
Result<LogPosition> set_incarnation(raft::Raft& raft, Instant now, NodeId learner,
                                    Incarnation incarnation);
// Promotes learners and removes members.
Result<LogPosition> change_members(raft::Raft& raft, Instant now, const Change& change,
                                   const Addresses& addresses);
// The configuration that change_members would propose.
Result<raft::Configuration> plan_change(const raft::Raft& raft, const Change& change);

// Whether the leader has not heard from the member for the longest election timeout. Requires:
// `raft` is the leader.
bool is_missed(const raft::Raft& raft, NodeId member, Instant now);

}  // namespace vesper::node::changes
