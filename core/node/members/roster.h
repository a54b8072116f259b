// Decides which process counts as a member. Two processes that vote under one id could form two
// quorums. A copy of a member's machine has the same id, incarnation and secret as the original, so
// only the address tells the two apart. The node's Network owns a Roster, in the runtime and in the
// simulator.
//
// Frames go only to an address that the cluster has recorded, or that this node's operator has
// written. Frames are accepted only from the process that answers at that address. If a node has
// missed a membership change, the peers that connect to the node tell it the addresses in their own
// logs.
#pragma once

#include <map>
#include <set>

#include "core/node/api/environment.h"

namespace vesper::node {

// Drawn at each start. 0: the process tells none, as before release 0.4.0.
using ProcessId = StrongId<struct ProcessIdTag, std::uint64_t>;

// An address that this node was started with. It counts while the cluster records no other.
struct ListedAddress {
  std::string url;
  // Older URLs that `url` overrides, because the operator wrote `url` after they were in use.
  std::set<std::string> replaces = {};
  // It is unknown whether `url` is newer than the recorded address. The first to answer counts.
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
  // Finds the lines of an ip list that the operator has changed, by list() of the last start. Call
  // it after the node has opened its directory.
  void date_list(NodeId own, const AddressList& before);

  // Where to dial, in this order. Empty: nothing is known.
  raft::Urls urls_of(NodeId id) const;
  void on_answer(NodeId id, const std::string& url, ProcessId process);
  void on_call(const PeerClaim& caller);
  // Whether a frame of this caller counts. If not, dial its id: the member may have restarted.
  bool admits(const PeerClaim& caller, Instant now);
  // Callers that are ignored again and again: copies, or members that have moved without an update.
  std::vector<PeerClaim> ignored_callers(Instant now) const;
  // Whether this caller was ignored recently, even if too briefly for ignored_callers.
  bool has_ignored(NodeId id, const std::string& url, Instant now) const;

  const AddressList& list() const { return list_; }
  // Without a cluster while the node is empty.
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
  // Whether most members of `record` have their listed addresses, so that it describes the listed
  // cluster.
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
