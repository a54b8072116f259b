#include "sim/service/faults/client_leases.h"

#include <algorithm>
#include <map>

#include "core/store/store.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kLeaseUsesKept = 128;
constexpr std::size_t kKeysOfLeaseRead = 8;

std::string_view directory_of(std::string_view key) {
  return key.substr(0, key.rfind('/'));
}

}  // namespace

// The keys of some leases. In each directory, the keys form a queue in the order of their creation,
// as those of a lock or an election do.
class ClientLeases::Keys {
 public:
  explicit Keys(const kv::Store& store) : store_(store) {}

  void add(kv::LeaseId lease, const std::string& claim) {
    if (!all_.insert(lease).second) return;
    std::vector<kv::Record> keys;
    kv::Work work(kKeysOfLeaseRead);
    store_.list_keys(lease, work, keys);
    if (keys.empty()) keyless_.insert(lease);
    for (const kv::Record& each : keys) {
      queues_[std::string(directory_of(each.key()))][each.fields().created] = {
          lease, std::string(each.key())};
      if (!claim.empty() && each.key().starts_with(claim)) claimed_.insert(lease);
    }
  }

  // The leases that own the oldest key of a directory.
  Ids oldest() const {
    Ids found;
    for (const auto& [directory, queue] : queues_) found.insert(queue.begin()->second.lease);
    return found;
  }
  bool is_keyless(kv::LeaseId lease) const { return keyless_.contains(lease); }
  bool has_claimed_key(kv::LeaseId lease) const { return claimed_.contains(lease); }

  // The lease of the waiter that makes this call, or 0. A waiter has a claimed key behind an older
  // key, and it reads or watches an older key, or the whole queue. Of several waiters that may have
  // made the call, the newest has most likely done so.
  kv::LeaseId waiter_at(const Target& call, const Ids& candidates) const {
    if (call.method != "Watch" && call.method != "Range") return 0;
    auto queue = queues_.find(call.key);
    if (queue == queues_.end()) queue = queues_.find(std::string(directory_of(call.key)));
    if (queue == queues_.end()) return 0;
    const bool is_of_queue = std::ranges::all_of(queue->second, [&](const auto& each) {
      return each.second.key != call.key && each.second.key.starts_with(call.key);
    });
    kv::LeaseId waiter = 0;
    const Entry* before = nullptr;
    for (const auto& [created, entry] : queue->second) {
      if (before != nullptr && (is_of_queue || before->key == call.key) &&
          has_claimed_key(entry.lease) && candidates.contains(entry.lease))
        waiter = entry.lease;
      before = &entry;
    }
    return oldest().contains(waiter) ? 0 : waiter;
  }

 private:
  struct Entry {
    kv::LeaseId lease = 0;
    std::string key;
  };

  const kv::Store& store_;
  Ids all_;
  Ids keyless_;
  Ids claimed_;
  std::map<std::string, std::map<kv::Revision, Entry>> queues_;
};

void ClientLeases::note_use(kv::LeaseId lease, const std::string& client,
                            const std::string& claim) {
  Use latest{lease, client, claim};
  for (Use& each : uses_) {
    if (each.lease != lease) continue;
    claim.empty() ? latest.claim = each.claim : each.claim = claim;
  }
  uses_.remove_if([&](const Use& each) { return each.lease == lease && each.client == client; });
  uses_.push_back(std::move(latest));
  if (uses_.size() > kLeaseUsesKept) uses_.pop_front();
}

std::vector<kv::LeaseId> ClientLeases::take_all() {
  std::vector<kv::LeaseId> leases;
  for (const Use& each : std::exchange(uses_, {})) leases.push_back(each.lease);
  return leases;
}

ClientLeases::Chosen ClientLeases::choose(const Target& call, WhoseLeases whose,
                                          const kv::Store& store) const {
  const Ids ids = whose == WhoseLeases::kHolder
                      ? of_holders(call, store)
                      : of_caller(call, whose == WhoseLeases::kWaiter, store);
  constexpr std::int64_t kDay = std::int64_t{24} * 3600;
  std::int64_t seconds = 0;
  for (const kv::LeaseId lease : ids) seconds = std::max(seconds, store.lease(lease)->seconds);
  return {{ids.begin(), ids.end()}, Duration::seconds(std::min(seconds, kDay))};
}

bool ClientLeases::holds_lock(kv::LeaseId lease, const kv::Store& store) const {
  Keys keys(store);
  for (const Use& each : uses_) {
    if (store.lease(each.lease)) keys.add(each.lease, each.claim);
  }
  return keys.has_claimed_key(lease) && keys.oldest().contains(lease);
}

ClientLeases::Ids ClientLeases::of_holders(const Target& call, const kv::Store& store) const {
  const bool is_of_lease = call.lease != 0 && call.method.starts_with("Lease");
  Keys keys(store);
  Ids own;
  for (const Use& each : uses_) {
    if (!store.lease(each.lease) || (is_of_lease && each.lease != call.lease)) continue;
    if (call.is_outside) keys.add(each.lease, each.claim);
    if (each.client == call.client) own.insert(each.lease);
  }
  const Ids holders = keys.oldest();
  if (holders.empty()) return own;
  std::erase_if(own, [&](kv::LeaseId lease) { return !holders.contains(lease); });
  return own.empty() ? holders : own;
}

ClientLeases::Ids ClientLeases::of_caller(const Target& call, bool spares_holders,
                                          const kv::Store& store) const {
  Keys keys(store);
  Ids all;
  Ids own;
  for (const Use& each : uses_) {
    if (!store.lease(each.lease)) continue;
    keys.add(each.lease, each.claim);
    all.insert(each.lease);
    if (call.lease != 0 ? each.lease == call.lease : each.client == call.client)
      own.insert(each.lease);
  }
  const kv::LeaseId waiter = keys.waiter_at(call, own.empty() ? all : own);
  if (waiter != 0) return {waiter};
  // If the connection does not tell, a write is probably that of a lock's holder, and a read not.
  if (call.is_outside && call.lease == 0 && own.size() != 1) {
    const Ids oldest = keys.oldest();
    Ids likely = own.empty() && call.writes && !call.key.empty() ? all : own;
    std::erase_if(likely, [&](kv::LeaseId lease) {
      return (oldest.contains(lease) && keys.has_claimed_key(lease)) != call.writes;
    });
    if (!likely.empty()) own = likely;
  }
  // A client may take a lock with a lease that has no key yet, unless the fault holds that client's
  // own call back.
  const bool is_held_back = call.lease != 0 && call.method != "LeaseKeepAlive";
  std::erase_if(own, [&](kv::LeaseId lease) {
    return spares_holders && (keys.is_keyless(lease) ? !is_held_back : keys.has_claimed_key(lease));
  });
  return own;
}

}  // namespace vesper::sim
