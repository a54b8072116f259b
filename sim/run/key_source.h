// Supplies the keys that a scenario's conditions name, in a run that keeps no model of the store.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/store/record.h"
#include "sim/faults/verbs/verbs.h"

namespace vesper::sim {

class KeySource {
 public:
  virtual ~KeySource() = default;
  // Returns one element, or none if the key does not exist. Requires: the scenario names the key.
  virtual std::vector<kv::KeyValue> find(const std::string& key) const = 0;
  virtual std::uint64_t count(const std::string& prefix) const = 0;

  // The first key after all that have the prefix.
  static std::string end_of(const std::string& prefix) {
    return verbs::Keys{.key = prefix, .prefix = true}.range_end();
  }
};

}  // namespace vesper::sim
