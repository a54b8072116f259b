// One client connection with a non-blocking socket. It holds the part of a request that has
// arrived, the replies that are not sent yet, and the state between the two. It only reads and
// writes; HttpServer owns it and decides what to do.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "net/http/clients.h"
#include "net/http/dialog.h"
#include "net/http/long_bodies.h"
#include "net/http/message.h"
#include "net/http/reader.h"
#include "net/http/reply.h"
#include "net/http/unsent_values.h"
#include "net/loop/event_loop.h"
#include "net/tls/channel.h"

namespace vesper::net {

class HttpConnection : public EventLoop::Source {
 public:
  // Makes the decisions, on the loop's thread.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_ready(HttpConnection& connection, std::uint32_t events) = 0;
  };

  enum class State : std::uint8_t {
    kHead,       // reads a request's head, or waits for one
    kPipelined,  // has read ahead into its next request, which waits for its turn
    kQueued,     // waits for permission to read a long body
    kBody,       // reads the body
    kWaiting,    // waits for the reply
    kAbandoned,  // the socket is closed, but its request still counts until it is answered
    kMeasuring,  // finds the length of a long reply, or waits for the first message of a dialog
    kProducing,  // sends it
    kGrpc,       // HTTP/2
    kStream,     // upgraded, no longer HTTP
    kClosing,    // closes after its output is sent, or lingers if the client has sent more
    kRefusing,   // lingers after its output is sent
    kLingering,  // the client reads the last reply; further input is dropped
    kClosed,
  };

  using Client = std::shared_ptr<HttpClients::Client>;
  HttpConnection(Owner& owner, HttpTicket ticket, Channel accepted, const HttpLimits& limits,
                 HttpBudgets& budgets, Client from, bool is_in_kept_place)
      : channel(std::move(accepted)),
        reader(limits),
        client(std::move(from)),
        seat(is_in_kept_place ? budgets.peer_connections : budgets.connections,
             is_in_kept_place ? client->peer_connections : client->connections),
        waits(budgets.requests, client->requests),
        unsent(budgets.replies, client->replies),
        ticket_(ticket),
        is_in_kept_place_(is_in_kept_place),
        owner_(&owner) {}

  void on_ready(std::uint32_t events) override { owner_->on_ready(*this, events); }

  // Requires: no request of HTTP/1 is in progress, and it is not in a kept place.
  void count_for(Client other) {
    seat.move_to(other->connections);
    waits.move_to(other->requests);
    unsent.move_to(other->replies);
    client = std::move(other);
  }

  // Sends as much of the replies as the socket accepts. Returns as Channel::send.
  std::optional<std::size_t> send();
  bool has_output() const {
    return channel.held() > 0 ||
           sent_ < output.size() + (value ? value->bytes.size() : 0) + rest.size();
  }
  // The memory of the replies that are not sent, without a long value.
  std::size_t output_memory() const { return output.size() + channel.held(); }
  bool is_open() const { return channel.is_open(); }
  // Identifies the connection; its `request` is 0.
  HttpTicket ticket() const { return ticket_; }

  // Whether it is one of the connections reserved for other nodes (HttpLimits::peer_connections).
  bool is_in_kept_place() const { return is_in_kept_place_; }
  // Whether another node has proved itself on it.
  bool is_trusted() const { return stream != nullptr && stream->is_trusted(); }

  State state = State::kHead;
  Channel channel;
  HttpReader reader;
  std::string output;
  std::shared_ptr<const UnsentValues::Value> value;  // the last reply's long value, after `output`
  std::string rest;                                  // the text of that reply after `value`
  Client client;
  Budget::Share seat;                      // 1 while it is open
  Budget::Share waits;                     // 1 while a request waits for its reply
  Budget::Share unsent;                    // budget of `output` for slow clients
  ReplyForm form;                          // of the current request
  std::optional<Budget::Share> share;      // budget for its body, or for a stream's input
  std::optional<LongBodies::Place> place;  // its place, if its body is long
  std::shared_ptr<ByteStream> stream;      // in state kStream
  std::shared_ptr<LongReply> long_reply;   // in states kMeasuring and kProducing
  std::shared_ptr<Dialog> dialog;          // instead of long_reply
  std::unique_ptr<GrpcSession> grpc;       // in state kGrpc
  LoopTime active_at;                      // when a request or a reply last made progress
  LoopTime deadline = kNever;
  LoopTime armed = kNever;     // time of its entry in HttpConnections::armed_
  std::uint32_t watched = 0;   // epoll events that it waits for
  std::uint64_t requests = 0;  // handled so far
  bool has_begun = false;      // the head or body has begun, and its deadline is set
  bool is_postponed = false;   // it is in HttpServer::postponed_
  bool is_touched = false;     // the end of the round will process it

 private:
  HttpTicket ticket_;
  bool is_in_kept_place_;
  Owner* owner_;
  std::size_t sent_ = 0;  // bytes of output, value and rest
};

}  // namespace vesper::net
