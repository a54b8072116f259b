// What the store must answer, said in the simplest way: one operation after another, on a map that
// forgets nothing. It shares only the types of operations and results with core/store.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/store/change_reader.h"
#include "core/store/store.h"
#include "sim/check/clients/rules_model.h"

namespace vesper::sim {

class StoreModel {
 public:
  // Enough to read a past state.
  struct Moment {
    kv::Revision revision = 1;
    kv::Revision compacted = 0;
    std::size_t rules = 0;   // changes of them
    std::size_t alarms = 0;  // the same
  };
  using Expected = std::variant<kv::Outcome, kv::Failure>;

  // Takes over the contents of a restored or forced store, with their history. Requires: the model
  // is empty, and the store has just been loaded. Moment() stays the state of an empty store.
  void begin_with(const kv::Store& store);

  // Both require a valid operation. `memory_max`: 0 for no limit.
  Expected write(const kv::Operation& operation, std::uint64_t memory_max);
  Expected read(const kv::Operation& operation, Moment at);
  // Ask this first, unless the operation is a node's own.
  std::optional<kv::Failure> refusal(const kv::Operation& operation, kv::Caller caller,
                                     Moment at) const;
  // Of /request. False: it does not fit.
  bool put(const kv::Put& put, kv::Form form, std::uint64_t memory_max);
  // Both revisions are included.
  std::vector<kv::Event> events(const kv::Interest& interest, kv::Revision from,
                                kv::Revision to) const;

  std::vector<kv::KeyValue> find(kv::KeyRange range, kv::Revision at) const;
  const RulesModel& rules(Moment at) const { return rules_[at.rules]; }
  const std::set<kv::Alarm>& alarms(Moment at) const { return alarms_[at.alarms]; }
  // Ask this after `refusal`, for a client's write.
  std::optional<kv::Failure> stopped_by_alarm(const kv::Operation& operation) const;

  Moment now() const { return now_; }
  bool has_lease(kv::LeaseId lease) const { return leases_.contains(lease); }
  // A key's own lease that a put has begun, or that a write or a delete of the key has ended.
  struct OwnLease {
    kv::LeaseId id = 0;
    std::int64_t seconds = 0;
    bool has_ended = false;
  };
  // Returns the own leases that have begun or ended since the last call, oldest change first.
  std::vector<OwnLease> take_own_leases() { return std::exchange(own_changes_, {}); }
  void apply(const kv::LeaseCheckpoint& checkpoint);
  std::uint64_t keys() const { return keys_; }
  std::uint64_t memory() const { return memory_; }

  static bool writes(const kv::Operation& operation);
  static bool may_be_stale(const kv::Operation& operation);
  static bool is_same(const Expected& a, const Expected& b);
  static std::string describe(const Expected& expected);

 private:
  struct Version {
    std::string value;
    kv::KeyValue numbers;  // without key and value
    std::int64_t ttl = 0;  // of its own lease
  };
  using History = std::map<std::string, std::map<kv::Revision, Version>, std::less<>>;
  // One operation in progress.
  struct Run {
    Moment began;
    kv::Outcome outcome;
  };

  static std::optional<kv::KeyValue> as_of(const History::value_type& of_key, kv::Revision at);
  std::optional<kv::KeyValue> get(std::string_view key, kv::Revision at) const;
  bool succeeds(const kv::Transaction& transaction, kv::Revision at) const;
  std::optional<kv::Failure> check(const kv::Operation& operation, Moment at,
                                   std::uint64_t& growth) const;
  std::int64_t ttl_of(const kv::Put& put, kv::Revision at) const;
  void add(kv::KeyValue fields, Run& run, std::int64_t ttl = 0);
  void end_lease(kv::LeaseId lease);

  void carry_out(const kv::Operation& operation, Run& run);
  void carry_out(const kv::Range& range, Run& run);
  void carry_out(const kv::Put& put, Run& run);
  void carry_out(const kv::Delete& erase, Run& run);
  void carry_out(const kv::Transaction& transaction, Run& run);
  void carry_out(const kv::Compact& compact, Run& run);
  void carry_out(const kv::Skip& skip, Run& run);
  void carry_out(const kv::SetAlarm& set, Run& run);
  void carry_out(const kv::Grant& grant, Run& run);
  void carry_out(const kv::Revoke& revoke, Run& run);
  void carry_out(const kv::List&, Run&) { VESPER_UNREACHABLE(); }  // it has no one place in the log
  void carry_out(const kv::ChangeRules& change, Run& run);

  std::vector<kv::Record> changes_;  // in the order in which they were made
  History history_;
  std::map<kv::LeaseId, kv::Revision> leases_;  // their serials
  kv::Revision serial_ = 1;                     // each grant and each revocation takes one
  std::set<kv::LeaseId> own_;                   // the leases that are the own lease of a key
  std::vector<OwnLease> own_changes_;
  std::vector<RulesModel> rules_{1};            // after each change
  std::vector<std::set<kv::Alarm>> alarms_{1};  // the same
  Moment now_;
  std::uint64_t keys_ = 0;
  std::uint64_t memory_ = 0;
};

}  // namespace vesper::sim
