// What all gRPC calls of one connection share. GrpcSession owns it and works through its queues.
#pragma once

#include "net/grpc/call_slots.h"
#include "net/grpc/decompressor.h"
#include "net/grpc/framer.h"

namespace vesper::net {

// All references must outlive the session.
struct GrpcContext {
  const Reactor& loop;
  const HttpLimits& limits;
  HttpBudgets& budgets;
  HttpHandler& handler;
  const std::shared_ptr<HttpClients::Client>& client;  // `identify` may change it
  std::function<void()> on_output;                     // there is something to send
  std::function<Credentials(std::string_view authorization)> identify;
};

struct CallContext : GrpcContext {
  CallContext(GrpcContext outer, GrpcFramer::Listener& listener)
      : GrpcContext(std::move(outer)),
        framer(loop, listener),
        decompressor(loop, limits.message_bytes) {}

  void wake_at(LoopTime time) { expires_at = std::min(expires_at, time); }

  GrpcFramer framer;
  Decompressor decompressor;
  CallSlots slots;
  std::deque<GrpcFramer::Id> measuring;  // their replies need more work before they can be sent
  std::size_t at_node = 0;               // unary calls that wait for their reply
  std::size_t streams = 0;
  LoopTime progress_at;          // when the client last took a part of a long reply
  LoopTime sent_at;              // or of any reply
  LoopTime expires_at = kNever;  // no call's time ends earlier
};

}  // namespace vesper::net
