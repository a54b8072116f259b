// The reply of GET /members as a value: the members as one node sees them. The routes write it;
// vesperctl member and a joining vesperd read it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/types.h"
#include "core/raft/profile.h"

namespace vesper::net {

struct MemberLine {
  NodeId id;
  std::string address;   // for peers; empty: the answering node does not know it
  std::string standing;  // voter, learner, incoming or outgoing
  // The id of its data directory, in hexadecimal. Empty: unknown; a learner has not joined yet.
  std::string incarnation;
  // Only if the leader answers: up to this entry, the member's log is known to match the leader's.
  std::optional<std::uint64_t> match;
  raft::Urls more_addresses;
  raft::Profile profile;

  // Empty: not known.
  std::string client_address() const;
  bool has_joined() const { return standing != "learner" || !incarnation.empty(); }
};

struct MemberList {
  std::string cluster;
  std::uint64_t index = 0;  // the log entry that contains the members
  bool is_committed = false;
  bool is_joint = false;
  std::uint64_t next_id = 0;  // for the next new member; ids are never reused
  std::optional<NodeId> leader;
  std::string leader_address;  // for clients; empty: not known
  std::uint64_t last = 0;      // last entry of the answering node
  std::vector<MemberLine> members;
  // Of --initial-cluster-token, in hexadecimal. Empty: the answering node does not know it.
  std::string token_hash = {};

  const MemberLine* find(NodeId id) const;
  const MemberLine* find_at(std::string_view address) const;
  // Whether any member is started by name.
  bool has_names() const;
  // Whether the leader itself sent this list.
  bool is_of_leader() const;
  // How many entries the member is behind; nullopt if the list is not from the leader.
  std::optional<std::uint64_t> lag(const MemberLine& member) const;
};

std::string to_json(const MemberList& list);
// Ignores unknown members of the JSON. Errors: kInvalid.
Result<MemberList> parse_member_list(std::string_view json);

// The file that vesperd keeps in its data directory: a line with the format version, the JSON, and
// a line with the checksum of both.
std::string to_file(const std::string& json);
// Errors: kCorruption (the file is damaged), kMismatch (another format version), kInvalid.
Result<MemberList> parse_member_file(std::string_view file);

}  // namespace vesper::net
