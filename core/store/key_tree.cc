#include "core/store/key_tree.h"

#include <algorithm>

#include "core/base/hash.h"

namespace vesper::kv {

namespace {

std::uint8_t tag_of(std::string_view key) {
  return static_cast<std::uint8_t>(hash64(as_bytes(key)));
}

std::int64_t live_count(const Versions& key) {
  return key.is_live() ? 1 : 0;
}

template <class Element>
std::vector<Element> take_upper_half(std::vector<Element>& all) {
  const auto middle = all.begin() + std::ssize(all) / 2;
  std::vector<Element> upper(std::make_move_iterator(middle), std::make_move_iterator(all.end()));
  all.erase(middle, all.end());
  all.shrink_to_fit();
  return upper;
}

}  // namespace

// --- The versions of one key ---

const Record* Versions::at(Revision revision) const {
  if (last_.deleted_at != 0 && last_.deleted_at <= revision) return nullptr;
  const Record* found = &newest();
  if (found->revision() > revision) {
    const auto all = older();
    const auto later = std::partition_point(
        all.begin(), all.end(), [&](const Record& each) { return each.revision() <= revision; });
    if (later == all.begin()) return nullptr;
    found = &*std::prev(later);
  }
  return found->is_tombstone() ? nullptr : found;
}

void Versions::add(Record record) {
  if (!older_) older_ = std::make_unique<Older>();
  if (last_.deleted_at != 0) older_->records.push_back(last_.record);
  older_->records.push_back(last_.as_record());
  last_ = {std::move(record)};
}

void Versions::drop_before(Revision revision) {
  if (last_.deleted_at != 0 && last_.deleted_at <= revision) last_ = {last_.as_record()};
  if (!older_ || newest().revision() <= revision) return older_.reset();
  auto& [records, first] = *older_;
  while (first + 1 < records.size() && records[first + 1].revision() <= revision) {
    records[first++] = Record();
  }
  // The oldest version need not say that the key did not exist.
  if (records[first].is_tombstone()) records[first++] = Record();
  if (first == records.size()) return older_.reset();
  if (first < records.size() / 2) return;
  records.erase(records.begin(), records.begin() + static_cast<std::ptrdiff_t>(first));
  records.shrink_to_fit();
  first = 0;
}

// --- Searching ---

KeyTree::Finger KeyTree::descend(std::string_view key) const {
  Finger found{.leaf = root_.get()};
  while (!found.leaf->children.empty()) {
    const std::vector<Child>& children = found.leaf->children;
    const auto after = std::partition_point(children.begin() + 1, children.end(),
                                            [&](const Child& child) { return child.least <= key; });
    if (after != children.end()) found.end = after->least;
    if (after != children.begin() + 1) found.least = std::prev(after)->least;
    found.leaf = std::prev(after)->node.get();
  }
  return found;
}

KeyTree::Place KeyTree::find(std::string_view key) const {
  if (!finger_.covers(key)) finger_ = descend(key);
  Node* const node = finger_.leaf;
  if (node->next == nullptr && !node->keys.empty() && node->keys.back().key() < key)
    return {node, node->keys.size()};
  const std::uint8_t tag = tag_of(key);
  for (std::size_t slot = 0; slot < node->keys.size(); ++slot) {
    if (node->tags[slot] != tag) continue;
    __builtin_prefetch(node->keys[slot].older_.get());
    if (node->keys[slot].key() == key) return {node, slot};
  }
  const auto at = std::partition_point(node->keys.begin(), node->keys.end(),
                                       [&](const Versions& each) { return each.key() < key; });
  return {node, static_cast<std::size_t>(at - node->keys.begin())};
}

KeyTree::Place KeyTree::end() const {
  Node* node = root_.get();
  while (!node->children.empty()) node = node->children.back().node.get();
  return {node, node->keys.size()};
}

std::vector<KeyTree::Child>::iterator KeyTree::in_parent(const Node& node) {
  return std::find_if(node.parent->children.begin(), node.parent->children.end(),
                      [&](const Child& child) { return child.node.get() == &node; });
}

// --- Growing ---

void KeyTree::add_version(Place place, Record record) {
  Versions& versions = place.settle();
  const std::int64_t before = live_count(versions);
  versions.add(std::move(record));
  count(place.leaf_, {versions.newest().revision(), live_count(versions) - before});
}

void KeyTree::mark_deleted(Place place, Revision revision) {
  place.settle().last_.deleted_at = revision;
  count(place.leaf_, {revision, -1});
}

void KeyTree::insert(Place place, Record record) {
  Node& leaf = *place.leaf_;
  count(&leaf, {record.revision(), record.is_tombstone() ? 0 : 1});
  std::shift_right(leaf.tags.begin() + place.slot_, leaf.tags.end(), 1);
  leaf.tags[place.slot_] = tag_of(record.key());
  leaf.keys.emplace(leaf.keys.begin() + static_cast<std::ptrdiff_t>(place.slot_),
                    std::move(record));
  if (leaf.keys.size() == kFanOut) add_after(leaf, split_leaf(leaf));
}

KeyTree::Child KeyTree::split_leaf(Node& leaf) {
  auto right = std::make_unique<Node>();
  right->keys = take_upper_half(leaf.keys);
  std::copy(leaf.tags.begin() + kFanOut / 2, leaf.tags.end(), right->tags.begin());
  right->previous = &leaf;
  right->next = std::exchange(leaf.next, right.get());
  if (right->next != nullptr) right->next->previous = right.get();
  // The shortest text that separates the two: keys can be long.
  const std::string_view last = leaf.keys.back().key();
  const std::string_view first = right->keys.front().key();
  const auto differs = std::mismatch(last.begin(), last.end(), first.begin()).second;
  return {std::string(first.begin(), differs + 1), std::move(right)};
}

KeyTree::Child KeyTree::split_inner(Node& node) {
  auto right = std::make_unique<Node>();
  right->children = take_upper_half(node.children);
  right->height = node.height;
  for (const Child& child : right->children) child.node->parent = right.get();
  return {std::move(right->children.front().least), std::move(right)};
}

// `right` was split from `node`.
void KeyTree::add_after(Node& node, Child right) {
  finger_ = {};
  split_counts(node, *right.node);
  const bool was_root = node.parent == nullptr;
  if (was_root) {
    auto root = std::make_unique<Node>();
    root->height = node.height + 1;
    node.parent = root.get();
    root->children.push_back({{}, std::move(root_)});
    root_ = std::move(root);
  }
  Node& parent = *node.parent;
  right.node->parent = &parent;
  parent.children.insert(in_parent(node) + 1, std::move(right));
  if (was_root) count_new_root();
  if (parent.children.size() == kFanOut) add_after(parent, split_inner(parent));
}

// --- Shrinking ---

void KeyTree::drop_versions(Place place, Revision revision) {
  place.settle().drop_before(revision);
  trim_histories(*place.leaf_);
}

void KeyTree::erase(Place place) {
  const std::int64_t live = live_count(place.settle());
  Node& leaf = *place.leaf_;
  count(&leaf, {oldest_, -live});
  trim_histories(leaf);
  std::shift_left(leaf.tags.begin() + place.slot_, leaf.tags.end(), 1);
  leaf.keys.erase(leaf.keys.begin() + static_cast<std::ptrdiff_t>(place.slot_));
  if (leaf.keys.size() < leaf.keys.capacity() / 4) leaf.keys.shrink_to_fit();
  if (!leaf.keys.empty()) return;
  if (leaf.previous != nullptr) leaf.previous->next = leaf.next;
  if (leaf.next != nullptr) leaf.next->previous = leaf.previous;
  remove_empty(leaf);
}

void KeyTree::remove_empty(Node& node) {
  finger_ = {};
  Node* const parent = node.parent;
  if (parent == nullptr) {
    node = Node();  // a leaf again
    return;
  }
  parent->children.erase(in_parent(node));
  if (parent->children.empty()) remove_empty(*parent);
}

}  // namespace vesper::kv
