// Describes the nodes, keys and leases of one instant, for `run --until` and for pictures.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "core/store/store.h"
#include "sim/world/world.h"

namespace vesper::sim {

// A table of the nodes, and then the keys and leases of the node that has applied the most.
std::string describe_state(const World& world);

// The first of these nodes that has applied the most, among those that run and have a store.
// nullptr: there is none. A restore or a forced start raises the indexes, so its cluster wins.
const node::Node* node_with_newest_store(std::span<const node::Node* const> nodes);

// The first `most` keys of the store, in order.
std::vector<kv::Record> first_records(const kv::Store& store, std::size_t most);
// The key's value, and then its revision, version and lease in parentheses.
std::string describe_record(const kv::Record& record);

}  // namespace vesper::sim
