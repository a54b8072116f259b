// The state of a whole cluster, its hash, and the possible next actions. The explorer owns one
// System and many States.
//
// The exploration skips the cases below without missing a violation. All invariants concern
// machines and the past (ledger.h), never messages in flight. And if two states have equal
// machines, the one with more messages in flight can do everything that the other one can.
//   - A loss, with Order::kAny: the state without the message can do no more than the one with it.
//   - An arrival that changes nothing and causes no message, with Order::kAny: the same reason.
//   - A crash that keeps whole writes, with Order::kAny: the writes can complete before the crash.
//     Then more messages are in flight, and the ledger has no less (see crash_points).
//   - A node that stays down after a crash: it does nothing for a while. Messages that would arrive
//     meanwhile are lost or arrive later.
//   - Dead messages: replies to a node that is no longer candidate or leader, and whose disk has
//     that term or a later one. Raft ignores them now and after every restart, because a node is
//     candidate or leader of a term only once. They are removed (drops_dead).
//   - Names: nodes differ only in their ids, and the order of ids does not matter to Raft. States
//     that are equal after renaming the nodes can do the same (symmetry). The hash is the minimum
//     over all renamings.
// Steps of different nodes commute. That needs no rule here, because a state that is reached in
// two orders is visited once.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/explore/catalog.h"
#include "sim/explore/ledger.h"

namespace vesper::sim::explore {

// How much of the bounds is used up.
struct Spent {
  std::uint8_t terms = 0;
  std::uint8_t entries = 0;
  std::uint8_t crashes = 0;
  std::uint8_t losses = 0;
  std::uint8_t duplicates = 0;
  std::uint8_t heartbeats = 0;
  std::uint8_t step_downs = 0;
};

struct State {
  std::array<MachineId, kNodesMax> machines{};
  Ledgers::Id ledger = Ledgers::kEmpty;
  Spent spent;
  // In the order of sending.
  std::vector<MessageId> network;
};

struct Action {
  Move move;
  std::uint8_t node = 0;
  bool keeps = false;  // the message arrives, and stays in flight
  bool loses = false;  // the message is lost

  std::uint64_t packed() const;
  static Action unpacked(std::uint64_t bits);
};

class System {
 public:
  explicit System(const Bounds& bounds) : bounds_(bounds), catalog_(bounds_) {}
  System(const System&) = delete;
  System& operator=(const System&) = delete;

  const Bounds& bounds() const { return bounds_; }
  const Catalog& catalog() const { return catalog_; }
  const Ledgers& ledgers() const { return ledgers_; }

  State first();
  // All possible next actions. Some of them may have no effect.
  void actions(const State& state, std::vector<Action>& out);
  // False: the action has no effect. Otherwise `to` is the next state, and `finding` is the
  // violation, if there is one.
  bool apply(const State& from, const Action& action, State& to, std::optional<Finding>& finding);
  std::uint64_t hash(const State& state);

  std::string describe(const State& before, const Action& action) const;
  // The messages that this action sends, even if they are dead.
  std::vector<MessageId> sent_by(const State& before, const Action& action);

 private:
  void machine_actions(const State& state, std::uint8_t node, std::vector<Action>& out);
  void message_actions(const State& state, std::vector<Action>& out);
  void add_with_crashes(const State& state, const Action& action, std::vector<Action>& out);
  bool may_campaign(const State& state, std::uint32_t node);
  bool is_behind_another(const State& state, std::size_t at) const;
  void spend(const Action& action, Spent& spent) const;
  const std::vector<std::uint8_t>& places_on_links(const State& state);
  bool is_dead(const State& state, MessageId message) const;

  const Bounds bounds_;
  Catalog catalog_;
  Ledgers ledgers_;
  std::vector<std::uint8_t> places_;
};

}  // namespace vesper::sim::explore
