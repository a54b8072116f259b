// Which calls of a GrpcSession run. A connection has a limited number of slots, and further calls
// wait for one, so that a burst does not use up the client's share of requests. Long-lived dialogs
// give their slot back: otherwise the call that they wait for could never begin.
//
// HTTP/2's limit on streams cannot do this: it counts all streams alike, and gRPC's C library does
// not begin its queued calls when that limit rises.
#include <nghttp2/nghttp2.h>

#include <string>
#include <utility>

#include "net/http/dialog.h"

namespace vesper::net {

namespace {

constexpr std::size_t kCallSlots = 1024;
constexpr int kQueuedCallsARound = 128;
// Beyond so many bytes of queued requests, the connection is not read while the node works for it.
constexpr std::size_t kQueuedRequestBytes = std::size_t{16} * 1024 * 1024;

}  // namespace

void GrpcSession::run_or_queue(GrpcCall& call) {
  if (queued_.empty() && slots_ < kCallSlots) return run(call);
  enter(call, State::kQueued);
  queued_.insert(call.stream_);
}

void GrpcSession::run(GrpcCall& call) {
  call.has_slot_ = true;
  ++slots_;
  if (auto dialog = context_.handler.open_dialog(call)) begin_dialog(call, std::move(dialog));
}

void GrpcSession::free_slot(GrpcCall& call) {
  if (std::exchange(call.has_slot_, false)) --slots_;
}

void GrpcSession::feed_queued(GrpcCall& call, std::string_view bytes) {
  if (!call.body_.grow_to(kCallBytes + call.input_.size() + bytes.size())) {
    return send_error(call, too_many_requests());
  }
  call.input_ += bytes;
  queued_bytes_ += bytes.size();
}

bool GrpcSession::can_run_queued() const {
  return !queued_.empty() && slots_ < kCallSlots;
}

void GrpcSession::run_queued() {
  for (int i = 0; i < kQueuedCallsARound && can_run_queued(); ++i) {
    GrpcCall& call = *calls_.at(*queued_.begin());
    enter(call, State::kReceiving);
    const std::string input = std::exchange(call.input_, {});
    run(call);
    on_data(call, input);
    if (call.has_all_input_) on_input_end(call);
  }
}

// Clients send them to another node.
void GrpcSession::refuse_queued() {
  while (!queued_.empty()) {
    GrpcCall& call = *calls_.at(*queued_.begin());
    cancel(call);
    nghttp2_submit_rst_stream(session_, 0, call.stream_, NGHTTP2_REFUSED_STREAM);
  }
}

bool GrpcSession::wants_input() const {
  return queued_bytes_ < kQueuedRequestBytes || at_node_ == 0;
}

}  // namespace vesper::net
