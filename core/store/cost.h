// Estimates the cost of a transaction before it runs, without scanning any range, so that the store
// can refuse a transaction that is too expensive. The estimate depends only on the replicated
// state, so all members decide alike. Scan costs are in units of kv::Work: about one per key
// visited.
#pragma once

#include "core/store/table.h"

namespace vesper::kv {

// The highest scan cost that a transaction may have: the number of keys in the store, plus
// limits::kTransactionScan.
std::uint64_t scan_allowance(const Table& keys);

// The cost of a transaction's compares, plus the range reads of its more expensive branch. Deletes
// are not counted, because a key can be deleted only once.
std::uint64_t scan_cost(const Transaction& transaction, const Table& keys);
// The scan cost of any write. A write that exceeds scan_allowance() costs 0, because it is refused
// without a scan.
std::uint64_t scan_cost(const Operation& write, const Table& keys);

// Decides whether to refuse a write that copies `copied` bytes from existing values, as a put with
// `keeps_value` (etcd's ignore_value) does. Without this limit, short log entries that copy long
// values could grow the history faster than the leader compacts it.
std::optional<Failure> copy_refusal(std::uint64_t copied, const Table& keys,
                                    std::uint64_t history_max);

}  // namespace vesper::kv
