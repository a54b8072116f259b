// One call over a WebSocket. Each message of the client is a request to the stream, and each line
// of the stream is a message to the client. wslay does the frames, the pings and the closing.
// net/server/connection.h explains its events.
#pragma once

#include "net/http/server_stream.h"
#include "net/http/transport.h"

struct wslay_event_context;

namespace vesper::net {

class WebSocketConnection {
 public:
  WebSocketConnection(ServerContext& server, Transport& transport,
                      std::shared_ptr<ServerStream> stream, std::size_t message_bytes_max,
                      std::string input);
  ~WebSocketConnection();
  WebSocketConnection(const WebSocketConnection&) = delete;
  WebSocketConnection& operator=(const WebSocketConnection&) = delete;

  void on_readable();
  void flush();
  void on_deadline() { transport_.close(); }

 private:
  struct Callbacks;

  void on_part(std::string_view part);
  void on_message();
  void close_with(std::uint16_t code, std::string_view reason = {});
  // These two return false if the connection must be closed at once.
  bool receive();
  bool produce();
  void take_lines();

  ServerContext& server_;
  Transport& transport_;
  const std::shared_ptr<ServerStream> stream_;
  const std::size_t message_bytes_max_;
  wslay_event_context* frames_ = nullptr;

  std::string input_;
  std::string_view unread_;  // of input_, while wslay reads it
  bool is_control_frame_ = false;
  std::string message_;     // as far as it has arrived
  std::size_t joined_ = 0;  // so much of it is from earlier messages
  Budget::Share message_share_;
  LoopTime message_due_;  // of the first message, and of one that has begun

  std::string lines_;       // the last may be incomplete
  std::size_t framed_ = 0;  // of these, during produce()
  bool has_replied_ = false;
  bool has_all_lines_ = false;
  bool is_in_line_ = false;  // wslay has begun its message
};

}  // namespace vesper::net
