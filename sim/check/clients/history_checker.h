// Checks the client operations of a simulated world while it runs:
//   linearizability  each operation took effect at one instant between its start and its end; the
//                    puts took effect in the order in which they were applied
// Data that no later operation needs is discarded, so memory use does not grow with the length of
// the run. HistoryChecks owns one.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "core/store/store.h"
#include "sim/check/clients/history.h"
#include "sim/check/clients/witness.h"
#include "sim/check/violation.h"
#include "sim/world/marks.h"

namespace vesper::sim {

class HistoryChecker final : public Checker {
 public:
  // The keys have these values after the entry `last`, before all operations.
  void begin_with(Index last, const kv::Store& store);
  // The verdict on the whole history. Operations that are still open count as unknown.
  Linearizability judged() const;
  // The number of open operations and of values that a get may still return.
  std::size_t kept() const { return operations_.size() + witness_.versions(); }
  const Marks& marks() const { return marks_; }

  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_invoke(Instant at, const Operation& operation) override;
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override {
    end(at, id, &answer);
  }
  void on_give_up(Instant at, OperationId id) override { end(at, id, nullptr); }

 private:
  struct Recorded {
    HistoryOperation operation;
    bool is_open = true;
  };
  void end(Instant at, OperationId id, const node::Answer* answer);
  void judge();

  Index applied_;  // the last index that any node has applied
  std::uint64_t first_open_ = 1;
  std::deque<Recorded> operations_;  // by id, from first_open_ on
  std::uint64_t ended_ = 0;          // operations, since the last call of settle
  Witness witness_;
  Marks marks_;
};

}  // namespace vesper::sim
