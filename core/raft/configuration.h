// Cluster membership (dissertation chapter 4). A Configuration lists the members and says which of
// them vote; it is stored in a log entry or in a snapshot. Configurations holds all configurations
// of one log: the latest is in force as soon as it is appended, until it is truncated. Both are
// pure values that Raft owns; membership.cc decides on changes.
//
// Voters change by joint consensus (4.3). The first entry joins old and new voters, and decisions
// need a majority of each. Once it is committed, a second entry keeps only the new voters. Adding
// or removing a learner takes one plain entry, because it changes no majority.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/base/types.h"
#include "core/raft/profile.h"

namespace vesper::raft {

enum class Standing : std::uint8_t {
  kVoter = 0,     // counts in every majority
  kLearner = 1,   // receives entries, counts in no majority
  kIncoming = 2,  // joint: counts in the new majority
  kOutgoing = 3,  // joint: counts in the old majority
};
const char* standing_name(Standing standing);
constexpr bool is_old_voter(Standing standing) {
  return standing == Standing::kVoter || standing == Standing::kOutgoing;
}
constexpr bool is_new_voter(Standing standing) {
  return standing == Standing::kVoter || standing == Standing::kIncoming;
}

struct Member {
  NodeId id;
  Standing standing = Standing::kVoter;
  // Identifies its data directory. 0: unknown. A learner with 0 has not joined yet; a founder with
  // 0 may have any data directory.
  Incarnation incarnation;
  // Empty: use the address in the list that the cluster was started from.
  std::string address;
  // Of a learner: the leader promotes it by itself, as soon as it has caught up.
  bool becomes_voter = false;
  // Peers try these if they do not reach it at `address`.
  Urls more_addresses;
  Profile profile;

  bool has_joined() const { return standing != Standing::kLearner || incarnation != Incarnation(); }
  Urls peer_urls() const;
  bool has_peer_url(const std::string& url) const;
  void set_peer_urls(const Urls& urls);
  bool operator==(const Member&) const = default;
};

inline bool has(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

// A voter that has lost its data, and the newer member at the same address that will replace it.
struct Replacement {
  NodeId lost;
  NodeId substitute;
  bool operator==(const Replacement&) const = default;
};

class Configuration {
 public:
  Configuration() = default;
  // Voters with these incarnations. Their node ids count from 0.
  static Configuration of_founders(const std::vector<Incarnation>& incarnations);
  // Requires: it is a voter, and its id is below `next_id`.
  static Configuration of_one(Member only, NodeId next_id);

  // Sorted by id.
  const std::vector<Member>& members() const { return members_; }
  const Member* find(NodeId id) const {
    // The usual case, kept fast for every message: no member has left, so an id is a position.
    if (id.value() < members_.size() && members_[id.value()].id == id) return &members_[id.value()];
    return search(id);
  }
  // Whether the member counts in a majority, old or new.
  bool is_voter(NodeId id) const;
  bool is_joint() const { return joint_; }
  // The next unused id. Ids are never reused.
  NodeId next_id() const { return next_id_; }
  // The replacement in progress. No other two members ever share an address.
  std::optional<Replacement> replacement() const;

  // These return the configuration after one change. Requires: this one is not joint. Errors:
  // kInvalid, kLimit; the message says why the change is impossible. `address` may be several,
  // with commas between them.
  // Adds a learner with the next id.
  Result<Configuration> with_learner(std::string_view address, bool becomes_voter = false) const;
  Result<Configuration> with_address(NodeId id, std::string_view address) const;
  // Adds a learner with the next id and the URLs of the member `lost`. If `url` is not among them,
  // both members get `url` instead. A lost voter stays for now, but a lost learner leaves at once.
  // Requires: `lost` is a member.
  Result<Configuration> with_substitute(NodeId lost, std::string_view url) const;
  // The learner has joined: from now on its id belongs to this data directory only.
  Result<Configuration> with_incarnation(NodeId id, Incarnation incarnation) const;
  // Promotes learners and removes members. The result is joint if the voters change.
  struct Change {
    std::vector<NodeId> promote;
    std::vector<NodeId> remove;
  };
  Result<Configuration> with_change(const Change& change) const;
  // Ends a joint configuration: only the new voters and the learners stay. Requires: is_joint().
  Configuration settled() const;
  // Sets the address of members that have none yet. `addresses` is indexed by node id.
  void fill_addresses(const std::vector<std::string>& addresses);
  // Does nothing unless the founder is a member, and has no address yet.
  void name_founder(NodeId id, const std::string& name, const Urls& peer_urls);
  // Does nothing unless the id belongs to this data directory, or to none. From now on it does.
  void publish(NodeId id, Incarnation incarnation, const Profile& profile);
  // Members that are in `later` too get the addresses and the profile that they have there.
  void take_addresses(const Configuration& later);

  // Whether `next` may directly follow this one in a log: every majority of one must overlap every
  // majority of the other.
  bool may_precede(const Configuration& next) const;

  // Appends, little-endian: u32 next id, u32 member count, then for each member by rising id: u32
  // id, u8 standing (plus 128 if becomes_voter), u64 incarnation, u16 address length, address.
  // If 64 is added to the standing, more addresses and the profile follow (profile.h).
  void encode(std::vector<std::byte>& out) const;
  // `bytes` must be exactly one encoding. Errors: kInvalid.
  static Result<Configuration> decode(ByteView bytes);

  bool operator==(const Configuration&) const = default;

  void verify() const;

 private:
  const Member* search(NodeId id) const;
  Member* find(NodeId id);
  Status check_address(NodeId id, std::string_view address) const;
  Status check_change(const Change& change) const;
  void settle_flags();

  std::vector<Member> members_;
  NodeId next_id_;
  bool joint_ = false;
};

class Log;

class Configurations {
 public:
  Configurations() = default;
  // `first` is in force from `index` on: a snapshot's last index, or 0.
  Configurations(Index index, Configuration first) { stack_.push_back({index, std::move(first)}); }

  const Configuration& latest() const { return stack_.back().configuration; }
  // The index of its entry. If it has none: the snapshot's last index, or 0.
  Index latest_index() const { return stack_.back().index; }
  // The configuration in force after the entry at `index` was appended. Requires: `index` is not
  // below the last compaction.
  const Configuration& at(Index index) const {
    VESPER_CHECK(!stack_.empty() && stack_.front().index <= index);
    if (stack_.back().index <= index) return stack_.back().configuration;  // the usual case
    return search(index);
  }

  void append(Index index, Configuration configuration);
  void truncate_from(Index from);
  // Drops configurations that only indexes below `to` need.
  void compact(Index to);

  void verify(const Log& log) const;

 private:
  struct Placed {
    Index index;
    Configuration configuration;
  };
  const Configuration& search(Index index) const;

  std::deque<Placed> stack_;  // by rising index
};

}  // namespace vesper::raft
