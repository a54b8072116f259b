// Keeps two restores of one backup apart. Members that are restored one by one derive the same
// cluster id each time, and their logs go on with the same terms and indexes. So Raft cannot tell
// a member of an earlier restore from a member of the current restore.
//
// The restores differ in their incarnations, the random ids of their data directories. A lineage
// lists the incarnations of the initial members, as far as they are known; a restored member at
// first knows only its own. Two members merge their lists, unless the lists give different
// incarnations for one member id. Frames carry a hash of the durable list as the cluster id, so
// members exchange Raft messages only while their durable lists are equal. A member therefore works
// with only one data directory for each member id, as Raft assumes. Any two quorums have a member
// id in common, so two restores that have both elected a leader never merge.
//
// After a merge, a member that still has the shorter list drops frames until it has merged too.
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
  // The cluster id in all frames except Form, the frame in which members exchange their lists.
  ClusterId frame_cluster() const { return frame_cluster_; }
  // Whether this node does not know a quorum of the initial members yet, and has to announce
  // itself.
  bool is_open() const;
  void on_announced() { ++announcements_; }

  enum class Kinship : std::uint8_t {
    kSame,     // the lists do not conflict, and the sender needs no answer now
    kBehind,   // the sender lacks some of this node's list
    kForeign,  // another cluster, or another restore
  };
  Kinship on_form(const Frame& frame, const Form& form);

  // Begins to write the merged list to disk, if the list has grown.
  void run_turn(storage::Disk& disk);
  // Returns the write's error, except for a full disk. In that case the next Form frame causes
  // another attempt.
  Status on_written(const Status& status);
  void verify() const;

 private:
  bool trusts(const storage::Founders& theirs) const;
  void use(storage::Founders durable);

  const ClusterId cluster_;
  storage::Founders durable_;
  storage::Founders merged_;      // includes `durable_` and `in_flight_`
  storage::Founders first_hand_;  // what each member has last announced as its own incarnation
  std::optional<storage::Founders> in_flight_;
  ClusterId frame_cluster_;
  std::int64_t announcements_ = 0;
};

}  // namespace vesper::node
