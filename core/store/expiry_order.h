// Knows which session expires next: of the owners with the most sessions, the session that was
// unused for the longest time. Each call takes logarithmic time. Sessions owns one.
#pragma once

#include <map>
#include <set>

#include "core/base/types.h"

namespace vesper::kv {

class ExpiryOrder {
 public:
  // Requires: no two sessions have the same last use.
  void add(OwnerId owner, Index last_use, SessionId id);
  void remove(OwnerId owner, Index last_use);
  void use(OwnerId owner, Index last_use, Index now);

  // Requires: there is a session.
  SessionId next() const { return ranks_.begin()->oldest; }
  // Whether any session has an owner.
  bool has_owners() const { return owners_.size() > owners_.count(OwnerId()); }

  bool contains(OwnerId owner, Index last_use, SessionId id) const;
  // `sessions` is how many the order must have.
  void verify(std::size_t sessions) const;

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
  void change(OwnerId owner, Change apply);

  std::map<OwnerId, ByUse> owners_;
  std::set<Rank> ranks_;  // one for each owner
};

}  // namespace vesper::kv
