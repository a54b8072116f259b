// Keys with their history. The state of a table is: the keys at the compacted revision, and all
// changes from that revision on. Its hash and its capture cover exactly this state, however much
// older data still waits to be freed.
//
// Records are added at the next revision, and commit() makes them visible together. So a large
// change can take many turns. A reader needs only its revision and the last key that it passed.
//
// A large delete is committed at once, and its keys are **swept** in later turns. Meanwhile they
// count as deleted, and other keys can change. Only the list of changes, the hash and the memory
// are not up to date until the sweep ends.
#pragma once

#include <deque>
#include <optional>

#include "core/store/key_tree.h"
#include "core/store/operation.h"
#include "core/store/work.h"

namespace vesper::kv {

class Table {
 public:
  Revision revision() const { return revision_; }
  // The oldest revision that can be read; 0: never compacted.
  Revision compacted() const { return compacted_; }
  const KeyTree& tree() const { return tree_; }
  // Nullptr: the key did not exist at this revision.
  const Record* get(std::string_view key, Revision at) const;
  const Record* get(const Versions& key, Revision at) const {
    return sees_sweep(at) && is_swept(key.key()) ? nullptr : key.at(at);
  }
  // The record of the change's key at the revision before the change; none if the key did not
  // exist. Requires: the change is later than oldest().
  Record before(const Change& change) const;
  std::int64_t size() const { return tree_.live() - (sweep_ ? sweep_->keys_left : 0); }
  // At newest(), in logarithmic time. Requires: the range has an end.
  std::int64_t count(KeyRange keys) const;
  // These three are about the keys at a revision that can be read, and do not walk the range.
  std::int64_t count(KeyRange keys, Revision at, Work& work) const;
  // The key with `rank` keys of the range before it. Requires: there is one.
  const Versions& nth_key(KeyRange keys, std::int64_t rank, Revision at, Work& work) const;
  KeyTree::Place skip_deleted(KeyTree::Place place, Revision at, Work& work) const;
  // The place after this record's key, or without a record the place of `start`.
  KeyTree::Place resume(const Record& passed, std::string_view start = {}) const;
  // Oldest first. From oldest() on, all revisions can be read: that is compacted(), or less while
  // freeing lags. All their changes up to listed() are here, and perhaps some later ones.
  const std::deque<Change>& changes() const { return changes_; }
  // How many have left the front of that list.
  std::uint64_t freed_changes() const { return first_change_; }
  Revision oldest() const { return oldest_; }
  Revision listed() const { return sweep_ ? sweep_->revision - 1 : revision_; }
  // The place of the first change at or after this revision. Fastest for recent ones.
  std::size_t first_change(Revision from) const;

  // --- Changes ---

  // Requires: `place` is that of the record's key, and the record has the next revision.
  void add(KeyTree::Place place, Record record);
  // Requires: the key at this place is live. Places stay valid.
  void erase(KeyTree::Place place);
  // The next revision if it has a record; otherwise revision().
  Revision newest() const { return newest_; }
  void commit() { revision_ = newest_; }
  // Takes logarithmic time and frees nothing. Requires: compacted() <= to <= listed().
  void compact(Revision to);
  // Raises the revision, and compacts everything before it.
  void skip(Revision revisions);
  // Gives a key this value as if it had always had it (plain_pairs.h). Requires: nothing else has
  // changed or captured the table.
  void overwrite(KeyValue fields);

  // --- Sweeps ---

  // Deletes the range's `count` keys, as the last change of a revision. Requires: !is_sweeping().
  void begin_sweep(KeyRange keys, std::int64_t count);
  bool is_sweeping() const { return sweep_.has_value(); }
  // Whether a sweep's range has this key, or one of these. Such a key must not be changed.
  bool is_swept(std::string_view key) const {
    return sweep_ && key >= sweep_->key && KeyRange{sweep_->key, sweep_->end}.reaches(key);
  }
  bool is_swept(KeyRange keys) const {
    return is_swept(keys.key) || (sweep_ && sweep_->key > keys.key && keys.reaches(sweep_->key));
  }
  // Both require: is_sweeping().
  std::string_view sweep_end() const { return sweep_->end; }
  std::uint64_t unlisted_memory() const { return sweep_->later_memory; }
  // Sweeps the next keys, if there are any.
  template <class OnErase>
  void sweep(Work& work, OnErase before_erase) {
    if (!sweep_) return;
    auto place = resume(sweep_->passed, sweep_->key);
    for (; work.is_left() && sweep_->keys_left > 0; place.advance()) {
      const Record& record = place.get()->newest();
      work.spend();
      work.spend_bytes(record.key().size());
      if (!work.is_left()) sweep_->passed = record;
      if (!place.get()->is_live()) continue;
      before_erase(record);
      erase(place, sweep_->revision);
      --sweep_->keys_left;
    }
    if (sweep_->keys_left == 0) end_sweep();
  }

  // --- Memory ---

  // Record::memory of the current keys, and of the records that a compaction can remove.
  std::uint64_t live_memory() const { return live_memory_; }
  std::uint64_t history_memory() const { return doomed_.memory - dropped_.memory; }
  // The same records as a snapshot has them.
  std::uint64_t live_bytes() const { return added_.bytes - doomed_.bytes; }
  std::uint64_t history_bytes() const { return doomed_.bytes - dropped_.bytes; }
  // A part of the history that is mostly not allocated: see Change.
  std::uint64_t tombstone_memory() const { return doomed_.tombstones - dropped_.tombstones; }
  // Those of this revision. Freeing up to exactly there allocates them, in place of the records.
  std::uint64_t tombstone_memory(Revision at) const;
  // The part of the history that lies in room which deleted keys have left and no keys have taken
  // since: how far the keys are below their peak after the last compaction, and the tombstones.
  std::uint64_t deleted_memory() const;
  // Of the compacted records that are not freed yet, and of all that were freed.
  std::uint64_t compacted_memory() const { return dropped_.memory - freed_memory_; }
  std::uint64_t freed_memory() const { return freed_memory_; }
  // The first revision whose compaction leaves at most so much history; at most revision().
  Revision compaction_for(std::uint64_t memory) const;
  // Frees what is compacted, except what reads at `kept` or later need. True: there is more.
  bool free(Revision kept, Work& work);
  // Frees everything; nothing else may be called afterwards. True: there is more.
  bool discard(Work& work);
  // Checks the next records in memory against their hashes, round after round. False: one differs.
  bool scrub(std::uint64_t keys);

  // --- Snapshots: u64 revision, u64 compacted revision, u64 bytes of the records; the records from
  // before the compacted revision by key; the others in the order in which they were added ---

  static constexpr std::size_t kHeadBytes = 24;
  static std::vector<std::byte> head_of(Revision revision, Revision compacted, std::uint64_t bytes);
  std::uint64_t state_hash() const;
  std::uint64_t capture_bytes() const { return kHeadBytes + added_.bytes - dropped_.bytes; }
  // Captures the present state, while changes go on. Requires: all are committed and listed.
  void begin_capture();
  // Appends until `out` has `bytes` bytes, or has had as much work. True: there is more.
  bool capture_next(std::size_t bytes, std::vector<std::byte>& out);
  void end_capture() { capture_.reset(); }
  // Loads what is complete at the start of `bytes`, and removes it from them. Requires: nothing
  // else has changed the table. Errors: kInvalid.
  template <class OnAdd>
  Status load(ByteView& bytes, OnAdd before_add) {
    while (true) {
      Result<Record> next = next_to_load(bytes);
      if (!next.ok()) return next.error();
      if (!next.value()) return {};
      if (!admit(next.value())) continue;
      const KeyTree::Place place = tree_.find(next.value().key());
      before_add(place, next.value());
      VESPER_TRY(load_record(place, std::move(next.value())));
    }
  }
  bool is_loaded() const { return to_load_ == 0U; }
  // Beyond this memory, `load` only counts and hashes the records. Such a table verifies a
  // snapshot, and is of no other use.
  void limit_load(std::uint64_t memory) { load_memory_max_ = memory; }
  struct Loaded {
    std::uint64_t memory = 0;  // without the tombstones that are not allocated
    std::int64_t keys = 0;
    bool is_whole = true;
  };
  const Loaded& loaded() const { return loaded_; }
  // Moves all records into the result. This table keeps only its revisions and its hash.
  Table take_records();

  bool is_capturing() const { return capture_.has_value(); }
  // Requires: the table is whole: not being loaded, discarded or left by take_records.
  void verify() const;

 private:
  // A compaction at this revision leaves so much dropped, since the table was made.
  struct Doom {
    Revision revision = 0;
    Weight sum;
  };
  // The live memory before a delete.
  struct Peak {
    Revision revision = 0;
    std::uint64_t memory = 0;
  };
  struct Capture {
    Revision revision = 0;
    Revision compacted = 0;
    std::uint64_t bytes = 0;
    bool has_head = false;
    bool has_keys = false;
    Record passed;
    std::uint64_t change = 0;  // the next one, counted like first_change_
  };
  struct Sweep {
    std::string key;
    std::string end;
    Revision revision = 0;
    std::int64_t keys_left = 0;
    Record passed;
    // Their lists are in the order of revisions, so they join them after the sweep's own.
    std::vector<Change> later_changes;
    std::vector<std::pair<Weight, Revision>> later_dooms;
    std::uint64_t later_memory = 0;  // of both
  };
  // A result of before().
  struct Replaced {
    Revision at = 0;
    Record record;
  };
  struct Scrub {
    Record passed;
    // The older versions have a round of their own, so that they do not delay the current ones.
    Record older_passed;
    std::size_t older = 0;
  };

  // How many live keys the tree has before the start of a range, and before its end.
  struct Ranks {
    std::int64_t from = 0;
    std::int64_t to = 0;
    std::int64_t size() const { return to - from; }
  };

  bool sees_sweep(Revision at) const { return sweep_ && at >= sweep_->revision; }
  Ranks ranks_of(KeyRange keys, Revision at, Work& work) const;
  Ranks unswept_among(Ranks all, Revision at, Work& work) const;
  void erase(KeyTree::Place place, Revision at);
  void list(Change change);
  void end_sweep();
  void insert(KeyTree::Place place, Record record);
  void retire(const Record& record, Revision at);
  void doom(const Weight& weight, Revision at);
  Record tombstone_for(const Change& deletion) const;
  void drop_replaced(const Change& change, Revision floor, Work& work);
  Result<Record> next_to_load(ByteView& bytes);
  bool admit(const Record& record);
  Status load_record(KeyTree::Place place, Record record);
  bool scrub_older(Work work);
  void verify_changes() const;
  void verify_weights() const;
  void verify_dooms() const;
  void verify_sweep() const;
  void verify_replaced() const;

  KeyTree tree_;
  Revision revision_ = 1;
  Revision newest_ = 1;
  Revision compacted_ = 0;
  Revision oldest_ = 0;
  Revision freed_ = 0;              // nothing is left to free for a compaction at this revision
  std::deque<Change> changes_;      // oldest first
  std::uint64_t first_change_ = 0;  // how many were removed from the front
  std::size_t cleared_ = 0;         // for so many at the front, what they replaced is freed
  std::deque<Doom> dooms_;          // by revision
  std::deque<Peak> peaks_;          // not compacted; each is later and lower than the one before
  Weight added_;
  Weight doomed_;                   // the part of added_ that was replaced, or is a tombstone
  Weight dropped_;                  // the part of doomed_ that is compacted
  std::uint64_t freed_memory_ = 0;  // a part of dropped_
  std::uint64_t live_memory_ = 0;
  std::optional<Sweep> sweep_;
  std::optional<Capture> capture_;
  std::optional<std::uint64_t> to_load_;  // bytes of records
  std::uint64_t load_memory_max_ = UINT64_MAX;
  Loaded loaded_;
  Scrub scrub_;
  // All watchers of a key ask for the same records, so recent results are cached, by revision.
  // A record leaves the cache when it leaves the tree, so the cache keeps no record alive.
  mutable std::vector<Replaced> replaced_;
};

}  // namespace vesper::kv
