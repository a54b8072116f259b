// The replicated store: the keys, the leases that own some of them, and the users. The same
// changes in the same order give the same contents and the same hash on every node. StateMachine
// owns it; execution.h turns operations into the steps that are offered here.
#pragma once

#include <set>

#include "core/base/limits.h"
#include "core/store/alarms.h"
#include "core/store/lease_checkpoint.h"
#include "core/store/table.h"
#include "core/store/users.h"

namespace vesper::kv {

struct Lease {
  LeaseId id = 0;
  std::int64_t seconds = 0;  // to live
  Revision serial = 0;       // tells leases apart that had the same id
  Duration deadline = {};    // on the lease clock; zero: a new leader gives it its full time
  // A put with a ttl has made the lease for its key. Such a lease takes no other key, and ends with
  // the next write or the deletion of its key.
  bool is_own = false;
};
// Requires: the record is from Store::list_leases.
Lease lease_in(const Record& record);
// The id of the own lease with this serial, whose key is put at this revision. If a lease has that
// id, the store tries the next lower ones.
LeaseId own_lease_id(Revision serial, Revision revision);

// The own leases that the current command has begun and ended, for the leader's timers.
struct OwnLeaseChanges {
  std::vector<LeaseId> begun;
  std::vector<LeaseId> ended;
};

// kUndecided: a sweep is in progress, and may make room.
enum class Quota : std::uint8_t { kWithin, kUndecided, kExceeded };

// What this node has carried out since it made or loaded the store. It is not replicated.
struct OperationCounts {
  std::uint64_t ranges = 0;
  std::uint64_t puts = 0;
  std::uint64_t deletes = 0;
  std::uint64_t transactions = 0;
};

class Store {
 public:
  const Table& keys() const { return keys_; }
  // The current record; nullptr: the key does not exist.
  const Record* get(std::string_view key) const { return keys_.get(key, keys_.revision()); }
  std::size_t size() const { return static_cast<std::size_t>(keys_.size()); }
  // What counts against the limit of the store's size. It is too high during a sweep.
  std::uint64_t memory() const {
    return keys_.live_memory() + lease_count() * (kRecordOverhead + sizeof(LeaseId));
  }
  // The same records as a snapshot has them.
  std::uint64_t live_bytes() const { return keys_.live_bytes() + leases_.live_bytes(); }
  // By how much a put would raise it.
  std::uint64_t growth(std::string_view key, std::size_t value_bytes) const;
  // Whether a write of at most `records` fits into `memory_max`; 0: no limit. `growth_of` looks up
  // its keys, so it is called only near the limit.
  Quota check_quota(std::uint64_t memory_max, std::size_t records, const auto& growth_of) const {
    const std::uint64_t most = limits::kOperationBytesMax + records * kRecordOverhead;
    if (memory_max == 0 || memory() + most <= memory_max) return Quota::kWithin;
    const std::uint64_t more = growth_of();
    if (more == 0 || memory() + more <= memory_max) return Quota::kWithin;
    return keys_.is_sweeping() ? Quota::kUndecided : Quota::kExceeded;
  }
  Quota check_quota(std::uint64_t memory_max, std::string_view key, std::size_t value_bytes) const {
    return check_quota(memory_max, 1, [&] { return growth(key, value_bytes); });
  }

  // --- Changes of keys. They get the next revision, and are invisible until commit() ---

  // Sets the revisions and the version itself (see Put::least_version), and with a `ttl` the lease.
  // Returns the record that it replaces, if any. Requires: fields.lease is no key's own lease.
  Record put(KeyValue fields, std::int64_t least_version = 0, std::int64_t ttl = 0);
  // Requires: the key at this place of keys().tree() is live. Places stay valid.
  void erase(KeyTree::Place place);
  // Requires: !has_own_lease(keys). Members sweep at different times, but must end leases in the
  // same order.
  void begin_sweep(KeyRange keys, std::int64_t count);
  void sweep(Work& work);
  void commit() { keys_.commit(); }
  void compact(Revision to) { keys_.compact(to); }
  void skip(Revision revisions) { keys_.skip(revisions); }
  void overwrite(const KeyValue& fields) { keys_.overwrite(fields); }

  // --- Leases ---

  const Table& leases() const { return leases_; }
  std::uint64_t lease_count() const { return static_cast<std::uint64_t>(leases_.size()); }
  std::optional<Lease> lease(LeaseId id) const;
  // Appends the leases after `passed`, and moves it on. True: there are more.
  bool list_leases(Record& passed, Work& work, std::vector<Record>& out) const;
  std::vector<Record> all_leases() const;  // at once, without a limit on the work
  // Appends the lease's keys after the last one in `out`. True: there are more.
  bool list_keys(LeaseId id, Work& work, std::vector<Record>& out) const;
  // Requires: there is no such lease.
  void grant(LeaseId id, std::int64_t seconds) { add_lease({id, seconds}); }
  // Whether a key of the range has its own lease.
  bool has_own_lease(KeyRange keys) const;
  // The caller empties the lists.
  OwnLeaseChanges& own_lease_changes() { return own_lease_changes_; }
  // Erases the lease's keys, and then the lease. False: call it again. Requires: it exists, and
  // there is no sweep.
  bool revoke(LeaseId id, Work& work);
  // Whether all keys of the lease are in this set. The time depends on the set, not on the lease.
  bool is_within(LeaseId id, const KeySet& keys) const;
  Duration lease_clock() const { return lease_clock_; }
  std::vector<std::byte> encode_lease_clock() const;  // as in a snapshot
  // Ignores the deadlines of leases that have ended.
  void apply(const LeaseCheckpoint& checkpoint);
  void forget_lease_checkpoints();

  const Users& users() const { return users_; }
  Users& users() { return users_; }
  const Alarms& alarms() const { return alarms_; }
  Alarms& alarms() { return alarms_; }
  const OperationCounts& counts() const { return counts_; }
  OperationCounts& counts() { return counts_; }

  // --- As in Table. A snapshot has the keys, the leases, their clock, the alarms and the users ---

  bool free(Revision kept, Work& work) {
    return leases_.free(INT64_MAX, work) || keys_.free(kept, work);
  }
  bool discard(Work& work);
  bool scrub(std::uint64_t keys) { return keys_.scrub(keys) && leases_.scrub(keys); }
  std::uint64_t state_hash() const {
    return keys_.state_hash() + 3 * leases_.state_hash() + users_.state_hash() +
           alarms_.state_hash() + 5 * static_cast<std::uint64_t>(lease_clock_.nanoseconds());
  }
  std::uint64_t capture_bytes() const;
  void begin_capture();
  bool capture_next(std::size_t bytes, std::vector<std::byte>& out);
  void end_capture();
  Status load(ByteView& bytes);
  bool is_loaded() const { return leases_.is_loaded(); }
  void limit_load(std::uint64_t memory_max) { keys_.limit_load(memory_max); }
  Store take_records();

  // Requires: as Table::verify.
  void verify() const;

 private:
  using Attached = std::set<std::pair<LeaseId, std::string_view>>;
  void detach(const Record& record);
  // The lease's first key from this place on; attached_.end(): there is none.
  Attached::const_iterator key_of(LeaseId id, Attached::const_iterator from) const;
  void attach(KeyTree::Place place, const Record& record);
  void add_lease(const Lease& lease);
  void end_lease(LeaseId id);
  LeaseId begin_own_lease(std::int64_t seconds);
  void end_own_lease(const Record& record);
  void commit_leases();

  Table keys_;
  // A lease is a record too: the key is its id, and the version is its time to live. After a
  // checkpoint, its serial is in `created`, and the value is its deadline as u64, or empty. The
  // value of an own lease ends with one more byte.
  Table leases_;
  Duration lease_clock_;
  // The keys that have a lease. They are views into the newest records.
  Attached attached_;
  std::set<std::string_view> owners_;  // the keys in attached_ whose lease is their own
  OwnLeaseChanges own_lease_changes_;
  Users users_;
  Alarms alarms_;
  std::vector<std::byte> captured_rest_;  // what follows the leases
  OperationCounts counts_;
};

}  // namespace vesper::kv
