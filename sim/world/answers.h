// What a client learns from a node's answer.
#pragma once

#include <cstdint>

#include "core/node/api/requests.h"

namespace vesper::sim {

// The operation succeeded. A get that finds no value also counts.
bool is_done(const node::Answer& answer);
// The operation may have taken effect, or may still do so.
bool may_take_effect(const node::Answer& answer);
// The value that a get found; nullptr: no value, or not the answer to a get.
const SharedBytes* value_of(const node::Answer& answer);
// The leader that a redirect names; nullopt: the answer names none.
std::optional<NodeId> leader_in(const node::Answer& answer);

// A number for the kind of answer, for the run's hash. These numbers must never change.
std::uint64_t number_of(const node::Answer& answer);

}  // namespace vesper::sim
