// The clients of the transport test, each with one connection. They judge how each call ends, and
// know when grpc-go and clientv3 would repeat it (net/PROTOCOLS.md, "Retries by gRPC clients").
#pragma once

#include <nghttp2/nghttp2.h>

#include "net/tls/channel.h"
#include "tests/net/transport/trial.h"

namespace vesper::transport_test {

enum class Stall : std::uint8_t { kNone, kWindows, kReading, kWriting };

class ModelClient {
 public:
  ModelClient(Trial& trial, net::Channel channel) : trial_(trial), channel_(std::move(channel)) {}
  virtual ~ModelClient() = default;

  // Writes and reads once. False: no byte has moved.
  bool exchange();
  bool is_open() const { return channel_.is_open(); }
  void set_stall(Stall stall) { stall_ = stall; }
  void on_time_passed(LoopTime::duration time);
  // Closes the connection, and abandons the open calls.
  virtual void leave() = 0;

 protected:
  virtual void on_input(const std::string& bytes) = 0;
  virtual void on_server_closed() = 0;
  virtual void produce() {}
  bool may_be_dropped() const;

  Trial& trial_;
  net::Channel channel_;
  std::string output_;
  bool ends_output_ = false;  // shuts down its sending side when output_ is sent
  Stall stall_ = Stall::kNone;
  LoopTime::duration stalled_{};  // the total time spent in stalls of any kind
  LoopTime::duration socket_stalled_{};
};

// Makes one request.
class Http1Client final : public ModelClient {
 public:
  Http1Client(Trial& trial, net::Channel channel, Call& call);
  void leave() override;

 private:
  void on_input(const std::string& bytes) override { input_ += bytes; }
  void on_server_closed() override;

  Call& call_;
  std::string input_;
};

// Sends so many messages in a chunked body without waiting for replies, and then ends the body.
class OpenBodyClient final : public ModelClient {
 public:
  OpenBodyClient(Trial& trial, net::Channel channel, std::size_t messages);
  void leave() override { channel_.close(); }

 private:
  void on_input(const std::string& bytes) override { input_ += bytes; }
  void on_server_closed() override;

  const std::size_t messages_;
  std::string input_;
};

class GrpcClient final : public ModelClient {
 public:
  GrpcClient(Trial& trial, net::Channel channel);
  ~GrpcClient() override { nghttp2_session_del(session_); }

  bool takes_calls() const { return is_open() && !has_goaway_; }
  // Starts `call`, and returns its HTTP/2 stream id.
  std::int32_t begin(Call& call);
  void cancel(std::int32_t id);
  void cancel_any();
  // Opens a stream, and resets it before any request.
  void open_and_reset();
  void leave() override;

 private:
  struct Callbacks;
  struct Stream {
    Call& call;
    LoopTime::duration stalled_before;
    std::string output;
    std::string input;
    bool has_headers = false;  // response headers have arrived, separately from the status
    bool has_replies = false;
    std::optional<RpcError> status;
  };

  void on_input(const std::string& bytes) override;
  void on_server_closed() override;
  void produce() override;
  std::int32_t submit(const Method& method, const Headers& metadata);
  Stream* find(std::int32_t id);
  void on_data(Stream& stream, std::string_view bytes);
  void on_status(Stream& stream);
  void on_reset(Stream& stream, std::uint32_t code);
  void on_goaway(const nghttp2_goaway& frame);
  void check_abort(const Stream& stream) const;
  void repeat(Call& call);
  void end(std::int32_t id) { streams_.extract(id).mapped().call.has_ended = true; }

  nghttp2_session* session_ = nullptr;
  const LoopTime began_ = trial_.clock;
  std::map<std::int32_t, Stream> streams_;
  // The stream id and size of each received chunk of data that still uses up flow-control window.
  std::vector<std::pair<std::int32_t, std::size_t>> unacknowledged_;
  std::size_t resets_ = 0;
  bool has_goaway_ = false;
};

// How many unanswered calls one connection may cancel in a burst (apps/manual/operate/size.md).
inline constexpr std::size_t kAllowedResets = 10'000;

}  // namespace vesper::transport_test
