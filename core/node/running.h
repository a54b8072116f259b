// A running node has two halves: Replication agrees on the log with the other members, and
// StoreDriver applies it and serves clients. Running gives each input to its half, and runs a turn.
#pragma once

#include "core/node/replication.h"
#include "core/node/store_driver.h"

namespace vesper::node {

class Running final : public CurrentPhase {
 public:
  // Continues from what the data directory holds.
  Running(Context& context, StoredState stored);

  void on_frame(Frame& frame);
  void on_request(RequestId id, const Request& request);
  // See Node::is_stranded.
  bool is_stranded() const;
  void on_request_while_stranded(RequestId id, const Request& request);
  // The node has stopped.
  void end_requests();
  void run_turn(Instant now);
  Instant next_deadline() const {
    if (replication_.has_forked()) return replication_.next_deadline();
    return std::min(replication_.next_deadline(), driver_.next_deadline());
  }

  const kv::StateMachine& machine() const { return state_.machine; }
  Replication& replication() { return replication_; }
  StoreDriver& driver() { return driver_; }
  void look(NodeView& view) const override;
  void stamp(Frame& frame) const override;
  void verify() const;

 private:
  std::optional<Answer> refusal_of(const Request& request) const;

  Context& context_;
  AppliedState state_;
  Replication replication_;
  StoreDriver driver_;
};

}  // namespace vesper::node
