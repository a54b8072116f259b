// A queue that serves its owners in turn, and the items of each owner in order. An owner with many
// items therefore delays another owner by only one item.
#pragma once

#include <deque>
#include <map>

namespace vesper::net::io {

template <class Owner, class Item>
class FairQueue {
 public:
  bool empty() const { return turns_.empty(); }

  void push(const Owner& owner, Item item) {
    if (!items_.contains(owner)) turns_.push_back(owner);
    items_.emplace(owner, item);
  }

  // Requires: the queue is not empty.
  Item pop() {
    const Owner owner = turns_.front();
    turns_.pop_front();
    const Item item = items_.extract(items_.lower_bound(owner)).mapped();
    if (items_.contains(owner)) turns_.push_back(owner);
    return item;
  }

 private:
  std::multimap<Owner, Item> items_;
  std::deque<Owner> turns_;
};

}  // namespace vesper::net::io
