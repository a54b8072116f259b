// A flat hash table. Its keys are 64-bit hashes ("names"). A lookup takes the same time at any
// size. The checkers store puts in it. It cannot be iterated, so its order does not matter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/check.h"

namespace vesper::sim {

template <class Value>
class NameTable {
 public:
  NameTable() : places_(kFirstPlaces) {}

  std::size_t size() const { return count_; }
  // Finds or creates the value of `name`. The reference is valid until the next call.
  // Requires: name != 0.
  Value& add(std::uint64_t name) {
    if (2 * (count_ + 1) > places_.size()) grow();
    Place& place = places_[place_of(name)];
    if (place.name == 0) {
      place.name = name;
      ++count_;
    }
    return place.value;
  }
  // nullptr if it is missing.
  Value* find(std::uint64_t name) {
    Place& place = places_[place_of(name)];
    return place.name == 0 ? nullptr : &place.value;
  }
  // Moves displaced entries back, so that a search can still end at the first empty place.
  void erase(std::uint64_t name) {
    std::size_t hole = place_of(name);
    if (places_[hole].name == 0) return;
    --count_;
    for (std::size_t at = after(hole); places_[at].name != 0; at = after(at)) {
      const std::size_t home = home_of(places_[at].name);
      const std::size_t mask = places_.size() - 1;
      if (((at - home) & mask) < ((at - hole) & mask)) continue;  // its home is after the hole
      places_[hole] = std::move(places_[at]);
      hole = at;
    }
    places_[hole] = {};
  }

 private:
  struct Place {
    std::uint64_t name = 0;  // 0: an empty place
    Value value{};
  };
  static constexpr std::size_t kFirstPlaces = 1024;  // all sizes are powers of two

  std::size_t home_of(std::uint64_t name) const { return (name >> 1) & (places_.size() - 1); }
  std::size_t after(std::size_t at) const { return (at + 1) & (places_.size() - 1); }
  std::size_t place_of(std::uint64_t name) const {
    VESPER_CHECK(name != 0);
    std::size_t at = home_of(name);
    while (places_[at].name != 0 && places_[at].name != name) at = after(at);
    return at;
  }
  void grow() {
    std::vector<Place> old(2 * places_.size());
    old.swap(places_);
    for (Place& place : old) {
      if (place.name != 0) places_[place_of(place.name)] = std::move(place);
    }
  }

  std::vector<Place> places_;
  std::size_t count_ = 0;
};

}  // namespace vesper::sim
