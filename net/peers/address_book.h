// Maps node ids to network addresses. The committed configuration comes first. If it has no address
// for a node (founders before the first membership change), the ip list is used. For any other
// node, it is the address that the node last sent about itself. (A node that was offline while
// others joined must be able to answer a leader that it does not know.) Runtime owns it.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/raft/configuration.h"
#include "net/peers/ip_list.h"

namespace vesper::net {

class AddressBook {
 public:
  // `is_tls`: of this node, and so of all.
  explicit AddressBook(Addresses list, bool is_tls = false)
      : list_(std::move(list)), is_tls_(is_tls) {}
  AddressBook(const AddressBook&) = delete;
  AddressBook& operator=(const AddressBook&) = delete;

  void meet(const raft::Configuration& configuration);
  // Stores the address of a sender that is in neither the configuration nor the list. Keeps only
  // the last few of these. Errors: kInvalid; what is wrong with the address.
  Status note_sender(NodeId id, std::string_view line);

  // Whether a new member can have this address. Errors: kInvalid.
  Status check_scheme(std::string_view line) const;
  // With the scheme of this cluster. The log may have an address from before it got TLS.
  std::string spelt(std::string_view line) const;
  // Of a member of any configuration.
  std::string line_of(const raft::Member& member) const;

  std::optional<NodeAddress> find(NodeId id) const;
  // The address as its source spells it; empty if unknown.
  std::string line_of(NodeId id) const;
  std::string line_of(const std::optional<NodeId>& id) const;
  // The members' addresses, or those of the list until a configuration is known. Sorted by id.
  std::vector<std::string> lines() const;

 private:
  const NodeAddress* look_up(NodeId id) const;

  const Addresses list_;
  const bool is_tls_;
  std::vector<NodeId> members_;
  Addresses configured_;  // addresses in the configuration
  Addresses strangers_;
  std::deque<NodeId> strangers_order_;  // oldest first
};

}  // namespace vesper::net
