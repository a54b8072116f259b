// What a transaction may cost, found before it begins and without walking a range. It depends only
// on the replicated state, so all members reach the same verdict.
#pragma once

#include "core/store/table.h"

namespace vesper::kv {

// The Work that the compares and ranges of one transaction may take: one pass over all keys, and
// limits::kTransactionScan more.
std::uint64_t scan_allowance(const Table& keys);

// The Work of a transaction's compares and ranges over the current keys, in its more expensive
// branch. Deletes are free: no key is deleted twice.
std::uint64_t scan_cost(const Transaction& transaction, const Table& keys);
// The scan cost for a write of any kind; 0 if it fails for that cost.
std::uint64_t scan_cost(const Operation& write, const Table& keys);

// The bytes that the operation's puts copy to keep their values, in the more expensive branch.
std::uint64_t copy_cost(const Operation& operation, const Table& keys);
// A few bytes in the log can copy long values, faster than the leader's compactions follow.
std::optional<Failure> copy_refusal(std::uint64_t copied, const Table& keys,
                                    std::uint64_t history_max);

}  // namespace vesper::kv
