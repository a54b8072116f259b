// Passes the clients' gets and puts to the checkers of all histories, because an attempt may reach
// a node of any history. An answer binds only the history that gave it. So if the attempts of an
// operation have reached several histories, each of them is told that the outcome is unknown.
// Histories (histories.h) owns this class.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "sim/world/observers.h"

namespace vesper::sim {

class OperationRouter {
 public:
  // Tells a new history of the operations that are not over. `history` must outlive this object,
  // and its address stands for the history in the other calls.
  void add(Instant at, const Observers& history);
  // An attempt of the operation, if that is not 0, was sent to a node of this history.
  void on_reached(OperationId id, const Observers& history);
  void on_node_answer(const node::Answer& answer, const Observers& history);

  // The clients' events, which WorldObserver describes. Each is passed on to all histories.
  void on_invoke(Instant at, const Operation& operation);
  void on_retry(Instant at, OperationId id, NodeId node);
  void on_redirect(Instant at, OperationId id, NodeId node);
  void on_register(Instant at, ClientId client, NodeId node);
  void on_answer(Instant at, OperationId id, const node::Answer& answer);
  void on_give_up(Instant at, OperationId id);
  void on_try_end(Instant at, OperationId id);

 private:
  // One history, or several.
  struct Reached {
    const Observers* history = nullptr;
    bool is_several = false;

    void add(const Observers& next) {
      is_several |= history != nullptr && history != &next;
      history = &next;
    }
    bool is_only(const Observers* one) const { return history == one && !is_several; }
  };
  struct Open {
    Instant invoked;
    Operation operation;  // without key and value
    std::string key;
    std::string value;
    Reached reached;
    std::uint32_t tries = 1;
    bool is_over = false;
  };

  Open* find(OperationId id);
  bool binds(const Observers* history, const Open& open, const node::Answer& answer) const;
  void forget_old();

  std::vector<const Observers*> histories_;
  std::deque<Open> open_;  // by id, from the oldest that is not over or has an attempt left
  std::map<SessionId, Reached> issuers_;
  std::uint64_t registrations_ = 0;
};

}  // namespace vesper::sim
