// The addresses of the members as peers and clients use them: with this cluster's scheme, and
// parsed. Its Roster (core/node/members/roster.h) decides which they are. Runtime owns it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/node/members/roster.h"
#include "net/address/ip_list.h"

namespace vesper::net {

class AddressBook {
 public:
  // `is_tls`: of this node, and so of all.
  explicit AddressBook(Addresses list, bool is_tls = false, std::optional<NodeId> own = {},
                       raft::Profile profile = {});
  AddressBook(const AddressBook&) = delete;
  AddressBook& operator=(const AddressBook&) = delete;

  node::Roster& roster() { return roster_; }
  const node::Roster& roster() const { return roster_; }

  // Whether a new member can have this address. Errors: kInvalid.
  Status check_scheme(std::string_view line) const;
  // As in service::Peers.
  Result<std::string> normalize(std::string_view address) const;
  // With the scheme of this cluster. The log may have an address from before it got TLS.
  std::string spelt(std::string_view line) const;
  // Of a member of any configuration.
  std::string line_of(const raft::Member& member) const;

  // Where to dial it, in this order.
  std::vector<NodeAddress> addresses_of(NodeId id) const;
  // The address as its source spells it; empty if unknown.
  std::string line_of(NodeId id) const;
  std::string line_of(const std::optional<NodeId>& id) const;
  // What this node tells the peers that it calls. Requires: `own` is in the list.
  std::string caller_line() const;

  // Notes which address a peer has dialled to reach this node, given the header Host of the peer's
  // call. Returns whether that address is news, and differs from this node's own line.
  bool note_dial(NodeId peer, std::string_view host);
  const node::Dials& dials() const { return dials_; }
  // The dials of the members whose ip lists differ from this node's own line.
  node::Dials differing_dials() const;

  // Where clients reach the node; empty if unknown.
  std::string client_line_of(const std::optional<NodeId>& id) const;
  // The known ones of the members, or of the list until there is a configuration. Sorted by id.
  std::vector<std::string> client_lines() const;

 private:
  const raft::Configuration& members() const { return roster_.own_record().members; }

  const Addresses list_;
  const bool is_tls_;
  const std::optional<NodeId> own_;
  const raft::Profile profile_;
  node::Roster roster_;
  node::Dials dials_;  // empty if the node is started by name
};

}  // namespace vesper::net
