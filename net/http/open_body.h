// Splits a request's body into JSON objects while the body is still arriving, and passes each
// object to a stream at once. OpenBody only counts braces, and leaves syntax errors to the stream.
// The limits on a body's size and time apply to each object. The request's connection owns it.
#pragma once

#include "net/http/server_context.h"
#include "net/http/server_stream.h"

namespace vesper::net {

class OpenBody {
 public:
  // The most messages that the event loop takes from one body in one round. The limit applies to a
  // body that arrives whole, too.
  static constexpr std::size_t kMessagesMax = 1024;

  // `stream` must have begun, and must outlive this object.
  OpenBody(ServerContext& server, std::shared_ptr<HttpClients::Client> client, ServerStream& stream,
           std::size_t message_bytes_max);

  void feed(std::string_view bytes);
  void end();
  // When the first message, or the rest of a message that has begun, is overdue.
  LoopTime deadline() const { return stream_.is_finished() ? kNever : deadline_; }
  // Call it when the server reads again after a pause, which is not the client's fault.
  void restart_timeout();
  // Fails the stream if the deadline has passed.
  void expire();

 private:
  bool ends_message(char next);
  void pass_on();

  const ServerContext& server_;
  RequestShares shares_;
  ServerStream& stream_;
  const std::size_t message_bytes_max_;
  LoopTime deadline_;
  std::string message_;
  bool has_passed_on_ = false;
  std::size_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

}  // namespace vesper::net
