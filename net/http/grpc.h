// gRPC on one HTTP/2 connection: calls with one request and one reply, and dialogs (dialog.h).
// nghttp2 does the framing, header compression, flow control and pings. This class has no socket:
// HttpServer passes the bytes in and out. Calls count in the same budgets as requests of HTTP/1.
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <unordered_map>

#include "net/http/clients.h"
#include "net/http/message.h"
#include "net/http/retry_guard.h"
#include "net/http/session_memory.h"

struct nghttp2_session;

namespace vesper::net {

// Every HTTP/2 connection begins with it, and no valid request of HTTP/1 does.
inline constexpr std::string_view kHttp2Start = "PRI * HTTP/2.0\r\n";

using GrpcCode = service::Code;
using GrpcError = service::RpcError;
inline constexpr std::size_t kGrpcCodes = 17;

using service::deadline_exceeded;
using service::timed_out;
using service::too_many_requests;
GrpcError not_one_message();
// What comes before a message of this size.
void append_grpc_prefix(std::size_t size, std::string& out);

class GrpcSession;

// One call. It counts against its client's shares for as long as the handler keeps it, even if the
// client has cancelled it.
class GrpcCall {
 public:
  GrpcCall(GrpcSession& session, std::int32_t stream);

  std::string_view method() const { return method_; }
  // Valid until HttpHandler::on_call returns.
  std::string_view request() const { return std::string_view(bytes_).substr(kPrefixBytes); }
  // The client wants an error at once if the node knows no leader.
  bool needs_leader() const { return needs_leader_; }
  const Credentials& credentials() const { return credentials_; }
  // Whether the client still waits for the handler's answer.
  bool is_waiting() const { return state_ == State::kWaiting; }
  // Until the client's deadline. While the handler has the call, it keeps that deadline.
  std::optional<std::chrono::nanoseconds> time_left() const;
  LoopTime began() const { return began_; }
  // How it has ended.
  GrpcCode code() const { return code_; }

  // The handler sets it when it begins a write, and again if the write is refused.
  void set_effect(Effect effect) { effect_ = effect; }
  Effect effect() const;

  // These do nothing if the call is over.
  void reply(std::string_view message);
  void reply(std::shared_ptr<LongReply> message);
  void fail(const GrpcError& error);
  // Called if the call ends before the handler has answered.
  std::function<void()> on_cancel;

 private:
  friend class GrpcSession;
  static constexpr std::size_t kPrefixBytes = 5;  // of a message: u8 compressed, u32 length
  enum class State : std::uint8_t {
    kQueued,
    kReceiving,
    kWaiting,
    kMeasuring,
    kSending,
    kTalking,
    kOver
  };

  GrpcSession* session_;  // valid unless it is over
  const std::int32_t stream_;
  std::shared_ptr<HttpClients::Client> client_;
  Budget::Share body_;
  Budget::Share unsent_;
  const LoopTime began_;
  GrpcCode code_ = GrpcCode::kCancelled;
  State state_ = State::kReceiving;
  Effect effect_ = Effect::kNone;
  bool has_response_ = false;  // nghttp2 has its headers
  bool is_answered_ = false;   // and has sent them
  std::string method_;
  Credentials credentials_;
  bool has_slot_ = false;
  bool has_all_input_ = false;
  bool is_post_ = false;
  bool is_grpc_ = false;
  bool has_token_ = false;
  bool has_origin_ = false;
  bool needs_leader_ = false;
  LoopTime deadline_ = kNever;  // the client's
  LoopTime stalls_at_;          // unless the client has sent the request, or read on
  std::string bytes_;           // the request; later the next part of the reply
  std::size_t sent_ = 0;        // of bytes_
  std::shared_ptr<LongReply> rest_;
  std::shared_ptr<Dialog> dialog_;  // in kTalking
  std::string input_;               // the start of its next request; in kQueued, all input
};

class GrpcSession {
 public:
  // All references must outlive the session.
  struct Context {
    const EventLoop& loop;
    const HttpLimits& limits;
    HttpBudgets& budgets;
    HttpHandler& handler;
    const std::shared_ptr<HttpClients::Client>& client;  // `identify` may change it
    std::function<void()> on_output;                     // there is something to send
    std::function<Credentials(std::string_view authorization)> identify;
  };
  explicit GrpcSession(Context context);
  // Cancels its calls.
  ~GrpcSession();
  GrpcSession(const GrpcSession&) = delete;
  GrpcSession& operator=(const GrpcSession&) = delete;

  // False: close the connection at once.
  bool receive(std::string_view bytes);
  // Appends frames until `out` has about `bytes` bytes. False: close the connection at once.
  bool produce(std::size_t bytes, std::string& out);
  bool has_more() const;
  // False: do not read from the connection until there is output again.
  bool wants_input() const;
  // It will be used soon.
  void prefetch() const;
  // Close the connection when all is sent.
  bool is_over() const;
  bool has_calls() const { return !calls_.empty(); }
  // Whether a call waits for the server.
  bool is_busy() const { return waiting_ > 0 || !measuring_.empty(); }

  // Tells the client to begin no more calls here. Those in progress continue.
  void go_away();
  // Ends the calls whose time is over. No time ends before next_deadline().
  void expire();
  LoopTime next_deadline() const { return expires_at_; }

 private:
  friend class GrpcCall;
  struct Callbacks;
  using State = GrpcCall::State;
  // What an open call counts in the budget for bodies, in addition to its request.
  static constexpr std::size_t kCallBytes = 1024;
  static constexpr std::size_t kPartBytes = 16 * 1024;  // of a long reply: one frame

  // Both require that the message's prefix is there.
  static std::size_t announced_length(std::string_view message);
  static std::optional<GrpcError> refusal_of(std::string_view message);
  GrpcCall* find(std::int32_t stream) const;
  bool on_open(std::int32_t stream);
  void on_header(GrpcCall& call, std::string_view name, std::string_view value);
  void on_headers_end(GrpcCall& call);
  void on_data(GrpcCall& call, std::string_view bytes);
  void on_input_end(GrpcCall& call);
  void on_request_end(GrpcCall& call);
  void cancel(GrpcCall& call);
  void count_abandoned();
  void send_goaway(std::uint32_t code);

  void enter(GrpcCall& call, State state);
  void send_error(GrpcCall& call, const GrpcError& error, std::string_view status = "200");
  void send_status(GrpcCall& call, const std::optional<GrpcError>& error,
                   std::string_view status = "200");
  void begin_reply(GrpcCall& call, std::size_t size, std::string_view start);
  void send_headers(GrpcCall& call);
  bool hold_reply(GrpcCall& call);
  void measure_next();
  std::optional<std::string_view> next_part(GrpcCall& call, std::size_t most);

  // grpc_admission.cc
  void run_or_queue(GrpcCall& call);
  void run(GrpcCall& call);
  void free_slot(GrpcCall& call);
  void feed_queued(GrpcCall& call, std::string_view bytes);
  bool can_run_queued() const;
  void run_queued();
  void refuse_queued();

  // grpc_dialogs.cc
  void begin_dialog(GrpcCall& call, std::shared_ptr<Dialog> dialog);
  void on_dialog_output(GrpcCall& call);
  void await_reader(GrpcCall& call);
  void feed_dialog(GrpcCall& call, std::string_view bytes);
  std::optional<std::string_view> next_of_dialog(GrpcCall& call, std::size_t most);

  const Context context_;
  RetryGuard guard_;
  SessionMemory memory_;
  nghttp2_session* session_ = nullptr;
  std::unordered_map<std::int32_t, std::shared_ptr<GrpcCall>> calls_;  // by stream
  std::deque<std::int32_t> measuring_;
  std::set<std::int32_t> queued_;  // calls in that state
  std::size_t queued_bytes_ = 0;   // of their requests
  std::size_t slots_ = 0;          // in use
  std::size_t at_node_ = 0;        // calls in State::kWaiting
  std::size_t waiting_ = 0;        // the same, and dialogs
  LoopTime progress_at_;           // when the client last took a part of a long reply
  LoopTime expires_at_ = kNever;
  LoopTime abandoned_until_;  // when the leaky bucket of abandoned calls is empty
};

}  // namespace vesper::net
