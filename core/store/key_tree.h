// The keys in order, each with its versions: a B+ tree. Every node knows how many keys below it are
// live (not deleted), so a range is counted without walking it. Table owns it.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/store/record.h"

namespace vesper::kv {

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
  void drop_versions(Place place, Revision revision) { place.settle().drop_before(revision); }
  void erase(Place place);

  std::int64_t live() const { return root_->live; }
  std::int64_t live_before(std::string_view key) const;
  // The first live key at or after this place, or end(). Takes logarithmic time.
  Place next_live(Place place) const;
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
  // A leaf has keys, any other node has children. Only the root can be empty.
  struct Node {
    std::vector<Versions> keys;
    std::vector<Child> children;
    // A byte of each key's hash. With it, finding a key reads one record instead of five.
    std::array<std::uint8_t, kFanOut> tags{};
    std::int64_t live = 0;
    Node* parent = nullptr;
    Node* previous = nullptr;  // leaves
    Node* next = nullptr;
  };
  static Node* child_for(const Node& node, std::string_view key);
  static void count(Node* leaf, std::int64_t change);
  static std::vector<Child>::iterator in_parent(const Node& node);
  static Child split_leaf(Node& leaf);
  static Child split_inner(Node& node);
  void add_after(Node& node, Child right);
  void remove_empty(Node& node);
  // `last_leaf` is the leaf before `node`, and becomes the last leaf below `node`.
  static void verify_node(const Node& node, const Node*& last_leaf);

  std::unique_ptr<Node> root_ = std::make_unique<Node>();
};

}  // namespace vesper::kv
