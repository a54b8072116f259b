// The keys in order, each with its versions: a B+ tree. Every node knows how many keys below it are
// live (not deleted), so a range is counted without walking it. That also works at earlier
// revisions, because the lower inner nodes keep a history of their counts. Table owns the tree.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/store/count_history.h"
#include "core/store/record.h"
#include "core/store/work.h"

namespace vesper::kv {

// A read at this revision sees every change, even one that is not committed.
inline constexpr Revision kLatest = INT64_MAX;

// The records of one key. Most keys have one, which needs no further allocation.
class Versions {
 public:
  explicit Versions(Record first) : last_{std::move(first)} {}

  std::string_view key() const { return newest().key(); }
  const Change& last() const { return last_; }
  bool is_live() const { return !last_.is_deletion(); }
  // The newest record, even if it was deleted.
  const Record& newest() const { return last_.record; }
  // The others, oldest first.
  std::span<const Record> older() const {
    return older_ ? std::span(older_->records).subspan(older_->first) : std::span<Record>();
  }
  // Nullptr: the key did not exist at this revision.
  const Record* at(Revision revision) const;

  void verify() const;

 private:
  friend class KeyTree;
  void add(Record record);
  void drop_before(Revision revision);
  void list_deltas(Revision after, Revision last, CountHistory::Deltas& out) const;

  struct Older {
    std::vector<Record> records;
    std::size_t first = 0;  // those before it are dropped
  };
  Change last_;
  std::unique_ptr<Older> older_;
};

class KeyTree {
  struct Node;

 public:
  // Where a key is, or would be inserted. Inserting or erasing a key invalidates all places.
  class Place {
   public:
    // The first key at or after this place; nullptr: there is none.
    const Versions* get() const {
      if (slot_ < leaf_->keys.size()) return &leaf_->keys[slot_];
      return leaf_->next == nullptr ? nullptr : &leaf_->next->keys.front();
    }
    // Nullptr: this key is not here.
    const Versions* get(std::string_view key) const {
      return slot_ < leaf_->keys.size() && get()->key() == key ? get() : nullptr;
    }
    // Requires: get().
    void advance() {
      settle();
      if (++slot_ + kAhead < leaf_->keys.size()) leaf_->keys[slot_ + kAhead].newest().prefetch();
    }

   private:
    friend class KeyTree;
    static constexpr std::size_t kAhead = 3;
    Place(Node* leaf, std::size_t slot) : leaf_(leaf), slot_(slot) {}
    Versions& settle() {
      if (slot_ == leaf_->keys.size()) *this = {leaf_->next, 0};
      return leaf_->keys[slot_];
    }
    Node* leaf_;
    std::size_t slot_;
  };

  Place find(std::string_view key) const;
  // Requires: `place` is find(record.key()), and the key is not there.
  void insert(Place place, Record record);
  // These five require place.get().
  void add_version(Place place, Record record);
  void replace(Place place, Record record) {
    place.settle() = Versions(std::move(record));
  }                                                   // live
  void mark_deleted(Place place, Revision revision);  // of a live key
  // Drops the versions that were replaced at or before this revision.
  void drop_versions(Place place, Revision revision);
  void erase(Place place);
  // No read will ask for an earlier revision. Call it before dropping what such reads need.
  void forget_before(Revision revision) { oldest_ = std::max(oldest_, revision); }

  std::int64_t live() const { return root_->live; }
  // These four are about the keys that are live at a revision. They spend work only where keys were
  // created or deleted since then, and finish even if the work is used up.
  std::int64_t live(Revision at, Work& work) const { return live_below(*root_, at, work); }
  std::int64_t live_before(std::string_view key, Revision at, Work& work) const;
  // The key with `rank` keys before it. Requires: there is one.
  Place nth_live(std::int64_t rank, Revision at, Work& work) const;
  // The first key at or after this place, or end().
  Place next_live(Place place, Revision at, Work& work) const;
  Place end() const;

  void verify() const;

 private:
  struct Child {
    std::string least;  // no key below it is less; not used for the first child
    std::unique_ptr<Node> node;
  };
  // A node with this many keys or children is split. Nodes are not merged: they give back unused
  // memory, and are removed when they are empty.
  static constexpr std::size_t kFanOut = 32;
  // Inner nodes up to this height have a history, which covers some thousand keys. Splitting the
  // history of a higher node would take too long for one turn.
  static constexpr int kHistoryHeight = 2;
  // A leaf has keys, any other node has children. Only the root can be empty.
  struct Node {
    std::vector<Versions> keys;
    std::vector<Child> children;
    // A byte of each key's hash. With it, finding a key reads one record instead of five.
    std::array<std::uint8_t, kFanOut> tags{};
    int height = 0;  // 0: a leaf
    std::int64_t live = 0;
    Revision changed_at = 0;          // after this, no key below the node was created or deleted
    Revision empty_before = kLatest;  // before this, no key below the node was live
    std::unique_ptr<CountHistory> history;  // of `live`
    Revision history_from = 0;              // see restart_history()
    Node* parent = nullptr;
    Node* previous = nullptr;  // leaves
    Node* next = nullptr;

    std::size_t slots() const { return keys.size() + children.size(); }
  };
  // A leaf, and the range of keys whose search leads there. The views are of `Child::least`.
  struct Finger {
    Node* leaf = nullptr;
    std::string_view least;
    std::string_view end;  // empty: there is no later leaf

    bool covers(std::string_view key) const {
      return leaf != nullptr && least <= key && (end.empty() || key < end);
    }
    bool operator==(const Finger&) const = default;
  };
  Finger descend(std::string_view key) const;
  static std::vector<Child>::iterator in_parent(const Node& node);
  static Child split_leaf(Node& leaf);
  static Child split_inner(Node& node);
  void add_after(Node& node, Child right);
  void remove_empty(Node& node);

  // In key_counts.cc.
  static std::optional<std::int64_t> known_live(const Node& node, Revision at, Work& work);
  static std::int64_t live_in_first(const Node& node, std::size_t slots, Revision at, Work& work);
  static std::int64_t live_in_slot(const Node& node, std::size_t slot, Revision at, Work& work);
  static std::int64_t live_below(const Node& node, Revision at, Work& work);
  static std::size_t slot_of(const Node& node);
  static std::optional<Place> first_live(Node& node, std::size_t slot, Revision at, Work& work);
  void count(Node* leaf, CountHistory::Delta delta) const;
  void trim_histories(const Node& leaf) const;
  CountHistory::Deltas deltas_below(const Node& node) const;
  static void recount(Node& node);
  void split_counts(Node& left, Node& right) const;
  static std::size_t history_length(const Node& node);
  static bool is_costly_to_compute(const Node& node);
  void count_new_root();
  static void restart_history(Node& node);
  Revision history_start(const Node& node) const { return std::max(oldest_, node.history_from); }

  void verify_past(const Node& node) const;
  // `last_leaf` is the leaf before `node`, and becomes the last leaf below `node`.
  static void verify_node(const Node& node, const Node*& last_leaf);

  std::unique_ptr<Node> root_ = std::make_unique<Node>();
  // The result of the last descent, unless a node was added or removed since. Consecutive searches
  // are often for the same key, or for neighbours, as in a snapshot or a sorted transaction.
  mutable Finger finger_;
  Revision oldest_ = 0;  // the counts are right from this revision on
};

}  // namespace vesper::kv
