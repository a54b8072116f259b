// Handles a call with any number of messages in both directions. The handler takes messages in
// order, and queues them while it waits. The client is authenticated at its first message.
#pragma once

#include <list>

#include "core/service/handler.h"

namespace vesper::service {

class StreamHandler : public Handler {
 public:
  using Handler::Handler;

  // A stream waits until the node has started. Otherwise a watcher would get the replayed log
  // entries as new events.
  void start() final {
    set_long_lived();
    hold(0) ? await_node(true) : finish(too_many_requests());
  }
  void on_message(const Message& message) final {
    VESPER_CHECK(state_ == State::kWaiting || queue_.empty());
    if (state_ == State::kTaking) return take(message);
    if (enqueue(queue_.end(), message) && state_ == State::kUnused) log_in();
  }
  void on_half_close() final {
    is_half_closed_ = true;
    if (state_ == State::kTaking || state_ == State::kUnused) on_last_message();
  }

  void verify() const override;

 protected:
  // The subclass must begin to watch for the loss of the leader, and end the call on that loss.
  // Called only if CallOptions::needs_leader is set.
  virtual void follow_leader() = 0;
  virtual void take(const Message& message) = 0;
  virtual void on_last_message() {}

  void run() final {
    VESPER_CHECK(state_ == State::kWaiting);
    for (state_ = State::kTaking; state_ == State::kTaking && !queue_.empty() && !is_over();) {
      const Message next = std::move(queue_.front());
      queue_.pop_front();
      queued_.bytes.resize(queued_bytes_ -= memory_of(next));
      VESPER_CHECK(queue_.empty() == (queued_bytes_ == 0));
      take(next);
      is_taken_again_ = false;
    }
    if (state_ == State::kTaking && is_half_closed_) on_last_message();
  }

  // Postpones the message until the node has applied all entries that were committed before now,
  // and then passes it to `take` again. Call it only from within `take`.
  void take_again(const Message& message) {
    VESPER_CHECK(state_ == State::kTaking);
    VESPER_CHECK(!is_taken_again_);
    enqueue(queue_.begin(), message);
    state_ = State::kWaiting;
    after_read_index([this] {
      is_taken_again_ = true;
      // Resumes from a timer, so that the node's other answers of this turn are handled before the
      // queued messages.
      after({}, [this] { run(); });
    });
  }
  bool is_taken_again() const { return is_taken_again_; }

 private:
  enum class State : std::uint8_t { kWaiting, kUnused, kTaking };

  static std::size_t memory_of(const Message& message) {
    const auto* watch = std::get_if<CreateWatch>(&message);
    return 256 + (watch == nullptr ? 0 : watch->key.size() + watch->end.size());
  }

  void on_node_ready() final {
    VESPER_CHECK(state_ == State::kWaiting);
    if (options_.needs_leader) follow_leader();
    if (!queue_.empty()) return log_in();
    state_ = State::kUnused;
    if (is_half_closed_) on_last_message();
  }
  void log_in() {
    state_ = State::kWaiting;
    authenticate();
  }
  // Ends the call if the message exceeds the memory budget. Returns false if the call is over.
  bool enqueue(std::list<Message>::iterator before, const Message& message) {
    queue_.insert(before, message);
    if (!queued_.bytes.resize(queued_bytes_ += memory_of(message))) finish(too_many_requests());
    return !is_over();
  }

  State state_ = State::kWaiting;
  std::list<Message> queue_;
  std::size_t queued_bytes_ = 0;
  CallBudgets::Ticket queued_{context_.budgets, options_.credentials.client};
  bool is_taken_again_ = false;
  bool is_half_closed_ = false;
};

}  // namespace vesper::service
