// The base of each protocol's Responder. It collects a FinishedCall, without an allocation, and
// passes it to the observers before the client gets its answer.
#pragma once

#include <array>
#include <functional>
#include <memory>

#include "net/api/finished_call.h"

namespace vesper::net {

struct CallOrigin {
  const CallObservers& observers;
  std::string_view method;  // as in FinishedCall
  ClientAddress address;
  std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();

  // For a request that does not reach the service: it is malformed, or beyond a limit.
  void report_refusal(const service::RpcError& error) const;
};

class ObservedResponder : public service::Responder {
 public:
  explicit ObservedResponder(const CallOrigin& origin)
      : observers_(origin.observers), call_{origin.method, origin.address, origin.began} {}
  ObservedResponder(const ObservedResponder&) = delete;
  ObservedResponder& operator=(const ObservedResponder&) = delete;

  // Call it before the service gets the request.
  void observe(const service::Request& request);

  void send(const service::Reply& reply) final;
  void end(const service::Ending& ending) final;
  void on_cancelled(service::Effect effect) final;
  void on_caller(std::string_view user, bool is_proved) final {
    (is_proved ? call_.user : call_.claimed_user) = user;
  }
  void on_long_lived() override { call_.is_long_lived = true; }

 protected:
  // The protocol's part of send and end.
  virtual void write_reply(const service::Reply& reply) = 0;
  virtual void write_end(const service::Ending& ending) = 0;
  // Requires: the call is over, or has its only reply.
  std::chrono::nanoseconds duration() const { return call_.duration(); }

 private:
  void report(const service::Ending& ending, const service::Reply* reply = nullptr);

  const CallObservers& observers_;
  FinishedCall call_;
  std::unique_ptr<service::Request> request_;
  bool is_reported_ = false;
  std::array<char, FinishedCall::kKeyBytes> key_{};
};

// For a call of which only the error counts, such as a probe or a check of the caller.
class EndResponder final : public ObservedResponder {
 public:
  using Then = std::function<void(const std::optional<service::RpcError>&)>;
  EndResponder(const CallOrigin& origin, Then then)
      : ObservedResponder(origin), then_(std::move(then)) {}

 private:
  void write_reply(const service::Reply& /*reply*/) override {}
  void write_end(const service::Ending& ending) override { then_(ending.error); }

  const Then then_;
};

}  // namespace vesper::net
