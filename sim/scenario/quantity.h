// What conditions can compare: values of a node, and counters of the world. quantity.cc lists them
// with their names.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/node/api/environment.h"
#include "sim/world/world.h"

namespace vesper::sim {

struct Field {
  std::string_view name;
  std::string_view meaning;  // for apps/manual/reference/scenario-keys.md
  // Of a node that runs. Nothing if undefined.
  std::optional<std::uint64_t> (*value)(const node::NodeView& view);
  // Instead of `value`.
  std::int64_t (*of_store)(const kv::Store& store) = nullptr;
};

// A time that the clients see (sim/run/client_meter.h).
enum class Measure : std::uint8_t { kLatencyP50, kLatencyP99, kLatencyMax, kOutage };

struct Counter {
  std::string_view name;
  std::string_view meaning;                     // for apps/manual/reference/scenario-keys.md
  std::uint64_t WorldCounts::*count = nullptr;  // nullptr: it is computed from the nodes
  std::optional<Measure> measure = {};          // instead of both, in nanoseconds
};

// nullptr: there is none with this name.
const Field* find_field(std::string_view name);
const Counter* find_counter(std::string_view name);
std::vector<std::string> field_names();
std::vector<std::string> counter_names();

}  // namespace vesper::sim
