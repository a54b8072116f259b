// Finds the items with the greatest total weight in a stream (the heavy hitters), in constant
// memory and constant time per update. It runs the Space-Saving algorithm within each set of a
// set-associative table. A new item replaces the lightest item of its set and inherits that item's
// weight, so an item with many small updates can still rise. Weights only decide which item is
// evicted. The caller keeps an item's statistics in a Row, which starts afresh for each new item
// and so never overcounts.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace vesper::net::top {

template <class Row>
class Heaviest {
 public:
  // Adds `weight` to the item `hash`, and returns its row. `make` creates the row of a new item.
  Row& add(std::uint64_t hash, std::uint64_t weight, const auto& make) {
    if (sets_.empty()) sets_.resize(kSets);
    Set& set = sets_[hash % kSets];
    auto way = static_cast<std::size_t>(std::ranges::find(set.hashes, hash) - set.hashes.begin());
    if (way == kWays || !set.rows[way]) {
      way = static_cast<std::size_t>(std::ranges::min_element(set.weights) - set.weights.begin());
      set.hashes[way] = hash;
      set.rows[way] = make();
    }
    set.weights[way] += weight;
    return *set.rows[way];
  }

  // Returns the rows of all items in the table, in no particular order.
  std::vector<Row> rows() const {
    std::vector<Row> all;
    for (const Set& set : sets_) {
      for (const std::optional<Row>& row : set.rows) {
        if (row) all.push_back(*row);
      }
    }
    return all;
  }

 private:
  static constexpr std::size_t kSets = 64;
  static constexpr std::size_t kWays = 8;
  struct Set {
    std::array<std::uint64_t, kWays> hashes{};
    std::array<std::uint64_t, kWays> weights{};
    std::array<std::optional<Row>, kWays> rows;
  };

  std::vector<Set> sets_;
};

}  // namespace vesper::net::top
