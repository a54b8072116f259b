#include "core/store/expiry_order.h"

#include <utility>

namespace vesper::kv {

template <class Change>
void ExpiryOrder::change(OwnerId owner, Change apply) {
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

void ExpiryOrder::add(OwnerId owner, Index last_use, SessionId id) {
  change(owner, [&](ByUse& uses) { uses.emplace(last_use, id); });
}

void ExpiryOrder::remove(OwnerId owner, Index last_use) {
  change(owner, [&](ByUse& uses) { uses.erase(last_use); });
}

void ExpiryOrder::use(OwnerId owner, Index last_use, Index now) {
  change(owner, [&](ByUse& uses) {
    auto node = uses.extract(last_use);
    node.key() = now;
    uses.insert(uses.end(), std::move(node));
  });
}

}  // namespace vesper::kv
