// Serves an HTTP/1 connection. Every connection starts in this protocol. Http1Connection reads one
// request, passes it to the handler, and replies before it handles the next request.
// net/server/connection.h says when Http1Connection's event handlers are called.
//
// A request whose client has left must not change anything. But a client that has closed the
// connection looks like one that has closed only its sending side, and waits for the reply. To tell
// them apart, Http1Connection probes: it sends the first bytes of the reply, which are the same for
// every status. The system of a waiting client acknowledges them; any other resets the connection.
#pragma once

#include "net/http/open_body.h"
#include "net/http1/long_bodies.h"
#include "net/http1/reader.h"
#include "net/http1/reply.h"
#include "net/http1/turns.h"

namespace vesper::net {

// The queues in which one server's connections wait for the server to call them.
struct Http1Queues {
  LongBodies long_bodies;
  Turns turns;                           // waiting for take_turn()
  std::deque<ConnectionId> pipelined;    // waiting for read_pipelined()
  std::deque<ConnectionId> long_values;  // waiting for flush()
};

class Http1Connection {
 public:
  Http1Connection(ServerContext& server, Http1Queues& queues, Transport& transport);
  ~Http1Connection();

  void on_readable();
  void flush();
  void on_deadline();

  void read_pipelined();
  // Resumes a request in kQueued. False: there is still no room for the request's long body.
  bool take_turn();
  // These implement HttpServer's may_wait(), answer() and begin_stream(). Requires: is_waiting().
  bool may_wait();
  void respond(const HttpReply& reply);
  void begin_stream(std::shared_ptr<ServerStream> stream);

  bool is_waiting() const { return state_ == State::kWaiting; }
  bool waits_for(HttpTicket ticket) const { return is_waiting() && ticket.request == requests_; }
  bool sends_pieces() const { return long_reply_ || stream_; }
  bool is_idle() const;
  // What the next protocol takes over when the connection switches protocols.
  std::string unread() const { return std::string(reader_.waiting()); }
  std::shared_ptr<ByteStream> upgrade() const { return upgrade_; }
  std::shared_ptr<ServerStream> stream() const { return stream_; }
  std::size_t body_bytes_max() const {
    return server_.handler.body_bytes_max(reader_.head().target);
  }

  // See HttpServer::on_abandoned().
  std::function<void()> on_abandoned;

 private:
  enum class State : std::uint8_t {
    kPipelined,  // has read ahead into its next request, which waits for its turn
    kHead,       // reads a request's head, or waits for one
    kQueued,     // waits for permission to read a long body
    kBody,       // reads the body
    kProbing,    // has the whole request, and waits for the result of the probe
    kWaiting,    // waits for the handler's answer
    kAnswered,   // has a long reply or a stream, but has not sent the reply's head yet
    kSending,    // sends a long reply or a stream, piece by piece
  };

  bool refuse_failed_handshake();
  void await_head();
  void set_read_timeout();
  void read_request();
  bool read_head();
  bool admit_body();
  // Whether this request's long body may wait beyond HttpLimits::answer_time under overload.
  bool is_patient() const { return server_.handler.is_patient(reader_.head().target); }
  std::chrono::milliseconds queue_time() const;
  bool is_body_open() const {
    return reader_.head().is_chunked && server_.handler.takes_open_body(reader_.head());
  }
  bool take_place(std::size_t bytes);
  void read_body();
  bool needs_probe() const;
  void send_probe();
  void await_probe();
  void check_probe();
  void handle();
  void read_open_body();
  void end_request();
  void refuse(const HttpReply& reply);
  void flush_long_reply();
  void flush_stream();
  void end_pieces();

  ServerContext& server_;
  Http1Queues& queues_;
  Transport& transport_;
  HttpReader reader_;
  State state_ = State::kHead;
  bool has_begun_ = false;       // the head or body has begun, and its timeout is set
  std::uint64_t requests_ = 0;   // handled so far
  bool is_half_closed_ = false;  // the client has hung up, but has acknowledged a probe
  LoopTime probed_at_;           // when the current request entered kProbing
  ReplyForm form_;
  std::optional<LoopTime> queued_at_;  // when the current request entered kQueued, if it did
  // What the current request uses of the budgets.
  std::optional<Budget::Share> body_;
  std::optional<Budget::Share> waiting_;
  std::optional<LongBodies::Place> place_;
  // At most one of these follows the head of a reply.
  std::unique_ptr<const HttpReply> long_reply_;  // has a long_body
  std::shared_ptr<ServerStream> stream_;
  std::shared_ptr<ByteStream> upgrade_;
  std::optional<OpenBody> open_body_;  // feeds stream_ until the request's body ends
};

}  // namespace vesper::net
