// Maps node ids to network addresses. The committed configuration comes first. If it has no address
// for a node (founders before the first membership change), the ip list is used. For any other
// node, it is the address that the node last sent about itself. (A node that was offline while
// others joined must be able to answer a leader that it does not know.) Runtime owns it.
//
// Nodes may get new addresses while all are stopped, and then only the ip list has them. So the
// list replaces the address that a member had when this node started, if that member says that it
// runs there. A node that has moved in this way believes the list until a member says otherwise.
// A node that is started by name has no such list: there the configuration always comes first.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/raft/configuration.h"
#include "net/address/ip_list.h"

namespace vesper::net {

class AddressBook {
 public:
  // `is_tls`: of this node, and so of all.
  explicit AddressBook(Addresses list, bool is_tls = false, std::optional<NodeId> own = {},
                       raft::Profile profile = {})
      : list_(std::move(list)), is_tls_(is_tls), own_(own), profile_(std::move(profile)) {}
  AddressBook(const AddressBook&) = delete;
  AddressBook& operator=(const AddressBook&) = delete;

  void meet(const raft::Configuration& configuration);
  // Stores the address of a sender that is in neither the configuration nor the list. Keeps only
  // the last few of these. Errors: kInvalid; what is wrong with the address.
  Status note_sender(NodeId id, std::string_view line);

  // Whether a new member can have this address. Errors: kInvalid.
  Status check_scheme(std::string_view line) const;
  // As in service::Peers.
  std::optional<std::string> normalize(std::string_view address) const;
  // With the scheme of this cluster. The log may have an address from before it got TLS.
  std::string spelt(std::string_view line) const;
  // Of a member of any configuration.
  std::string line_of(const raft::Member& member) const;

  std::optional<NodeAddress> find(NodeId id) const;
  // Of the list and the configuration, the address that find() does not give. Null: there is none.
  const NodeAddress* alternative(NodeId id) const;
  // That one, and the member's further peer URLs.
  std::vector<NodeAddress> alternatives(NodeId id) const;
  // The address as its source spells it; empty if unknown.
  std::string line_of(NodeId id) const;
  std::string line_of(const std::optional<NodeId>& id) const;
  // The members' addresses, or those of the list until a configuration is known. Sorted by id.
  std::vector<std::string> lines() const;
  // What this node tells the peers that it calls. Requires: `own` is in the list.
  std::string caller_line() const;

  // Where clients reach the node; empty if unknown.
  std::string client_line_of(const std::optional<NodeId>& id) const;
  // As lines(), without the unknown ones.
  std::vector<std::string> client_lines() const;

 private:
  const NodeAddress* look_up(NodeId id) const;
  bool is_replaced_by_list(NodeId id, const std::string& configured) const;

  const Addresses list_;
  const bool is_tls_;
  const std::optional<NodeId> own_;
  const raft::Profile profile_;
  // Only for nodes of the list: the address in the first configuration that had the node, and
  // whether the node last said that it runs at the list's address.
  std::map<NodeId, std::string> first_configured_;
  std::map<NodeId, bool> runs_as_listed_;
  raft::Configuration members_;
  Addresses configured_;  // addresses in the configuration
  Addresses strangers_;
  std::deque<NodeId> strangers_order_;  // oldest first
};

}  // namespace vesper::net
