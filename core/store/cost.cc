#include "core/store/cost.h"

#include "core/base/limits.h"

namespace vesper::kv {

namespace {

// Counts the keys in `range`. A range without an end names a single key and counts as 0, because
// the limit on a request's size already bounds how many single keys a request can name.
std::uint64_t keys_in(const KeyRange& range, const Table& keys) {
  return range.end.empty() ? 0 : static_cast<std::uint64_t>(keys.count(range));
}

std::uint64_t scan_cost(const Compare& compare, const Table& keys) {
  const std::size_t compared = compare.keys.end.size() + compare.value.size();
  return keys_in(compare.keys, keys) * (1 + compared / Work::kBytesOfKey);
}

// If a read has a limit, and is at an earlier revision or in descending order, this estimate is too
// high. But the estimate decides whether a transaction in the Raft log is refused, and all members
// must make the same decision. So only a new cluster version may lower the estimate.
std::uint64_t scan_cost(const Range& range, const Table& keys) {
  const std::uint64_t all = keys_in(range.keys, keys);
  if (range.revision > 0 && range.revision != keys.revision()) return all;
  if (range.count_only) return 0;
  const bool stops_at_limit = range.limit > 0 && !range.needs_sorting() && !range.has_bounds();
  return stops_at_limit ? std::min(all, static_cast<std::uint64_t>(range.limit)) : all;
}

std::uint64_t branch_cost(const std::vector<Operation>& branch, const Table& keys) {
  std::uint64_t cost = 0;
  for (const Operation& each : branch) {
    if (const auto* range = std::get_if<Range>(&each.what)) cost += scan_cost(*range, keys);
    if (const auto* nested = std::get_if<Transaction>(&each.what)) cost += scan_cost(*nested, keys);
  }
  return cost;
}

}  // namespace

std::uint64_t scan_allowance(const Table& keys) {
  return static_cast<std::uint64_t>(keys.size()) + limits::kTransactionScan;
}

std::uint64_t scan_cost(const Transaction& transaction, const Table& keys) {
  std::uint64_t cost =
      std::max(branch_cost(transaction.success, keys), branch_cost(transaction.failure, keys));
  for (const Compare& compare : transaction.compares) cost += scan_cost(compare, keys);
  return cost;
}

std::uint64_t scan_cost(const Operation& write, const Table& keys) {
  const auto* transaction = std::get_if<Transaction>(&write.what);
  const std::uint64_t cost = transaction == nullptr ? 0 : scan_cost(*transaction, keys);
  return cost > scan_allowance(keys) ? 0 : cost;
}

std::optional<Failure> copy_refusal(std::uint64_t copied, const Table& keys,
                                    std::uint64_t history_max) {
  // Such a short copy is never refused, because it costs no more than handling one key.
  if (copied <= Work::kBytesOfKey) return std::nullopt;
  const std::uint64_t most = history_max / 2 + limits::kCopiedBytes;
  if (copied > most) return Failure::kCopiesTooMuch;
  const std::uint64_t excess = std::max(keys.history_memory(), history_max) - history_max;
  if (excess + copied > most) return Failure::kCompactionLags;
  return std::nullopt;
}

}  // namespace vesper::kv
