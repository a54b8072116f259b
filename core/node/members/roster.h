// Decides which process counts as a member. Two processes that vote under one id could form two
// quorums. A copy of a member's machine has the same id, incarnation and secret as the original, so
// only the address tells the two apart. The node's Network owns a Roster, in the runtime and in the
// simulator.
//
// Frames go only to an address that the cluster has recorded, or that this node's operator has
// configured. Frames are accepted only from the process that answers at that address. A **caller**
// is a process that connects to this node. Each caller reports the addresses in its own log, so a
// node that has missed a membership change still learns the new addresses.
#pragma once

#include <map>
#include <set>

#include "core/node/api/environment.h"

namespace vesper::node {

// A random id that a process chooses at its start. Never 0.
using ProcessId = StrongId<struct ProcessIdTag, std::uint64_t>;

// A member's address from the list that this node was started with. It is used unless the cluster
// has recorded another address.
struct ListedAddress {
  std::string url;
  // Older URLs that `url` overrides, because the operator wrote `url` after they were in use.
  std::set<std::string> replaces = {};
  // True if it is unknown whether `url` is newer than the recorded address. Both are then dialled,
  // and the address that answers first is kept.
  bool is_undated = false;
  bool operator==(const ListedAddress&) const = default;
};
using AddressList = std::map<NodeId, ListedAddress>;

// What a process says about itself.
struct PeerClaim {
  NodeId id;
  ProcessId process;
  std::string url;
  auto operator<=>(const PeerClaim&) const = default;
};

class Roster {
 public:
  explicit Roster(AddressList list = {}) : list_(std::move(list)) {}

  // `meet` takes the addresses in this node's log, and `learn` the addresses in a caller's log.
  void meet(AddressRecord own);
  void learn(AddressRecord told);
  // Decides for each listed address whether it is newer than the recorded address. `before` is
  // list() of the previous run, and shows which lines the operator has changed. Call it after the
  // node has opened its data directory.
  void date_list(NodeId own, const AddressList& before);

  // The member's addresses, in the order in which to dial them. Empty: no address is known.
  raft::Urls urls_of(NodeId id) const;
  void on_answer(NodeId id, const std::string& url, ProcessId process);
  void on_call(const PeerClaim& caller);
  // Whether to accept a frame from this caller. If not, the owner should dial the member with the
  // caller's id, because that member may have restarted as a new process.
  bool admits(const PeerClaim& caller, Instant now);
  // The callers that are ignored persistently: copies of a member, or members that have moved while
  // their recorded address was not updated.
  std::vector<PeerClaim> ignored_callers(Instant now) const;
  // Whether this caller was ignored recently, even if too briefly for ignored_callers.
  bool has_ignored(NodeId id, const std::string& url, Instant now) const;

  const AddressList& list() const { return list_; }
  // The addresses in this node's log. The record has no cluster id while the node has no data.
  const AddressRecord& own_record() const { return own_; }
  void verify() const;

 private:
  struct Answerer {
    std::string url;
    ProcessId process;
  };
  struct Calls {
    Instant first;
    Instant last;
  };

  raft::Urls recorded_urls(NodeId id) const;
  // Whether most members of `record` have the addresses that `list_` gives them. If so, `record` is
  // taken to describe this node's cluster.
  bool has_listed_majority(const AddressRecord& record) const;
  void forget_moved();
  void date_by_answer(NodeId id, const std::string& url);

  AddressList list_;
  AddressRecord own_;
  AddressRecord learned_;
  std::map<NodeId, std::string> announced_;
  std::map<NodeId, Answerer> answerers_;
  std::map<PeerClaim, Calls> ignored_;
};

}  // namespace vesper::node
