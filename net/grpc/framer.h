// Reads and writes the HTTP/2 frames of one gRPC connection. nghttp2 does the framing, header
// compression, flow control and pings. GrpcFramer knows streams only by their ids, and leaves the
// state of calls to its Listener. It never sends a frame that RetryGuard (retry_guard.h) forbids.
#pragma once

#include "net/grpc/retry_guard.h"
#include "net/http/server_stream.h"

struct nghttp2_session;

namespace vesper::net {

class GrpcFramer {
 public:
  using Id = std::int32_t;
  // A reply's state after Listener::take_part(). kWaits: no further part is ready until resume().
  // kBroken: the stream is reset.
  enum class Flow : std::uint8_t { kGoesOn, kWaits, kEnded, kBroken };

  class Listener {
   public:
    virtual ~Listener() = default;
    // False: the stream is refused.
    virtual bool on_open(Id id) = 0;
    virtual void on_header(Id id, std::string_view name, std::string_view value) = 0;
    virtual void on_headers_end(Id id) = 0;
    virtual void on_data(Id id, std::string_view bytes) = 0;
    virtual void on_input_end(Id id) = 0;
    virtual void on_answered(Id id) = 0;
    // True: the stream has closed before its call was answered.
    virtual bool on_close(Id id) = 0;
    virtual Effect effect_of(Id id) const = 0;
    // Appends at most `most` bytes of a reply. Must send the trailers before it returns kEnded.
    virtual Flow take_part(Id id, std::size_t most, io::Output out) = 0;
  };

  // `loop` and `listener` must outlive the framer.
  GrpcFramer(const Reactor& loop, Listener& listener);
  ~GrpcFramer();
  GrpcFramer(const GrpcFramer&) = delete;
  GrpcFramer& operator=(const GrpcFramer&) = delete;

  // receive() parses input. produce() appends frames until `out` has about `bytes` bytes. If either
  // returns false, the caller must close the connection at once.
  bool receive(std::string_view bytes);
  bool produce(std::size_t bytes, io::Output out);
  bool wants_input() const;
  bool has_output() const;
  void go_away();
  // Closes in two steps (RFC 9113 section 6.8): a first GOAWAY excludes no call, and go_away()
  // follows one round trip later. So the calls that are already on their way get their answers.
  void announce_goaway();
  void ping();
  nghttp2_session& session() { return *session_; }

  // False: a GOAWAY excludes this new stream, so its call must not begin.
  bool admit(Id id) { return guard_.admit(id); }
  bool has_window(Id id) const;
  // Sends the headers, and then asks the listener for the reply's bytes with take_part().
  void begin_reply(Id id);
  void resume(Id id);
  // `cause`: the text of the trailer vesper-cause; empty: no such trailer.
  void send_trailers(Id id, const GrpcError& status, std::string_view cause);
  // Answers with a status alone, instead of begin_reply(), resume() and send_trailers().
  // `http_status` is not copied, so it must be a string constant.
  void send_only_status(Id id, const GrpcError& status, std::string_view cause, Effect effect,
                        std::string_view http_status);
  // These functions reset a stream: refuse() with REFUSED_STREAM, fail() with INTERNAL_ERROR, and
  // cancel() with CANCEL, or with INTERNAL_ERROR if the call may have taken effect. After refuse(),
  // clients send the call to another node.
  void refuse(Id id);
  void cancel(Id id, Effect effect);
  void fail(Id id);

 private:
  struct Callbacks;
  void count_abandoned();
  void send_goaway(std::uint32_t code);

  const Reactor& loop_;
  Listener& listener_;
  RetryGuard guard_;
  nghttp2_session* session_ = nullptr;
  bool has_announced_goaway_ = false;
  struct {
    const io::Output* to = nullptr;
    std::size_t wanted = 0;
    std::size_t frame = 0;    // where the header of the current DATA frame belongs in the text
  } output_;                  // valid during produce()
  LoopTime abandoned_until_;  // when the leaky bucket of count_abandoned() will be empty
};

}  // namespace vesper::net
