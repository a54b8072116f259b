// Holds the state that all gRPC calls of one connection share. GrpcSession owns the CallContext,
// and processes the queues in it.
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
  std::function<void()> on_output;                     // called when there is something to send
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
  std::deque<GrpcFramer::Id> measuring;  // calls whose reply's length is still being computed
  std::size_t at_node = 0;               // unary calls that wait for their reply
  std::size_t streams = 0;
  LoopTime progress_at;          // when the client last read a part of a long reply
  LoopTime sent_at;              // when the client last read a part of any reply
  LoopTime expires_at = kNever;  // a lower bound for the next timeout of any call
};

}  // namespace vesper::net
