// The base class of each protocol's Responder. It fills in a FinishedCall and passes it to the
// observers before the client gets its answer. The class allocates memory only if an observer wants
// a copy of the request.
#pragma once

#include <array>
#include <functional>
#include <memory>

#include "net/api/log/finished_call.h"

namespace vesper::net {

struct CallOrigin {
  const CallObservers& observers;
  std::string_view method;  // becomes FinishedCall::method
  ClientAddress address;
  std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();
  bool is_of_dashboard = false;  // as in FinishedCall

  // Tells the observers about a request that never reaches the service, because the request is
  // malformed or exceeds a limit.
  void report_refusal(const service::RpcError& error) const;
};

class ObservedResponder : public service::Responder {
 public:
  explicit ObservedResponder(const CallOrigin& origin)
      : observers_(origin.observers), call_{origin.method, origin.address, origin.began} {
    call_.is_of_dashboard = origin.is_of_dashboard;
  }
  ObservedResponder(const ObservedResponder&) = delete;
  ObservedResponder& operator=(const ObservedResponder&) = delete;

  // Call observe() before the service gets the request.
  void observe(const service::Request& request);

  void send(const service::Reply& reply) final;
  void end(const service::Ending& ending) final;
  void on_cancelled(service::Effect effect) final;
  void on_caller(std::string_view user, bool is_proved) final {
    (is_proved ? call_.user : call_.claimed_user) = user;
  }
  void on_long_lived() override { call_.is_long_lived = true; }

 protected:
  // send() and end() call these functions to write to the client in the derived class's protocol.
  virtual void write_reply(const service::Reply& reply) = 0;
  virtual void write_end(const service::Ending& ending) = 0;
  // Requires: the call has ended, or is a unary call whose reply has been passed to send().
  std::chrono::nanoseconds duration() const { return call_.duration(); }
  bool is_cancelled() const { return is_cancelled_; }
  bool is_of_dashboard() const { return call_.is_of_dashboard; }

 private:
  void report(const service::Ending& ending, const service::Reply* reply = nullptr);

  const CallObservers& observers_;
  FinishedCall call_;
  std::unique_ptr<service::Request> request_;
  bool is_reported_ = false;
  bool is_cancelled_ = false;
  std::array<char, FinishedCall::kKeyBytes> key_{};
};

// Discards the reply, and reports only whether the call failed. Used for health probes and
// permission checks.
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
