// Finds further witnesses of a violation in the model of the store. These functions are slow: rules
// call them only when they are broken.
#pragma once

#include <functional>

#include "sim/check/clients/store_model.h"
#include "sim/check/violation.h"

namespace vesper::sim {

Witnesses operator+(Witnesses first, const Witnesses& more);

// The last write to these keys, or to those of the operation, up to a revision.
Witnesses last_write(const StoreModel& model, kv::KeyRange keys, kv::Revision until);
Witnesses last_write(const StoreModel& model, const kv::Operation& operation, kv::Revision until);
// The write at which the events of a watcher first differ from the model's.
Witnesses first_difference(const std::vector<kv::Event>& got, const std::vector<kv::Event>& wanted);
// The change of the access rules since which `is_allowed` says what it says `at` this moment.
Witnesses deciding_rule(StoreModel::Moment at,
                        const std::function<bool(StoreModel::Moment)>& is_allowed);
Witnesses deciding_rule(const StoreModel& model, const kv::Operation& operation, kv::Caller caller,
                        StoreModel::Moment at);

// An event may lack a previous value that is compacted.
bool are_same_events(const std::vector<kv::Event>& got, const std::vector<kv::Event>& wanted,
                     kv::Revision compacted);

}  // namespace vesper::sim
