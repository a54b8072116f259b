// gRPC on one HTTP/2 connection: unary calls and streams. nghttp2 does the framing, header
// compression, flow control and pings. This class has no socket: GrpcConnection passes the bytes in
// and out. Calls count in the same budgets as requests of HTTP/1.
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <unordered_map>

#include "net/grpc/call.h"
#include "net/grpc/decompressor.h"
#include "net/grpc/http_streams.h"
#include "net/grpc/retry_guard.h"

struct nghttp2_session;

namespace vesper::net {

class GrpcSession {
 public:
  // All references must outlive the session.
  struct Context {
    const Reactor& loop;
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

  // From now on it also serves requests that are not gRPC. Both must outlive the session.
  void serve_http(ServerContext& server, Transport& transport) {
    http_ = std::make_unique<HttpStreams>(server, transport, *session_);
  }
  HttpStreams* http() const { return http_.get(); }

  // False: close the connection at once.
  bool receive(std::string_view bytes);
  // Appends frames until `out` has about `bytes` bytes. False: close the connection at once.
  bool produce(std::size_t bytes, std::string& out);
  bool has_more() const;
  // False: do not read from the connection until there is output again.
  bool wants_input() const;
  // Close the connection when all is sent.
  bool is_over() const;
  bool has_calls() const { return !calls_.empty() || has_http_requests(); }
  // Whether a call waits for the server.
  bool is_busy() const { return waiting_ > 0 || !measuring_.empty() || has_http_requests(); }

  // Tells the client to begin no more calls here. Those in progress continue.
  void go_away();
  // Ends the calls whose time is over. No time ends before next_deadline().
  void expire();
  LoopTime next_deadline() const {
    return http_ ? std::min(expires_at_, http_->next_deadline()) : expires_at_;
  }
  // Ends calls whose clients have not read since then, until the budget for replies has room.
  void shed(LoopTime stalled_since);

 private:
  friend class GrpcCall;
  struct Callbacks;
  using State = GrpcCall::State;
  // What an open call counts in the budget for bodies, in addition to its request.
  static constexpr std::size_t kCallBytes = 1024;
  static constexpr std::size_t kPartBytes = 16 * 1024;  // of a long reply: one frame

  // Both require that the message's prefix is there.
  static std::size_t announced_length(std::string_view message);
  std::optional<GrpcError> refusal_of(const GrpcCall& call, std::string_view message) const;
  GrpcCall* find(std::int32_t stream) const;
  bool has_http_requests() const { return http_ && !http_->is_empty(); }
  bool on_open(std::int32_t stream);
  void on_header(GrpcCall& call, std::string_view name, std::string_view value);
  void on_headers_end(GrpcCall& call);
  void on_data(GrpcCall& call, std::string_view bytes);
  void on_input_end(GrpcCall& call);
  void on_request_end(GrpcCall& call);
  void cancel(GrpcCall& call);
  void abort(GrpcCall& call);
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
  bool write_rest(GrpcCall& call, std::size_t bytes, std::string& out);
  std::optional<std::size_t> take_part(GrpcCall& call, std::size_t most, std::string& out);

  void run_or_queue(GrpcCall& call);
  void run(GrpcCall& call);
  void free_slot(GrpcCall& call);
  void feed_queued(GrpcCall& call, std::string_view bytes);
  bool can_run_queued() const;
  void run_queued();
  void refuse_queued();

  void begin_stream(GrpcCall& call, std::shared_ptr<ServerStream> stream);
  void on_stream_output(GrpcCall& call);
  void await_reader(GrpcCall& call);
  void feed_stream(GrpcCall& call, std::string_view bytes);
  void pass_to_stream(GrpcCall& call, std::string_view message);

  const Context context_;
  Decompressor decompressor_;
  RetryGuard guard_;
  nghttp2_session* session_ = nullptr;
  struct {
    std::string* text = nullptr;
    std::size_t wanted = 0;
  } output_;  // valid during produce()
  std::unique_ptr<HttpStreams> http_;
  std::unordered_map<std::int32_t, std::shared_ptr<GrpcCall>> calls_;  // by stream
  std::deque<std::int32_t> measuring_;
  std::set<std::int32_t> queued_;  // calls in that state
  std::size_t queued_bytes_ = 0;   // of their requests
  std::size_t slots_ = 0;          // in use
  std::size_t at_node_ = 0;        // calls in State::kWaiting
  std::size_t waiting_ = 0;        // the same, and streams
  LoopTime progress_at_;           // when the client last took a part of a long reply
  LoopTime sent_at_;               // or of any reply
  LoopTime expires_at_ = kNever;
  LoopTime abandoned_until_;  // when the leaky bucket of abandoned calls is empty
};

}  // namespace vesper::net
