// Carries out one operation, in as many turns as it needs. First it plans: it decides all compares
// and finds every failure, so that a failed operation has changed nothing. Then it takes the steps.
//
// Any number of reads can be in progress, beside one write. A read sees the revision at which it
// began; its owner must not let the store free what it needs (oldest_revision). A write
// that depends on the end of a sweep (table.h) waits for it; its owner must go on sweeping.
#pragma once

#include "core/store/operation.h"
#include "core/store/store.h"

namespace vesper::kv {

class Execution {
 public:
  // A write fails if it would raise Store::memory above `memory_max`; 0: no limit. Requires: the
  // operation is valid, and its bytes stay until it is done.
  void begin(Operation operation, const Store& store, std::uint64_t memory_max = 0);
  // Call it right after begin, unless the operation is the node's own. It also checks the alarms.
  void check_rights(Caller caller, const Store& store);
  // Bounds what it scans and copies. `history_max` is where the leader compacts. Call it before
  // run, except for a stored entry without work limits (migration::Rules).
  void limit_cost(const Store& store, std::uint64_t history_max = 0);
  // True: it is done.
  bool run(Store& store, Work& work);
  // Nobody waits for the outcome: from now on, only the changes are made.
  void drop_outcome() { has_outcome_ = false; }
  // Of its lists of records, which grow by doubling.
  std::uint64_t memory() const { return 2 * kReferenceBytes * collected_; }
  Revision oldest_revision() const { return compacted_; }

  // --- When it is done ---
  std::optional<Failure> failure() const { return failure_; }
  // False also if it would have had too many records, or its ranges took too long.
  bool has_outcome() const { return has_outcome_; }
  Outcome take_outcome() { return std::move(outcome_); }

  void verify() const;

 private:
  using Step = std::variant<Range, Put, Delete, Decided, Compact, Grant, Revoke, List, Skip,
                            ChangeRules, SetAlarm>;
  // How far the current compare or step has come.
  struct Scan {
    Record passed;
    bool is_over = false;
    std::int64_t count = 0;             // of the keys so far
    std::optional<std::int64_t> total;  // of the range, if the scan does not visit all its keys
    std::int64_t matches = 0;           // keys so far within the bounds
    std::vector<Record> records;
    std::size_t sorted = 0;  // so many at the end of `records` are in their places
  };

  void add_counts(OperationCounts& counts) const;
  bool plan(const Store& store, Work& work);
  std::optional<bool> decide(const Transaction& transaction, const Table& keys, Work& work);
  static bool must_wait(const Step& step, const Table& keys);
  std::optional<Failure> check(const Step& step, const Store& store) const;
  std::optional<Failure> check_copies(const Store& store, std::uint64_t history_max) const;
  std::uint64_t growth_in(const Store& store) const;
  template <class Visit>
  bool scan(const Table& keys, const KeyRange& range, Revision at, Work& work, Visit visit);
  void skip_unwanted(const Range& range, const Table& keys, Revision at, Work& work);
  void collect(const Range& range, const Record& record, Work& work);

  // Nullopt: not done yet.
  std::optional<Part> take(const Range& range, Store& store, Work& work);
  std::optional<Part> take(const Put& put, Store& store, Work& work);
  std::optional<Part> take(const Delete& erase, Store& store, Work& work);
  std::optional<Part> take(const Decided& decided, Store&, Work&) { return decided; }
  std::optional<Part> take(const Compact& compact, Store& store, Work& work);
  std::optional<Part> take(const Skip& skip, Store& store, Work& work);
  std::optional<Part> take(const SetAlarm& set, Store& store, Work& work);
  std::optional<Part> take(const Grant& grant, Store& store, Work& work);
  std::optional<Part> take(const Revoke& revoke, Store& store, Work& work);
  std::optional<Part> take(const List& list, Store& store, Work& work);
  std::optional<Part> take(const ChangeRules& change, Store& store, Work& work);

  Revision began_at_ = 0;
  Revision compacted_ = 0;  // at that time
  std::uint64_t memory_max_ = 0;
  std::optional<std::uint64_t> history_max_;
  Work scan_left_ = Work::unlimited();  // used up: no further range begins
  std::vector<Operation> unplanned_;    // the next one is last
  std::size_t compare_ = 0;             // the next one of that operation
  bool is_planned_ = false;
  bool is_transaction_ = false;  // and not an empty one, which only waits for the read index
  std::vector<Step> steps_;
  std::size_t step_ = 0;
  Scan scan_;
  std::size_t collected_ = 0;  // records of all ranges
  bool has_outcome_ = true;
  std::optional<Failure> failure_;
  Outcome outcome_;  // its revision is that of the steps so far
};

}  // namespace vesper::kv
