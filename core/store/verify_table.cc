// Checks the invariants that hold between calls to a table, its tree and its readers. Only the
// simulator and tests check them. The checks never read the bytes of a value; finding damage there
// is the job of Table::scrub.
#include <algorithm>
#include <functional>

#include "core/base/hash.h"
#include "core/store/change_reader.h"
#include "core/store/table.h"
#include "core/store/table_image.h"

namespace vesper::kv {

namespace {

bool weigh_the_same(const Weight& one, const Weight& other) {
  return one.hash == other.hash && one.bytes == other.bytes && one.memory == other.memory &&
         one.tombstones == other.tombstones;
}

Weight weight_of_change(const Change& change) {
  if (change.deleted_at == 0) return change.record.weight();
  return Record::weight_of_tombstone(change.record.key(), change.deleted_at);
}

// Counts the key's puts and deletions after `revision`.
std::size_t versions_after(const Versions& key, Revision revision) {
  if (key.last().revision() <= revision) return 0;
  const std::span<const Record> older = key.older();
  const auto first = std::ranges::upper_bound(older, revision, {}, &Record::revision);
  const bool has_two_at_end = key.last().deleted_at != 0 && key.newest().revision() > revision;
  return static_cast<std::size_t>(older.end() - first) + (has_two_at_end ? 2 : 1);
}

// Whether the key holds memory that no read at this revision or a later one needs.
bool has_garbage(const Versions& key, Revision revision) {
  const std::span<const Record> older = key.older();
  if (older.empty()) return !key.is_live() && key.last().revision() < revision;
  return (older.size() > 1 ? older[1] : key.newest()).revision() <= revision;
}

}  // namespace

// --- The tree ---

void Versions::verify() const {
  VESPER_CHECK(last_.deleted_at == 0 ||
               (!newest().is_tombstone() && newest().revision() <= last_.deleted_at));
  if (!older_) return;
  VESPER_CHECK(older_->first < older_->records.size());
  VESPER_CHECK(older().front().key() == key());
  VESPER_CHECK(std::ranges::is_sorted(older(), {}, &Record::revision));
  VESPER_CHECK(older().back().revision() <= newest().revision());
}

void KeyTree::verify() const {
  VESPER_CHECK(root_->parent == nullptr);
  const Node* last_leaf = nullptr;
  verify_node(*root_, last_leaf);
  VESPER_CHECK(last_leaf->next == nullptr);
  VESPER_CHECK(finger_.leaf == nullptr || finger_ == descend(finger_.least));
  verify_past(*root_);
}

// Checks that a tree node's key counts for earlier revisions agree with its keys or children.
void KeyTree::verify_past(const Node& node) const {
  VESPER_CHECK((node.height == 0) == node.children.empty());
  VESPER_CHECK((node.history != nullptr) == (node.height > 0 && node.height <= kHistoryHeight));
  CountHistory::Deltas deltas;
  for (const Versions& key : node.keys) {
    key.list_deltas(std::max(oldest_, node.changed_at), kLatest, deltas);
    VESPER_CHECK(deltas.empty());
    VESPER_CHECK(node.empty_before <= oldest_ || key.at(node.empty_before - 1) == nullptr);
  }
  for (const Child& child : node.children) {
    VESPER_CHECK(child.node->height == node.height - 1);
    VESPER_CHECK(child.node->changed_at <= node.changed_at);
    VESPER_CHECK(child.node->empty_before >= node.empty_before);
    VESPER_CHECK(!node.history || child.node->history_from <= node.history_from);
    verify_past(*child.node);
  }
  if (!node.history) return;
  node.history->verify();
  node.history->list_after(history_start(node), deltas);
  CountHistory::normalize(deltas);
  VESPER_CHECK(deltas == deltas_below(node));
}

void KeyTree::verify_node(const Node& node, const Node*& last_leaf) {
  VESPER_CHECK(node.keys.size() < kFanOut && node.children.size() < kFanOut);
  VESPER_CHECK(node.keys.empty() != node.children.empty() || node.parent == nullptr);
  std::int64_t live_keys = 0;
  for (const Child& child : node.children) {
    const Node* const before = last_leaf;
    VESPER_CHECK(child.node->parent == &node);
    verify_node(*child.node, last_leaf);
    live_keys += child.node->live;
    if (&child == &node.children.front()) continue;
    VESPER_CHECK(before->keys.back().key() < child.least);
    VESPER_CHECK(child.least <= before->next->keys.front().key());
  }
  for (std::size_t slot = 0; slot < node.keys.size(); ++slot) {
    node.keys[slot].verify();
    VESPER_CHECK(slot == 0 || node.keys[slot - 1].key() < node.keys[slot].key());
    if (node.keys[slot].is_live()) ++live_keys;
  }
  VESPER_CHECK(live_keys == node.live);
  if (!node.children.empty()) return;
  // A tag is one byte of a key's hash. Checking the last tag is enough, because inserting or
  // erasing a key shifts all later tags.
  VESPER_CHECK(node.keys.empty() ||
               node.tags[node.keys.size() - 1] ==
                   static_cast<std::uint8_t>(hash64(as_bytes(node.keys.back().key()))));
  VESPER_CHECK(node.previous == last_leaf && (last_leaf == nullptr || last_leaf->next == &node));
  last_leaf = &node;
}

// --- The table ---

void Table::verify() const {
  VESPER_CHECK(newest_ == revision_ || newest_ == revision_ + 1);
  VESPER_CHECK(freed_ <= oldest_ && oldest_ <= compacted_ && compacted_ <= listed());
  VESPER_CHECK(!capture_ || capture_->change >= first_change_);
  tree_.verify();
  verify_changes();
  verify_weights();
  verify_dooms();
  if (sweep_) verify_sweep();
  verify_replaced();
}

// A cached record is the tree's own, so the cache is right and takes no further memory.
void Table::verify_replaced() const {
  for (const auto& [at, record] : replaced_) {
    if (!record) continue;
    const Record* const held = get(record.key(), at - 1);
    VESPER_CHECK(held != nullptr && held->key().data() == record.key().data());
  }
}

// changes_ is sorted by revision, and has at least one change for each revision that a watcher may
// still ask for.
void Table::verify_changes() const {
  const Revision complete_after = std::max<Revision>(oldest_, 1);
  Revision previous = 0;
  for (const Change& change : changes_) {
    const Revision revision = change.revision();
    VESPER_CHECK(previous <= revision && revision <= std::max(previous, complete_after) + 1);
    previous = revision;
  }
  const Revision last = std::max(previous, complete_after);
  VESPER_CHECK(sweep_ ? listed() <= last && last <= sweep_->revision : last == newest_);
  VESPER_CHECK(changes_.empty() || changes_.front().revision() >= freed_);
  VESPER_CHECK(cleared_ <= changes_.size());
  VESPER_CHECK(cleared_ == 0 || changes_[cleared_ - 1].revision() <= oldest_);
}

// Recomputes the table's running totals (Weight): the hash, the size of a snapshot, and the memory
// that counts against the quota. Two sums must each equal added_, the total of all records ever
// added:
// - the live records plus doomed_ (replaced records and tombstones);
// - the records that a snapshot would contain plus dropped_ (compacted records).
void Table::verify_weights() const {
  Weight live;
  Weight state;
  std::size_t changes_in_tree = 0;
  for (KeyTree::Place place = tree_.find({}); place.get() != nullptr; place.advance()) {
    const Versions& key = *place.get();
    if (key.is_live()) live.add(key.newest().weight());
    const Record* const base = key.at(compacted_);
    if (base != nullptr && base->revision() < compacted_) state.add(base->weight());
    changes_in_tree += versions_after(key, compacted_);
    VESPER_CHECK(freed_ != compacted_ || !has_garbage(key, compacted_));
  }
  VESPER_CHECK(live.memory == live_memory_);

  std::size_t changes_in_list = 0;
  const auto add_change = [&](const Change& change) {
    if (change.revision() >= compacted_) state.add(weight_of_change(change));
    if (change.revision() > compacted_) ++changes_in_list;
  };
  std::ranges::for_each(changes_, add_change);
  if (sweep_) {
    std::ranges::for_each(sweep_->later_changes, add_change);
    for (const auto& [weight, at] : sweep_->later_dooms) live.add(weight);
  }
  VESPER_CHECK(changes_in_list == changes_in_tree);
  live.add(doomed_);
  state.add(dropped_);
  VESPER_CHECK(weigh_the_same(live, added_));
  VESPER_CHECK(weigh_the_same(state, added_));
}

void Table::verify_dooms() const {
  const Doom* previous = nullptr;
  const Weight* compacted = &dropped_;
  for (const Doom& doom : dooms_) {
    VESPER_CHECK(previous == nullptr ||
                 (previous->revision < doom.revision && previous->sum.memory < doom.sum.memory));
    if (doom.revision <= compacted_) compacted = &doom.sum;
    previous = &doom;
  }
  VESPER_CHECK(weigh_the_same(*compacted, dropped_));
  VESPER_CHECK(weigh_the_same(previous == nullptr ? dropped_ : previous->sum, doomed_));
  VESPER_CHECK(freed_memory_ <= dropped_.memory);
  VESPER_CHECK(freed_ != compacted_ || freed_memory_ == dropped_.memory);

  Peak before{.revision = compacted_, .memory = UINT64_MAX};
  for (const Peak& peak : peaks_) {
    VESPER_CHECK(peak.revision > before.revision && peak.memory < before.memory);
    before = peak;
  }
}

void Table::verify_sweep() const {
  const Sweep& sweep = *sweep_;
  Work work = Work::unlimited();
  VESPER_CHECK(sweep.keys_left > 0 &&
               sweep.keys_left == ranks_of({sweep.key, sweep.end}, kLatest, work).size());
  std::uint64_t memory = 0;
  for (const Change& change : sweep.later_changes) {
    VESPER_CHECK(change.revision() > sweep.revision && !is_swept(change.record.key()));
    memory += change.record.memory();
  }
  for (const auto& [weight, at] : sweep.later_dooms) memory += weight.memory;
  VESPER_CHECK(memory == sweep.later_memory);
}

// --- The table's readers ---

void ChangeReader::verify() const {
  std::uint64_t memory = 0;
  for (const Event& event : events_) {
    memory += event.memory();
    VESPER_CHECK(event.revision() < next_ || (event.revision() == next_ && passed_ > 0));
    VESPER_CHECK(!event.previous || (event.previous.key() == event.key() &&
                                     event.previous.revision() < event.revision()));
  }
  VESPER_CHECK(memory == memory_);
  VESPER_CHECK(std::ranges::is_sorted(events_, {}, &Event::revision));
}

void TableImage::verify() const {
  // The table still has each unread change that the image has not saved in own_changes_.
  const std::uint64_t in_table = next_ + own_changes_.size();
  VESPER_CHECK(in_table == end_ || (in_table < end_ && in_table >= table_.freed_changes()));
  VESPER_CHECK(next_ <= counted_ && counted_ <= end_);
  VESPER_CHECK(json_records_ <= records_);

  std::uint64_t kept = 0;
  for (const Record& record : kept_base_) kept += record.memory();
  for (const OwnChange& own : own_changes_) kept += own.kept_memory;
  VESPER_CHECK(kept == kept_memory_);
  VESPER_CHECK(kept_base_.empty() || !runs_.empty());
  VESPER_CHECK(std::is_heap(runs_.begin(), runs_.end(), std::greater()));
  for (const Run& run : runs_)
    VESPER_CHECK(!run.records.empty() && run.rank == rank_of(run.records.back()));
}

}  // namespace vesper::kv
