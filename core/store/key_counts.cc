// Maintains and queries the counts of a KeyTree: how many keys below a tree node are live at a
// revision. In this file, a node's "history" is its CountHistory, which records how its count has
// changed.
#include <algorithm>

#include "core/store/key_tree.h"

namespace vesper::kv {

// Limits on the work of updating a history after one change of the tree: the blocks that are
// rewritten, and the old versions of keys that are read. Each limit is a few milliseconds of work.
constexpr std::size_t kRewrittenBlocksMax = 2048;
constexpr std::size_t kRereadVersionsMax = 32'768;

// --- Counting ---

// The number of keys below `node` that are live at revision `at`. Nullopt: the node has no count
// for that revision, so the caller must add up the node's keys or children.
std::optional<std::int64_t> KeyTree::known_live(const Node& node, Revision at, Work& work) {
  if (at >= node.changed_at) return node.live;
  if (at < node.empty_before) return 0;
  if (!node.history || at < node.history_from) return std::nullopt;
  work.spend();
  return node.live - node.history->sum_after(at);
}

// Counts the live keys in the node's first `slots` keys or children. If the remaining slots are
// fewer, counts those instead, and subtracts the result from the node's total.
std::int64_t KeyTree::live_in_first(const Node& node, std::size_t slots, Revision at, Work& work) {
  const auto sum_of = [&](std::size_t from, std::size_t to) {
    std::int64_t sum = 0;
    for (std::size_t slot = from; slot < to; ++slot) sum += live_in_slot(node, slot, at, work);
    return sum;
  };
  const auto total = 2 * slots >= node.slots() ? known_live(node, at, work) : std::nullopt;
  return total ? *total - sum_of(slots, node.slots()) : sum_of(0, slots);
}

std::int64_t KeyTree::live_in_slot(const Node& node, std::size_t slot, Revision at, Work& work) {
  if (node.height > 0) return live_below(*node.children[slot].node, at, work);
  if (at >= node.changed_at) return node.keys[slot].is_live() ? 1 : 0;
  work.spend();
  return node.keys[slot].at(at) != nullptr ? 1 : 0;
}

std::int64_t KeyTree::live_below(const Node& node, Revision at, Work& work) {
  return live_in_first(node, node.slots(), at, work);
}

std::int64_t KeyTree::live_before(std::string_view key, Revision at, Work& work) const {
  VESPER_CHECK(at >= oldest_);
  const Place place = find(key);
  std::int64_t sum = live_in_first(*place.leaf_, place.slot_, at, work);
  for (const Node* node = place.leaf_; node->parent != nullptr; node = node->parent)
    sum += live_in_first(*node->parent, slot_of(*node), at, work);
  return sum;
}

// --- Searching by count ---

std::size_t KeyTree::slot_of(const Node& node) {
  return static_cast<std::size_t>(in_parent(node) - node.parent->children.begin());
}

KeyTree::Place KeyTree::nth_live(std::int64_t rank, Revision at, Work& work) const {
  Node* node = root_.get();
  for (std::size_t slot = 0;;) {
    VESPER_CHECK(slot < node->slots());
    if (const std::int64_t keys = live_in_slot(*node, slot, at, work); rank >= keys) {
      rank -= keys;
      ++slot;
    } else if (node->height > 0) {
      node = node->children[std::exchange(slot, 0)].node.get();
    } else {
      return {node, slot};
    }
  }
}

// Searches the node's keys or children from `slot` on.
std::optional<KeyTree::Place> KeyTree::first_live(Node& node, std::size_t slot, Revision at,
                                                  Work& work) {
  const bool has_changed = at < node.changed_at;
  for (; slot < node.keys.size(); ++slot) {
    const Versions& key = node.keys[slot];
    if (has_changed ? key.at(at) != nullptr : key.is_live()) return Place(&node, slot);
    if (has_changed) work.spend();
  }
  for (; slot < node.children.size(); ++slot) {
    Node& child = *node.children[slot].node;
    if (known_live(child, at, work) == 0) continue;
    if (const std::optional<Place> found = first_live(child, 0, at, work)) return found;
  }
  return std::nullopt;
}

KeyTree::Place KeyTree::next_live(Place place, Revision at, Work& work) const {
  VESPER_CHECK(at >= oldest_);
  if (const Versions* const key = place.get(); key != nullptr && key->at(at) != nullptr)
    return place;
  std::optional<Place> found = first_live(*place.leaf_, place.slot_, at, work);
  for (const Node* node = place.leaf_; !found && node->parent != nullptr; node = node->parent)
    found = first_live(*node->parent, slot_of(*node) + 1, at, work);
  return found ? *found : end();
}

// --- Keeping the counts ---

void KeyTree::count(Node* leaf, CountHistory::Delta delta) const {
  for (Node* node = leaf; node != nullptr && delta.keys != 0; node = node->parent) {
    node->live += delta.keys;
    node->changed_at = std::max(node->changed_at, delta.revision);
    node->empty_before = std::min(node->empty_before, delta.revision);
    if (!node->history || delta.revision <= history_start(*node)) continue;
    if (node->history->rewrites_for(delta) && node->history->blocks() > kRewrittenBlocksMax) {
      restart_history(*node);
    } else {
      node->history->add(delta);
    }
  }
}

// Drops a history that is too long to rewrite. The node then has no count for revisions before
// `history_from`, so queries add up its children instead. The histories of the node's ancestors are
// dropped too, because a parent's history is computed from its children's histories.
void KeyTree::restart_history(Node& node) {
  for (Node* each = &node; each != nullptr && each->history; each = each->parent) {
    each->history_from = std::max({each->history_from, each->changed_at, node.history_from});
    *each->history = {};
  }
}

void KeyTree::trim_histories(const Node& leaf) const {
  for (const Node* node = leaf.parent; node != nullptr && node->history; node = node->parent)
    node->history->forget_through(oldest_);
}

// Appends the key's creations and deletions that are later than `after`. Requires: the key was
// neither created nor deleted after `last`.
void Versions::list_deltas(Revision after, Revision last, CountHistory::Deltas& out) const {
  bool was_live = at(after) != nullptr;
  const auto offer = [&](Revision revision, bool exists) {
    if (revision > after && std::exchange(was_live, exists) != exists)
      out.push_back({revision, exists ? 1 : -1});
  };
  for (const Record& record : older()) {
    if (record.revision() > last) return;
    offer(record.revision(), !record.is_tombstone());
  }
  offer(newest().revision(), !newest().is_tombstone());
  if (last_.deleted_at != 0) offer(last_.deleted_at, false);
}

// Computes a node's history from its children.
CountHistory::Deltas KeyTree::deltas_below(const Node& node) const {
  const Revision start = history_start(node);
  CountHistory::Deltas deltas;
  for (const Child& each : node.children) {
    const Node& child = *each.node;
    if (child.changed_at <= start) continue;
    if (child.history) child.history->list_after(start, deltas);
    for (const Versions& key : child.keys) key.list_deltas(start, child.changed_at, deltas);
  }
  CountHistory::normalize(deltas);
  return deltas;
}

// Computes all counts of a node except its history, from its keys or children.
void KeyTree::recount(Node& node) {
  node.live = 0;
  Revision earliest = kLatest;
  Revision last = 0;
  for (const Versions& key : node.keys) {
    if (key.is_live()) ++node.live;
    const Record& first = key.older().empty() ? key.newest() : key.older().front();
    earliest = std::min(earliest, first.revision());
    last = std::max(last, key.last().revision());
  }
  for (const Child& child : node.children) {
    node.live += child.node->live;
    earliest = std::min(earliest, child.node->empty_before);
    last = std::max(last, child.node->changed_at);
  }
  // A leaf keeps its previous `empty_before` and `changed_at` if they are tighter bounds. They can
  // be tighter because `earliest` and `last` also cover puts that only update an existing key.
  node.empty_before = node.height > 0 ? earliest : std::max(node.empty_before, earliest);
  node.changed_at = node.height > 0 ? last : std::min(node.changed_at, last);
}

// Updates the counts after `right` was split from `left`. Only the half with the shorter history is
// recomputed. The other half gets the old history minus that result. Recomputing both would read
// all versions of a busy key at each split near that key.
void KeyTree::split_counts(Node& left, Node& right) const {
  right.changed_at = left.changed_at;
  right.empty_before = left.empty_before;
  recount(left);
  recount(right);
  if (!left.history) return;
  const bool is_left_shorter = history_length(left) <= history_length(right);
  Node& shorter = is_left_shorter ? left : right;
  Node& longer = is_left_shorter ? right : left;
  right.history = std::make_unique<CountHistory>();
  right.history_from = left.history_from;
  if (left.history->blocks() > kRewrittenBlocksMax || is_costly_to_compute(shorter)) {
    right.parent = left.parent;
    restart_history(left);
    return restart_history(right);
  }
  if (is_left_shorter) std::swap(left.history, right.history);
  CountHistory::Deltas deltas = deltas_below(shorter);
  shorter.history->merge(deltas);
  for (CountHistory::Delta& each : deltas) each.keys = -each.keys;
  longer.history->merge(std::move(deltas));
  longer.history->forget_through(oldest_);
}

// Estimates the work of computing the node's history. Comparable only between nodes of one height.
std::size_t KeyTree::history_length(const Node& node) {
  std::size_t length = 0;
  for (const Child& child : node.children) {
    if (child.node->history) length += child.node->history->blocks();
    for (const Versions& key : child.node->keys) length += key.older().size();
  }
  return length;
}

bool KeyTree::is_costly_to_compute(const Node& node) {
  return history_length(node) > (node.height == 1 ? kRereadVersionsMax : kRewrittenBlocksMax);
}

void KeyTree::count_new_root() {
  recount(*root_);
  if (root_->height > kHistoryHeight) return;
  root_->history = std::make_unique<CountHistory>();
  for (const Child& child : root_->children)
    root_->history_from = std::max(root_->history_from, child.node->history_from);
  if (is_costly_to_compute(*root_)) return restart_history(*root_);
  root_->history->merge(deltas_below(*root_));
}

}  // namespace vesper::kv
