// Keeps two restores of one backup apart. Members that are restored one by one derive the same
// cluster id each time, and their logs go on with the same terms and indexes. So Raft cannot tell
// a member of an earlier restore from one of its own.
//
// What differs are the incarnations. A lineage is the list of the initial members' incarnations, as
// far as they are known, and a restored member begins with its own. Members merge their lists
// unless two incarnations claim one id. They exchange Raft messages only while their durable lists
// are equal, because their frames carry a hash of the list as the cluster id. So all that a
// member's state depends on comes from one directory for each id, which is what Raft assumes. Two
// quorums share an id, so the members of two restores that have both elected a leader never merge.
//
// A member that lags behind such a merge loses frames until it has the longer list too.
// Membership owns this class.
#pragma once

#include "core/node/api/wire.h"
#include "core/storage/identity.h"
#include "core/storage/lineage.h"
#include "core/storage/wal_reader.h"

namespace vesper::node {

// WalReader's tickets begin after this ticket.
inline constexpr std::uint64_t kLineageTicket = storage::kReaderTickets;

class Lineage {
 public:
  // `stored` is empty unless the initial members were restored one by one.
  Lineage(const storage::Identity& identity, storage::Founders stored);

  const storage::Founders& founders() const { return durable_; }
  // The cluster id in all frames except Form.
  ClusterId frame_cluster() const { return frame_cluster_; }
  // Whether this node does not know a quorum of the initial members yet, and has to announce
  // itself.
  bool is_open() const;
  void on_announced() { ++announcements_; }

  enum class Kinship : std::uint8_t {
    kSame,     // or the sender is ahead, and this node follows
    kBehind,   // the sender lacks some of this node's list
    kForeign,  // another cluster, or another restore
  };
  Kinship on_form(const Frame& frame, const Form& form);

  // Stores a longer list.
  void run_turn(storage::Disk& disk);
  // Errors: the disk's, unless it is full: then the next Form causes another attempt.
  Status on_written(const Status& status);
  void verify() const;

 private:
  bool trusts(NodeId sender, const storage::Founders& theirs) const;
  void use(storage::Founders durable);

  const ClusterId cluster_;
  storage::Founders durable_;
  storage::Founders merged_;  // includes `durable_` and `in_flight_`
  std::optional<storage::Founders> in_flight_;
  ClusterId frame_cluster_;
  std::int64_t announcements_ = 0;
};

}  // namespace vesper::node
