// Tracks the state and the timeouts of one gRPC call. The handler uses the public methods.
// GrpcSession creates each GrpcCall, and forwards the events of the call's HTTP/2 stream.
#pragma once

#include "net/grpc/call_head.h"
#include "net/grpc/call_input.h"
#include "net/grpc/call_output.h"
#include "net/grpc/framer.h"

namespace vesper::net {

inline constexpr std::size_t kGrpcCodes = 17;

using service::deadline_exceeded;
using service::timed_out;
using service::too_many_requests;

class GrpcSession;
struct CallContext;

// A call is charged to its client's memory budgets for as long as the handler holds the GrpcCall,
// even if the client has cancelled the call.
class GrpcCall : public std::enable_shared_from_this<GrpcCall> {
 public:
  GrpcCall(GrpcSession& session, std::int32_t stream);
  ~GrpcCall();

  std::string_view method() const { return head_.method; }
  // Valid until HttpHandler::on_call returns.
  std::string_view request() const { return input_.message(); }
  // Whether the client has asked that the call fail at once if the node knows no leader.
  bool needs_leader() const { return head_.needs_leader; }
  // Whether the call has the metadata that only etcd's Go client sends.
  bool is_of_go_client() const { return head_.is_of_go_client; }
  const Credentials& credentials() const { return head_.credentials; }
  // The time until the client's deadline, if there is one. The handler must enforce that deadline
  // until it answers. Requires: the call is not over.
  std::optional<std::chrono::nanoseconds> time_left() const;
  LoopTime began() const { return began_; }
  // The status with which the call has ended.
  GrpcCode code() const { return code_; }

  // Records whether the call may have changed the store. The handler sets the effect when it begins
  // a write, and resets it if the write is refused.
  void set_effect(Effect effect) { effect_ = effect; }
  Effect effect() const;

  // The handler answers once, with reply() or fail(). These functions do nothing if the call is
  // over.
  void reply(std::string_view message);
  void reply(std::shared_ptr<LongReply> message);
  void fail(const GrpcError& error);
  // Called if the call ends before the handler has answered.
  std::function<void()> on_cancel;

 private:
  friend class GrpcSession;
  enum class State : std::uint8_t {
    kQueued,
    kReceiving,
    kWaiting,
    kMeasuring,
    kSending,
    kStreaming,
    kOver
  };

  GrpcCall(CallContext& context, std::int32_t stream);

  // --- For the session ---
  // False: the session must refuse the call.
  bool open();
  bool is_grpc() const { return head_.is_grpc; }
  // The four on_* functions that follow require takes_input().
  bool takes_input() const {
    return stream_ || state_ == State::kReceiving || state_ == State::kQueued;
  }
  void on_header(std::string_view name, std::string_view value);
  void on_headers_end();
  void on_data(std::string_view bytes);
  void on_input_end();
  void run_queued();
  void measure();
  GrpcFramer::Flow take_part(std::size_t most, io::Output out);
  void on_answered() { is_answered_ = true; }
  bool is_answered() const { return is_answered_; }
  void expire();
  void shed(LoopTime stalled_since);
  void cancel();

  // --- Internal steps ---
  bool may_enter(State state) const;
  void enter(State state);
  bool takes_answer() const;
  void run();
  void free_slot();
  CallInput::Rules input_rules() const;
  bool hold_reply();
  void begin_reply(std::string_view start);
  void on_stream_output();
  void offer_output();
  bool has_output() const { return !output_.is_empty() || (stream_ && stream_->has_output()); }
  void send_error(const GrpcError& error, std::string_view http_status = "200");
  void send_status(const std::optional<GrpcError>& error, std::string_view http_status = "200");
  void set_timeout(std::chrono::milliseconds time);
  void await_reader();
  void on_part_taken();
  void abort();

  CallContext& context_;  // may dangle once the state is kOver
  const std::int32_t id_;
  std::shared_ptr<HttpClients::Client> client_;
  const LoopTime began_;
  CallHead head_;
  CallInput input_;
  CallOutput output_;
  GrpcCode code_ = GrpcCode::kCancelled;
  State state_ = State::kReceiving;
  Effect effect_ = Effect::kNone;
  bool has_slot_ = false;
  bool has_all_input_ = false;
  bool has_response_ = false;  // the response's headers have been passed to the framer
  bool is_answered_ = false;   // the framer has sent those headers
  LoopTime stalls_at_;         // when the call times out if it makes no progress
  LoopTime read_at_;           // when the client last read output, or output became ready
  std::shared_ptr<ServerStream> stream_;  // set only in State::kStreaming
};

}  // namespace vesper::net
