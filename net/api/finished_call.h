// What is known about a client's request when it is over, whatever its protocol. ClientApi passes
// it to its observers once for each request, on the loop's thread.
#pragma once

#include <chrono>
#include <vector>

#include "core/service/replies.h"
#include "net/http/client_address.h"

namespace vesper::net {

enum class CallResult : std::uint8_t {
  kOk,
  kRefused,  // or cancelled; it has changed nothing
  kUnknown,  // it has failed or was cancelled, but may have taken effect
};

// Views and pointers are valid only during CallObserver::on_finished.
struct FinishedCall {
  static constexpr std::size_t kKeyBytes = 256;

  std::string_view method;  // etcd's, such as "Range", or a route: "PUT /request". Stays valid
  ClientAddress address;
  std::chrono::steady_clock::time_point began;
  std::chrono::steady_clock::time_point ended;
  std::string_view user;          // proved by a token, a password or a certificate; empty: none
  std::string_view claimed_user;  // named by credentials that were refused
  std::string_view key;           // the first that it names, cut at kKeyBytes; empty: none
  bool is_range = false;          // `key` is the start of a range
  bool is_write = false;          // it asks for a change; a transaction, in any branch
  bool is_long_lived = false;     // a stream or a lock: its duration is up to clients
  CallResult result = CallResult::kOk;
  std::uint64_t request_bytes = 0;            // about those of its keys and values
  std::uint64_t reply_bytes = 0;              // the same; for many keys, estimated from a sample
  std::uint64_t keys_read = 0;                // returned, as records or events
  std::uint64_t keys_in_range = 0;            // of its reads, whatever their limits and filters
  const service::RpcError* error = nullptr;   // null if the result is kOk
  const service::Reply* reply = nullptr;      // with the revision; null for a stream or a failure
  const service::Request* request = nullptr;  // null unless an observer wants it

  std::chrono::nanoseconds duration() const { return ended - began; }
};

class CallObserver {
 public:
  virtual ~CallObserver() = default;
  // Asked when a call begins. True costs a copy of the request.
  virtual bool wants_request(const service::Request& /*request*/, bool /*is_write*/) const {
    return false;
  }
  // It must not call the service.
  virtual void on_finished(const FinishedCall& call) = 0;
  // For each message of a stream, which is not over yet.
  virtual void on_streamed(const FinishedCall& /*so_far*/, const service::Reply& /*reply*/) {}
};

using CallObservers = std::vector<CallObserver*>;

}  // namespace vesper::net
