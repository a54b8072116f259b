// What an undo does with each key. It takes back changes up to the revision `until`, and leaves a
// key alone if that has changed later. An existing key shows this by its revision, and a missing
// one only by a deletion in the history. Nothing here writes.
#pragma once

#include <map>
#include <span>

#include "apps/vesperctl/undo/past.h"

namespace vesper::ctl::undoing {

// Saved plans have these numbers.
enum class Fate : std::uint8_t {
  kPending,
  kRestored,
  kChanged,
  kLeaseEnded,
  kTooLarge,
  kMayBeLock,
  kLeaseDenied,  // its lease also has keys that the user may not write
  kAsText,       // it is restored, but the cluster could not store its JSON type
};

// No record: the key does not exist.
struct Repair {
  std::string_view key;  // the plan owns it
  kv::Record wanted;
  kv::LeaseId lease = 0;  // that it gets
  kv::Record found;       // in the cluster
  Fate fate = Fate::kPending;
  bool has_existed = false;     // at any time in this run
  kv::Revision deleted_at = 0;  // first after `until`
  kv::Revision created_at = 0;  // by this run

  bool is_pending() const { return fate == Fate::kPending; }
};
// In the order of their keys.
using Repairs = std::span<Repair* const>;

// What an interrupted run has left (plan_file.h).
struct SavedPlan {
  struct Key {
    kv::Record wanted;  // or a tombstone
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

  // Call one of them, once. The first takes back only the revision `until`.
  Status take_back(Past& source);
  Status return_to(Past& source, kv::Revision to);
  // In their place, if the source is compacted.
  Status resume(const SavedPlan& saved);

  kv::Revision until() const { return until_; }
  // All deletions up to it are known.
  kv::Revision checked() const { return has_warned_ ? until_ : checked_; }
  bool may_lose_json_types() const;
  // False: a key may return although another client has deleted it since.
  bool knows_all_deletions() const { return !has_warned_; }

  // Of the keys that differ from what is wanted, or did when the plan was made.
  Repairs repairs() const { return order_; }
  // Decides again about pending keys, after their write has failed.
  Status review(Repairs some);
  // Learns of the deletions up to now. Warns if some may have been compacted.
  Status check_deletions();

 private:
  bool is_as_wanted(const Repair& repair) const;
  Repair& add(std::string_view key, const kv::Record& wanted);
  void list();
  Status read_current(Repairs some);
  Status judge(Repairs some);
  Status read_deletions(Past& past);

  LiveCluster& cluster_;
  const Selection keys_;
  const bool drops_ended_leases_;
  const bool includes_locks_;
  const kv::Revision until_;
  kv::Revision checked_;  // the deletions up to it are known
  bool has_warned_ = false;
  std::map<std::string, Repair, std::less<>> by_key_;
  std::vector<Repair*> order_;
};

}  // namespace vesper::ctl::undoing
