// Searches the model of the store for the witnesses of a violation. Witnesses are the operations
// that help to explain the violation, such as the last write to a key. The search is slow, so a
// checker asks for witnesses only after it has found a violation.
#pragma once

#include <functional>

#include "sim/check/clients/store_model.h"
#include "sim/check/violation.h"

namespace vesper::sim {

Witnesses operator+(Witnesses first, const Witnesses& more);

// The last write, up to the revision `until`, to `keys` or to the keys that `operation` uses.
Witnesses last_write(const StoreModel& model, kv::KeyRange keys, kv::Revision until);
Witnesses last_write(const StoreModel& model, const kv::Operation& operation, kv::Revision until);
// The write at which the events of a watcher first differ from the model's.
Witnesses first_difference(const std::vector<kv::Event>& got, const std::vector<kv::Event>& wanted);
// The change of the access rules that decides a permission: the latest change, up to the moment
// `at`, that has reversed the result of `is_allowed`.
Witnesses deciding_rule(StoreModel::Moment at,
                        const std::function<bool(StoreModel::Moment)>& is_allowed);
Witnesses deciding_rule(const StoreModel& model, const kv::Operation& operation, kv::Caller caller,
                        StoreModel::Moment at);

// Whether a watcher got the wanted events. An event up to the revision `compacted` may lack its
// previous value.
bool are_same_events(const std::vector<kv::Event>& got, const std::vector<kv::Event>& wanted,
                     kv::Revision compacted);

}  // namespace vesper::sim
