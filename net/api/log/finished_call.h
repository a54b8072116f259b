// Describes a client's finished request, independently of its protocol. ClientApi passes one
// FinishedCall for each request to every CallObserver, on the event loop's thread.
#pragma once

#include <chrono>
#include <vector>

#include "core/service/replies.h"
#include "net/http/client_address.h"

namespace vesper::net {

enum class CallResult : std::uint8_t {
  kOk,
  kRefused,  // the call was refused or cancelled, and has changed nothing
  kUnknown,  // the call failed or was cancelled, but may have taken effect
};

// Views and pointers are valid only during CallObserver::on_finished.
struct FinishedCall {
  static constexpr std::size_t kKeyBytes = 256;

  // An etcd method such as "Range", or a route such as "PUT /request". Unlike the other views, this
  // view stays valid after on_finished.
  std::string_view method;
  ClientAddress address;
  std::chrono::steady_clock::time_point began;
  std::chrono::steady_clock::time_point ended;
  std::string_view user;          // proved by a token, a password or a certificate; empty: none
  std::string_view claimed_user;  // named by credentials that were refused
  std::string_view key;           // the request's first key, cut at kKeyBytes; may be empty
  bool is_range = false;          // `key` is the start of a range
  bool is_write = false;          // for a transaction: whether either branch writes
  bool is_long_lived = false;     // a stream or a lock, which lasts as long as clients want
  bool is_of_dashboard = false;   // the request has the query ?dashboard
  CallResult result = CallResult::kOk;
  std::uint64_t request_bytes = 0;            // approximate size of the request's keys and values
  std::uint64_t reply_bytes = 0;              // estimated; from a sample, if the reply is long
  std::uint64_t keys_read = 0;                // records or events returned
  std::uint64_t keys_in_range = 0;            // keys in the read ranges, before limits and filters
  const service::RpcError* error = nullptr;   // null if the result is kOk
  const service::Reply* reply = nullptr;      // null for a stream or a failure
  const service::Request* request = nullptr;  // null unless an observer's wants_request() is true

  std::chrono::nanoseconds duration() const { return ended - began; }
};

class CallObserver {
 public:
  virtual ~CallObserver() = default;
  // Called when a call begins. Returning true makes FinishedCall::request available, at the cost of
  // copying the request.
  virtual bool wants_request(const service::Request& /*request*/, bool /*is_write*/) const {
    return false;
  }
  // An implementation must not call back into the service.
  virtual void on_finished(const FinishedCall& call) = 0;
  // Called for each message that an open stream sends.
  virtual void on_streamed(const FinishedCall& /*so_far*/, const service::Reply& /*reply*/) {}
};

using CallObservers = std::vector<CallObserver*>;

}  // namespace vesper::net
