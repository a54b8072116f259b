// The calls of a GrpcSession that are dialogs.
#include <nghttp2/nghttp2.h>

#include "net/buffers.h"
#include "net/http/dialog.h"

namespace vesper::net {

void GrpcSession::begin_dialog(GrpcCall& call, std::shared_ptr<Dialog> dialog) {
  call.dialog_ = std::move(dialog);
  enter(call, State::kTalking);
  const auto on_long_lived = [this, &call] {
    free_slot(call);
    if (can_run_queued()) context_.on_output();
  };
  call.dialog_->begin(
      Dialog::Framing::kGrpc, context_.budgets, context_.client,
      [this, &call] { on_dialog_output(call); }, on_long_lived);
}

void GrpcSession::on_dialog_output(GrpcCall& call) {
  if (!call.has_response_ && call.dialog_->error()) return send_error(call, *call.dialog_->error());
  await_reader(call);
  if (!call.has_response_) return send_headers(call);
  nghttp2_session_resume_data(session_, call.stream_);
  context_.on_output();
}

// A client may pause for minutes, but not for ever: the messages keep compacted records in memory.
void GrpcSession::await_reader(GrpcCall& call) {
  const HttpLimits& limits = context_.limits;
  const bool is_dispensable = call.dialog_->is_finished() && call.effect() == Effect::kNone;
  call.stalls_at_ = context_.loop.now() + (is_dispensable ? limits.write_time : limits.idle_time);
  expires_at_ = std::min(expires_at_, call.stalls_at_);
}

void GrpcSession::feed_dialog(GrpcCall& call, std::string_view bytes) {
  Dialog& dialog = *call.dialog_;
  if (dialog.is_finished()) return;
  std::string_view rest = call.input_ += bytes;
  while (!dialog.is_finished() && rest.size() >= GrpcCall::kPrefixBytes) {
    if (auto refusal = refusal_of(rest)) return dialog.finish(std::move(refusal));
    const std::size_t length = announced_length(rest);
    if (rest.size() < GrpcCall::kPrefixBytes + length) break;
    dialog.on_request(rest.substr(GrpcCall::kPrefixBytes, length));
    rest.remove_prefix(GrpcCall::kPrefixBytes + length);
  }
  if (call.input_.erase(0, call.input_.size() - rest.size()).empty())
    empty(call.input_, kCallBytes);
  if (!call.body_.resize(kCallBytes + call.input_.capacity())) dialog.finish(too_many_requests());
}

// Nullopt: the stream must be reset.
std::optional<std::string_view> GrpcSession::next_of_dialog(GrpcCall& call, std::size_t most) {
  if (call.sent_ == call.bytes_.size()) {
    empty(call.bytes_, call.dialog_->has_output() ? 4 * kPartBytes : kCallBytes);
    call.sent_ = 0;
    call.dialog_->write(kPartBytes, call.bytes_);
    if (!call.unsent_.resize(call.bytes_.size())) return std::nullopt;
    if (call.bytes_.empty() && call.dialog_->has_output()) measuring_.push_back(call.stream_);
  }
  const std::string_view part = std::string_view(call.bytes_).substr(call.sent_, most);
  call.sent_ += part.size();
  call.stalls_at_ = kNever;
  if (call.sent_ < call.bytes_.size() || call.dialog_->has_output()) await_reader(call);
  return part;
}

}  // namespace vesper::net
