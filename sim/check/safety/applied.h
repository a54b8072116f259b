// Checks what nodes apply and what clients are told.
//   state-machine-safety  all nodes apply the same entries in the same order, each once, with equal
//                         state hashes
//   snapshot              the state in a snapshot is the result of the log up to the snapshot's
//                         last entry
//   only-client-commands  every applied put was sent by a client, under the same session and
//                         number, or is in a preset log; clients asked for every applied
//                         registration
//   lost-write            a put that was reported as successful has been applied
//   rejected-write        a put is never applied if its client was told that it cannot take effect
//   exactly-once, session-in-use  see sim/check/clients/sessions.h
// Settled history (logs.h) is discarded: entries that no node will apply again, and puts that no
// log can still contain. If a node uses discarded history, that is still a violation: "snapshot"
// for an old snapshot, "only-client-commands" for an old put.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "core/node/api/environment.h"
#include "core/raft/log.h"
#include "core/store/state_machine.h"
#include "sim/check/clients/name_table.h"
#include "sim/check/clients/sessions.h"
#include "sim/check/safety/altered.h"
#include "sim/check/violation.h"
#include "sim/world/marks.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class AppliedChecker {
 public:
  AppliedChecker(std::size_t nodes, Violations& violations,
                 std::size_t sessions_max = limits::kSessions)
      : applied_by_(nodes),
        altered_(nodes, violations),
        sessions_(violations, sessions_max),
        violations_(violations) {}

  // Nodes with an altered state. Their state hashes are not trusted.
  Altered& altered() { return altered_; }
  const Altered& altered() const { return altered_; }

  // Clients may write a value twice, so puts cannot be told apart, and their rules are off.
  void allow_equal_puts() { are_puts_unique_ = false; }

  // The history begins with this state, which is the result of the entries up to `last`.
  void begin_with(LogPosition last, const kv::StateMachine& machine);
  // A node has started with the state of its snapshot. In its first life, `log` contains the preset
  // entries.
  void on_recovered(const node::NodeView& view, std::uint64_t life, const raft::Log* log);
  void on_restored(const node::NodeView& view, LogPosition last, std::uint64_t state_hash);
  void on_applied(const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied);
  // A node has a durable snapshot up to `last`.
  void on_snapshot(Index last);
  void on_invoke(const Operation& operation);
  void on_retry(OperationId id) { ++operation(id).tries; }
  void on_register() { ++registrations_asked_; }
  void on_answer(OperationId id, const node::Answer& answer);
  void on_give_up(OperationId id) { operation(id).is_over = true; }
  // An attempt is over: the client will not send it again. `newest` is the last index of the
  // longest log.
  void on_try_end(OperationId id, Index newest);
  // Puts may outwait their clients at a node, and become entries up to `last`.
  void await(Index last) { awaited_ = std::max(awaited_, last); }
  // No node will apply an entry up to `to` again.
  void settle(Index to, Index newest);
  // The number of entries and puts in memory.
  std::uint64_t kept() const { return applied_.size() + operations_.size() + puts_.size(); }
  const Marks& marks() const { return marks_; }

 private:
  struct Applied {
    Term term;
    std::uint32_t checksum = 0;
    std::optional<std::uint64_t> state_hash;  // none: all nodes were altered, or were sweeping
    kv::Verdict verdict = kv::Verdict::kNone;
  };
  struct Put {
    bool is_applied = false;
    bool is_rejected = false;
    std::optional<kv::IdempotencyKey> once;
  };
  struct Open {
    std::uint64_t name = 0;  // of a put
    std::uint32_t tries = 1;
    bool is_over = false;  // its client has an answer or gave up
  };
  // A put whose attempts are all over.
  struct Past {
    std::uint64_t name = 0;
    Index newest;
  };
  // Unique, because clients never write the same value to a key twice. Never 0.
  static std::uint64_t name_of(ByteView key, ByteView value) {
    return kv::pair_hash(key, value) | 1;
  }
  void match_snapshot(const node::NodeView& view, LogPosition last, std::uint64_t state_hash);
  void on_first_applied(const node::NodeView& view, const raft::Entry& entry, kv::Verdict verdict);
  void on_first_put(const node::NodeView& view, const raft::Entry& entry, kv::Verdict verdict);
  void reject(OperationId id, Put& put);
  Open& operation(OperationId id);
  void forget(std::uint64_t name);
  // nullptr if no entry was applied there, or if it was discarded.
  const Applied* applied_at(Index index) const;
  Index last() const { return settled_.plus(applied_.size()); }

  std::vector<Index> applied_by_;
  Altered altered_;
  Index settled_;
  std::deque<Applied> applied_;         // by index, from settled_ + 1
  std::map<Index, Applied> snapshots_;  // by last index: each snapshot that a node had
  // The last settled entry that a node applied again, because it had lost its data. It may have
  // made snapshots up to there that no other node had.
  Index applied_again_;
  bool are_puts_unique_ = true;
  NameTable<Put> puts_;
  std::uint64_t first_open_ = 1;
  std::deque<Open> operations_;  // by id, from first_open_ on
  // A put is forgotten in two steps. First, an entry after `newest` is settled: every node has had
  // a turn since, so the put is in a log or a backlog, or never will be. It moves to shown_ with a
  // new `newest`. When that entry and awaited_ are settled too, no node will apply the put again.
  std::deque<Past> past_;
  std::deque<Past> shown_;
  Index awaited_;
  SessionChecker sessions_;
  std::uint64_t registrations_asked_ = 0;
  std::uint64_t registrations_applied_ = 0;
  Marks marks_;
  Violations& violations_;
};

}  // namespace vesper::sim
