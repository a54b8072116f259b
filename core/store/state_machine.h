// The replicated state machine: the store, and the sessions and origins that decide which write
// takes effect in it. Deterministic: the same entries in the same order give the same state,
// verdicts and hash on every node. Node owns it and applies committed entries.
//
// A retry becomes a log entry like the first attempt, and is answered after that entry is committed
// and applied. The leader does not answer it from its sessions when it arrives: they may be out of
// date, the node may no longer be the leader, and an earlier attempt may not be applied yet.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/migration/versions.h"
#include "core/store/execution.h"
#include "core/store/origins.h"

namespace vesper::kv {

class StateMachine {
 public:
  explicit StateMachine(SessionBounds bounds = {}, ClusterVersion version = kNewestVersion)
      : version_(version), sessions_(bounds) {}
  // At the newest version, around a store that no log has made.
  static StateMachine of(Store store, TermHistory terms = {}) {
    StateMachine machine;
    machine.terms_ = std::move(terms);
    machine.store_ = std::move(store);
    return machine;
  }

  // Applies the command of the entry at `index`. Invalid bytes change nothing and return an error.
  // No later entry may be applied then: other nodes may have understood this one.
  // Requires: index is above that of every earlier entry, and is_settled().
  Result<Verdict> apply(Index index, const SharedBytes& payload, Term term = {});
  // The same in slices: call begin, then go_on while is_busy(). Only a call needs go_on.
  // Call sweep between all slices. Requires: may_begin(payload).
  Result<Verdict> begin(Index index, const SharedBytes& payload, Term term = {});
  bool may_begin(ByteView payload) const;
  bool is_busy() const { return !payload_.empty(); }
  void go_on(Work& work);
  void sweep(Work work) { store_.sweep(work); }
  // Nothing is left to do for the entries that were begun.
  bool is_settled() const { return !is_busy() && !store_.keys().is_sweeping(); }
  bool can_capture() const { return is_settled() && rules().has_revisions; }
  // The cluster version after the entries so far. It decides what the next entry does.
  ClusterVersion version() const { return version_; }
  migration::Rules rules() const { return migration::rules_of(version_); }
  // False while the entries so far are of a version that this program only replays.
  bool is_migrated() const { return version_ >= kOldestLiveVersion; }
  void raise(ClusterVersion to) { version_ = std::max(version_, to); }
  // About the command that was begun last.
  struct LastCall {
    std::optional<Origin> origin;
    LeaseId lease = 0;  // that it grants or revokes
    bool compacts = false;
    Revision began_at = 0;  // the revision of the store before it
  };
  const LastCall& last_call() const { return call_; }
  OwnLeaseChanges& own_lease_changes() { return store_.own_lease_changes(); }
  Execution& execution() { return execution_; }

  // Continues an operation that does not write. True: it is done.
  bool read(Execution& execution, Work& work) { return execution.run(store_, work); }
  // See Table.
  bool free(Revision kept, Work& work) { return store_.free(kept, work); }
  bool discard(Work work) { return store_.discard(work); }
  void limit_load(std::uint64_t memory_max) { store_.limit_load(memory_max); }
  // The result is only for `discard`. Nothing may be applied to this one or read from it any more,
  // except its users, its revision and its hash.
  StateMachine take_records() {
    StateMachine taken;
    taken.store_ = store_.take_records();
    return taken;
  }
  // Makes this the first state of a new cluster. `last` is the backup's last entry. With a
  // `revision_gap`, the revision rises by that much now. Without, the first leader raises it.
  void restore(LogPosition last, std::optional<Revision> revision_gap);
  // Checks the next part of the state in memory. False: it is damaged.
  bool scrub(std::uint64_t keys);

  // Captures the store, in pieces. Requires: can_capture().
  void begin_capture();
  void end_capture() { store_.end_capture(); }
  bool capture_next(std::size_t bytes, std::vector<std::byte>& out) {
    return store_.capture_next(bytes, out);
  }
  // Load a snapshot into an empty state machine. The sessions must be ones that entries up to
  // `applied` can produce. load_store returns how many bytes it has used. Errors: kInvalid.
  Status load_sessions(ByteView bytes, SessionBounds bounds, Index applied);
  Result<std::size_t> load_store(ByteView bytes);
  // Whether all is loaded, and has the hash that its snapshot names.
  bool is_loaded(std::uint64_t hash) const;

  const Store& store() const { return store_; }
  const Sessions& sessions() const { return sessions_; }
  const Origins& origins() const { return origins_; }
  const TermHistory& terms() const { return terms_; }
  // Covers all four. It can be compared with that of another node if is_settled().
  std::uint64_t state_hash() const {
    return store_.state_hash() + sessions_.state_hash() + origins_.state_hash() +
           terms_.state_hash();
  }

  // `applied` is the last entry that is done. Requires: as Table::verify.
  void verify(Index applied) const;

 private:
  bool is_allowed(const PutCommand& put) const;
  void put_plain_pair(std::string_view key, std::string_view json);
  Status load_plain_pairs(ByteView& bytes);
  struct Entry {
    Index index;
    const SharedBytes& payload;
    Term term;
  };
  Result<Verdict> begin_command(const Entry& entry, PutCommand& put);
  Result<Verdict> begin_command(const Entry& entry, DecodedCall& decoded);
  Result<Verdict> begin_command(const Entry& entry, RegisterCommand command);
  Result<Verdict> begin_command(const Entry&, CheckPointCommand) { return Verdict::kNone; }
  Result<Verdict> begin_command(const Entry& entry, RaiseCommand command);
  Result<Verdict> begin_command(const Entry& entry, const LeaseCheckpoint& checkpoint);
  Result<Verdict> begin_command(const Entry& entry, const Fork& fork);

  ClusterVersion version_;
  Store store_;
  Sessions sessions_;
  Origins origins_;
  TermHistory terms_;
  bool has_terms_ = false;        // while it loads
  bool has_origins_ = false;      // while it loads
  std::uint64_t pairs_hash_ = 0;  // while it loads a snapshot without revisions
  LastCall call_;
  SharedBytes payload_;  // of the call in progress
  Execution execution_;
  std::size_t scrub_steps_ = 0;  // since the sessions were checked
};

}  // namespace vesper::kv
