// A gRPC call as its handler sees it. GrpcSession makes it, and moves it through its states.
#pragma once

#include "net/http/server_stream.h"

namespace vesper::net {

inline constexpr std::size_t kGrpcCodes = 17;

using service::deadline_exceeded;
using service::timed_out;
using service::too_many_requests;
GrpcError not_one_message();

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
  // Until the client's deadline. While the handler has the call, it keeps that deadline.
  // Requires: the call is not over.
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
    kStreaming,
    kOver
  };

  GrpcSession* session_;  // valid unless it is over
  const std::int32_t id_;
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
  bool is_gzip_ = false;  // those of its messages that are compressed
  bool has_origin_ = false;
  bool needs_leader_ = false;
  LoopTime deadline_ = kNever;  // the client's
  LoopTime stalls_at_;          // unless the client has sent the request, or read on
  std::string bytes_;           // the request; later the next part of the reply
  std::size_t sent_ = 0;        // of bytes_
  LoopTime read_at_;            // when its output began to wait, or the client last read on
  std::size_t taken_ = 0;       // bytes of rest_ since then
  std::shared_ptr<LongReply> rest_;
  std::shared_ptr<ServerStream> stream_;  // in kStreaming
  std::string input_;                     // the start of its next request; in kQueued, all input
};

}  // namespace vesper::net
