// Decides what `vesperctl undo` does with each key, without writing anything. The revision `until`
// is the newest that the undo reverts. The undo skips any key that has changed after `until`. The
// plan detects such a change by the key's mod revision or, if the key is missing, by a tombstone in
// the history.
#pragma once

#include <deque>
#include <span>

#include "apps/vesperctl/undo/past.h"

namespace vesper::ctl::undoing {

// The outcome for one key. Plan files store these numbers, so the order must not change.
enum class Fate : std::uint8_t {
  kPending,
  kRestored,
  kChanged,
  kLeaseEnded,
  kTooLarge,
  kMayBeLock,
  kLeaseDenied,  // the key's lease also has other keys, which the user may not write
};

// The change that the undo makes to one key. An empty Record means that the key does not exist.
struct Repair {
  kv::Record named;  // any version of the key
  kv::Record wanted;
  kv::LeaseId lease = 0;  // the lease that the restored key gets
  kv::Record found;       // the key's current state in the cluster
  Fate fate = Fate::kPending;
  bool has_existed = false;     // this undo has seen the key in the cluster
  kv::Revision deleted_at = 0;  // the key's first deletion after `until`
  kv::Revision created_at = 0;  // the revision at which this undo created the key again

  std::string_view key() const { return named.key(); }
  bool is_pending() const { return fate == Fate::kPending; }
};
// A list of repairs, sorted by key.
using Repairs = std::span<Repair* const>;

// The plan that an interrupted undo has saved (plan_file.h).
struct SavedPlan {
  struct Key {
    kv::Record wanted;  // a tombstone if the key should not exist
    Fate fate = Fate::kPending;
    bool has_existed = false;
  };
  kv::Revision until = 0;
  kv::Revision checked = 0;
  std::vector<Key> keys;
};

class Plan {
 public:
  Plan(LiveCluster& cluster, const UndoOptions& options, kv::Revision until)
      : cluster_(cluster),
        keys_(options),
        drops_ended_leases_(options.drops_ended_leases),
        includes_locks_(options.includes_locks),
        until_(until),
        checked_(until) {}

  // Call one of these two functions, once. take_back() undoes only the revision `until`;
  // return_to() restores the keys as they were at the revision `to`.
  Status take_back(Past& source);
  Status return_to(Past& source, kv::Revision to);
  // Call this instead of take_back() or return_to() if the history that they need is compacted.
  Status resume(const SavedPlan& saved);

  kv::Revision until() const { return until_; }
  // The revision up to which all deletions are known.
  kv::Revision checked() const { return has_warned_ ? until_ : checked_; }
  // If false, the undo may restore a key that another client has deleted after `until`.
  bool knows_all_deletions() const { return !has_warned_; }

  // Returns a repair for each key that differed from its wanted state when the plan was made.
  Repairs repairs() const { return order_; }
  // Reads the keys again and updates their Fate. Call it after a write of these keys has failed.
  Status review(Repairs some);
  // Tells the plan that the undo itself has written this revision, which then needs no search.
  void skip_own_revision(kv::Revision revision) {
    if (revision == checked_ + 1) checked_ = revision;
  }
  // Searches the history for deletions after `until`. Prints a warning if compaction may have
  // hidden the deletion of a key that the undo restores.
  Status check_deletions();

 private:
  bool is_as_wanted(const Repair& repair) const;
  Repair& add(const kv::Record& named, const kv::Record& wanted);
  void drop_restored();
  Status read_current(Repairs some);
  Status judge(Repairs some);
  Status read_deletions(Past& past);

  LiveCluster& cluster_;
  const Selection keys_;
  const bool drops_ended_leases_;
  const bool includes_locks_;
  const kv::Revision until_;
  kv::Revision checked_;  // the history has been searched for deletions up to here
  bool has_warned_ = false;
  std::deque<Repair> repairs_;
  std::vector<Repair*> order_;  // points into repairs_
};

}  // namespace vesper::ctl::undoing
