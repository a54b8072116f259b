// Knows which session expires next: of the owners with the most sessions, the session that was
// unused for the longest time. Each call takes logarithmic time. Sessions owns one.
#pragma once

#include <map>
#include <set>
#include <utility>

#include "core/base/types.h"

namespace vesper::kv {

class ExpiryOrder {
 public:
  // Requires: no two sessions have the same last use.
  void add(OwnerId owner, Index last_use, SessionId id) {
    change(owner, [&](ByUse& uses) { uses.emplace(last_use, id); });
  }
  void remove(OwnerId owner, Index last_use) {
    change(owner, [&](ByUse& uses) { uses.erase(last_use); });
  }
  void use(OwnerId owner, Index last_use, Index now) {
    change(owner, [&](ByUse& uses) {
      auto node = uses.extract(last_use);
      node.key() = now;
      uses.insert(uses.end(), std::move(node));
    });
  }

  // Requires: there is a session.
  SessionId next() const { return ranks_.begin()->oldest; }
  // Whether any session has an owner.
  bool has_owners() const { return owners_.size() > owners_.count(OwnerId()); }

 private:
  using ByUse = std::map<Index, SessionId>;
  struct Rank {
    std::size_t sessions = 0;
    Index oldest_use;
    SessionId oldest;
    bool operator<(const Rank& other) const {
      return sessions != other.sessions ? sessions > other.sessions : oldest_use < other.oldest_use;
    }
  };
  static Rank rank_of(const ByUse& uses) {
    return {uses.size(), uses.begin()->first, uses.begin()->second};
  }

  // Reuses the node of the rank, so that the use of a session allocates nothing.
  template <class Change>
  void change(OwnerId owner, Change apply) {
    ByUse& uses = owners_[owner];
    std::set<Rank>::node_type rank;
    if (!uses.empty()) rank = ranks_.extract(rank_of(uses));
    apply(uses);
    if (uses.empty()) {
      owners_.erase(owner);
    } else if (rank.empty()) {
      ranks_.insert(rank_of(uses));
    } else {
      rank.value() = rank_of(uses);
      ranks_.insert(std::move(rank));
    }
  }

  std::map<OwnerId, ByUse> owners_;
  std::set<Rank> ranks_;  // one for each owner
};

}  // namespace vesper::kv
