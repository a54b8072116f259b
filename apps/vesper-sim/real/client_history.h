// Records what the clients of a real run have seen, and judges it. No replicated log tells the
// order of the puts here, so the judgement is that of `vesper-sim check`.
#pragma once

#include "apps/vesper-sim/real/messages.h"
#include "sim/check/clients/history.h"
#include "sim/check/violation.h"

namespace vesper::app::real {

class ClientHistory final : public sim::WorldObserver {
 public:
  const sim::History& history() const { return history_; }
  // Adds a read of each key to the history. `store` has all keys, and was read linearizably between
  // the two instants. Returns each value as JSON text.
  using Values = std::map<std::string, std::optional<std::string>>;
  Values add_final_reads(const KeyPage& store, Instant from, Instant to);
  // The violation may be kUndecided.
  std::optional<sim::Violation> judge_order() const;
  // Compares the version of each key with the puts of that key. This also finds a lost put that a
  // later one has overwritten before any client could miss it. The read of `store` began at `from`.
  std::optional<sim::Violation> judge_versions(const KeyPage& store, Instant from) const;

  void on_invoke(Instant at, const sim::Operation& operation) override;
  void on_answer(Instant at, sim::OperationId id, const node::Answer& answer) override;
  void on_give_up(Instant at, sim::OperationId id) override { history_[id.value() - 1].end = at; }

 private:
  sim::History history_;  // the clients' operations come first, by id
};

}  // namespace vesper::app::real
