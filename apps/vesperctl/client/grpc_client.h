// A gRPC client of etcd's API, for one thread. It sends many calls at once and in order, which the
// JSON form cannot do. After a failure it continues at the next member.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <span>

#include "apps/vesperctl/client/dialer.h"
#include "net/address/ip_list.h"
#include "net/grpc/call.h"
#include "net/tls/certificates.h"
#include "net/tls/channel.h"

struct nghttp2_session;

namespace vesper::ctl {

class GrpcClient {
 public:
  using Clock = std::chrono::steady_clock;
  struct Times {
    std::chrono::milliseconds silence;   // of a member, until the next one is asked
    std::chrono::milliseconds patience;  // without a reply from any, until a request fails
  };
  // Requires: the addresses are valid. `tls`: for those with https://.
  GrpcClient(std::vector<std::string> members, net::TlsContext tls, Times times);
  ~GrpcClient() { disconnect({}); }
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;

  // Sends this header with each call.
  void use(std::string authorization) { authorization_ = std::move(authorization); }
  // Gets a token for NAME:PASSWORD, and a new one whenever a member refuses it. A cluster without
  // users needs none. Errors: as below.
  Status log_in(std::string_view login);
  // For a stream, which is not repeated. Does nothing before log_in.
  Status renew_token();
  // Whether renew_token can mend a failure with this message. False before log_in.
  bool needs_new_token(std::string_view message) const;

  // Returns the replies. It repeats requests, so they must allow that. A call that fails with
  // `harmless` has an empty reply. Errors, naming the member and its words: kUnavailable (no member
  // has served it in time), kLimit (it is too large), kInvalid (any other refusal).
  Result<std::vector<std::string>> ask_all(const char* method,
                                           std::span<const std::string> requests,
                                           net::GrpcCode harmless = net::GrpcCode::kOk);
  Result<std::string> ask(const char* method, const std::string& request,
                          net::GrpcCode harmless = net::GrpcCode::kOk);

  struct Call {
    std::string request;
    std::size_t sent = 0;
    std::string received;
    std::size_t taken = 0;
    bool keeps_sending = false;
    bool is_over = false;
    net::GrpcError status{net::GrpcCode::kUnavailable, "the call was reset"};

    // The view is valid until the next use of this call or of its client.
    std::optional<std::string_view> take_message();
  };
  // Waits for the end of a call, and does not repeat it. The reply is empty if the call has failed
  // or timed out; the request may still take effect.
  std::string_view reply_to(Call& call);
  // Waits for the next message of a stream. Nullopt: the stream is over.
  std::optional<std::string_view> next_message(Call& call);
  // Its messages arrive while ask or wait runs.
  std::shared_ptr<Call> open(const char* method, std::string_view request) {
    return open(method, request, Call(), Clock::now() + times_.patience);
  }
  // The same, but the sending side stays open: the proxy of etcd 3.4 ends a half-closed watch.
  std::shared_ptr<Call> open_stream(const char* method, std::span<const std::string> requests);
  // Ends all calls. The next one connects again.
  void disconnect(const std::string& why);
  // Returns when something was sent or received, or after a few milliseconds.
  void wait();
  // Called at each wait. It must not use this client.
  std::function<void()> meanwhile = [] {};

 private:
  struct Callbacks;
  // `end`: when to give up connecting.
  std::shared_ptr<Call> open(const char* method, std::string_view request, Call fresh,
                             Clock::time_point end);
  Result<Dialer::Connection> dial(Clock::time_point end);
  Status connect(Clock::time_point end);
  // False: the input is not valid HTTP/2.
  bool receive(std::string_view input);
  void produce();
  void flush();

  std::vector<std::string> members_;  // the first is in use
  const net::TlsContext tls_;
  const Times times_;
  std::string login_request_;  // empty: it does not log in
  std::string authorization_;
  net::Channel channel_;
  std::string ip_;  // where channel_ leads
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, std::shared_ptr<Call>> calls_;  // by stream
  std::string input_;
  std::string output_;
  Clock::time_point active_at_;
};

}  // namespace vesper::ctl
