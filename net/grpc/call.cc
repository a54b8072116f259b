#include "net/grpc/call.h"

#include <fmt/format.h>

#include "net/grpc/call_context.h"

namespace vesper::net {

constexpr std::size_t kReplyBytes = INT32_MAX;
// A partly sent reply may continue for this long after the call's deadline, so that the client's
// own timer fires first. Go's client would report a stream reset in mid-message as a server fault.
constexpr std::chrono::milliseconds kBegunReplyGrace(500);

GrpcCall::GrpcCall(CallContext& context, std::int32_t stream)
    : context_(context),
      id_(stream),
      client_(context.client),
      began_(context.loop.now()),
      input_(context.budgets.client_bodies, client_->bodies),
      output_(context.budgets.replies, client_->replies) {}

// A request that is refused, or is not gRPC, is destroyed in kReceiving. That state has no counter
// in CallContext, so nothing needs to be undone.
GrpcCall::~GrpcCall() {
  VESPER_CHECK(state_ == State::kOver || state_ == State::kReceiving);
  VESPER_CHECK(!has_slot_);
}

std::optional<std::chrono::nanoseconds> GrpcCall::time_left() const {
  VESPER_CHECK(state_ != State::kOver);
  if (head_.deadline == kNever) return std::nullopt;
  return head_.deadline - context_.loop.read_clock();
}

Effect GrpcCall::effect() const {
  return stream_ ? stream_->effect() : effect_;
}

bool GrpcCall::may_enter(State state) const {
  switch (state) {
    case State::kReceiving:
      return state_ == State::kReceiving || state_ == State::kQueued;
    case State::kQueued:
      return state_ == State::kReceiving && !has_slot_;
    case State::kWaiting:
    case State::kStreaming:
      return state_ == State::kReceiving && has_slot_;
    case State::kMeasuring:
      return state_ == State::kWaiting;
    case State::kSending:
      return state_ == State::kWaiting || state_ == State::kMeasuring;
    case State::kOver:
      return true;
  }
  VESPER_UNREACHABLE();
}

void GrpcCall::enter(State state) {
  VESPER_CHECK(may_enter(state));
  if (state_ == State::kQueued) context_.slots.dequeue(id_);
  if (state_ == State::kWaiting) --context_.at_node;
  if (state_ == State::kStreaming) --context_.streams;
  state_ = state;
  if (state_ == State::kQueued) context_.slots.enqueue(id_, 0);
  if (state_ == State::kWaiting) ++context_.at_node;
  if (state_ == State::kStreaming) ++context_.streams;

  stalls_at_ = kNever;
  if (state_ == State::kQueued) set_timeout(context_.limits.idle_time);
  if (state_ == State::kReceiving) set_timeout(context_.limits.body_time);
  if (state_ == State::kSending) await_reader();
  context_.wake_at(head_.deadline);
}

// --- Requests ---

bool GrpcCall::open() {
  if (!input_.open() || !context_.framer.admit(id_)) return false;
  enter(State::kReceiving);
  return true;
}

void GrpcCall::on_header(std::string_view name, std::string_view value) {
  head_.add(name, value, context_.loop);
  context_.wake_at(head_.deadline);
}

// The host name in :authority is not checked, because etcd's clients send the name of one endpoint
// to all members. DNS rebinding is not a risk here, because browsers use HTTP/2 only with TLS.
void GrpcCall::on_headers_end() {
  head_.credentials = context_.identify(head_.credentials.authorization);
  if (client_ != context_.client) {
    input_.move_to(context_.client->bodies);
    output_.move_to(context_.client->replies);
    client_ = context_.client;
  }
  if (head_.has_origin) {
    send_error({GrpcCode::kPermissionDenied, "a web page sent this request"}, "403");
  } else if (!head_.is_post || !head_.is_grpc) {
    send_error({GrpcCode::kInvalidArgument, "HTTP/2 is only for gRPC: use HTTP/1.1"}, "415");
  } else if (const auto refusal =
                 context_.handler.refusal_of_call(head_.method, head_.credentials.address)) {
    send_error(*refusal);
  } else if (!context_.handler.has_method(head_.method)) {
    send_error({GrpcCode::kUnimplemented, "unknown method " + head_.method});
  } else {
    context_.slots.admits_new() ? run() : enter(State::kQueued);
  }
}

void GrpcCall::run() {
  VESPER_CHECK(!has_slot_);
  has_slot_ = true;
  context_.slots.take();
  stream_ = context_.handler.open_stream(*this);
  if (!stream_) return;
  enter(State::kStreaming);
  const auto on_long_lived = [this] {
    free_slot();
    if (context_.slots.admits_queued()) context_.on_output();
  };
  stream_->begin(
      ServerStream::Framing::kGrpc, context_.budgets, context_.client,
      [this] { on_stream_output(); }, on_long_lived);
}

void GrpcCall::run_queued() {
  VESPER_CHECK(state_ == State::kQueued);
  enter(State::kReceiving);
  run();
  on_data({});
  if (has_all_input_) on_input_end();
}

void GrpcCall::free_slot() {
  if (std::exchange(has_slot_, false)) context_.slots.give_back();
}

CallInput::Rules GrpcCall::input_rules() const {
  return {context_.limits.message_bytes, head_.is_gzip ? &context_.decompressor : nullptr,
          context_.handler};
}

void GrpcCall::on_data(std::string_view bytes) {
  if (stream_) return input_.feed(bytes, input_rules(), *stream_);
  if (!input_.append(bytes)) {
    context_.handler.on_refusal("too many bytes of requests in progress", credentials().address);
    return send_error(too_many_requests());
  }
  if (state_ == State::kQueued) return context_.slots.enqueue(id_, bytes.size());
  if (const auto error = input_.check_start(input_rules())) send_error(*error);
}

void GrpcCall::on_input_end() {
  has_all_input_ = true;
  if (stream_) return input_.end(*stream_);
  if (state_ != State::kReceiving) return;
  if (const auto error = input_.complete(input_rules())) return send_error(*error);
  enter(State::kWaiting);
  context_.handler.on_call(shared_from_this());
  input_.clear();
}

// --- Replies ---

namespace {

// The error for a reply that was dropped for lack of memory. "Too many requests" would be wrong,
// because that error promises that a write has had no effect.
GrpcError reply_dropped() {
  return {GrpcCode::kUnavailable,
          "etcdserver: the request was executed, but this member has no memory for its reply"};
}

}  // namespace

bool GrpcCall::takes_answer() const {
  VESPER_CHECK(state_ == State::kWaiting || state_ == State::kOver);
  return state_ == State::kWaiting;
}

void GrpcCall::reply(std::string_view message) {
  if (takes_answer()) begin_reply(message);
}

void GrpcCall::reply(std::shared_ptr<LongReply> message) {
  if (!takes_answer()) return;
  output_.set_rest(std::move(message));
  if (!hold_reply()) return;
  enter(State::kMeasuring);
  context_.measuring.push_back(id_);
  context_.on_output();
}

void GrpcCall::fail(const GrpcError& error) {
  if (takes_answer()) send_error(error);
}

// Charges the reply to the memory budget. False: the budget is full, and the call has failed.
bool GrpcCall::hold_reply() {
  if (output_.count()) return true;
  send_error(reply_dropped());
  return false;
}

void GrpcCall::measure() {
  if (stream_) context_.framer.resume(id_);
  if (state_ != State::kMeasuring) return;
  LongReply& rest = *output_.rest();
  if (rest.is_lost()) return send_error(reply_dropped());
  const bool is_measured = rest.measure();
  if (!hold_reply()) return;
  if (!is_measured) return context_.measuring.push_back(id_);
  if (rest.left() <= kReplyBytes) return begin_reply({});
  send_error({GrpcCode::kResourceExhausted,
              fmt::format("grpc: trying to send message larger than max ({} vs. {})", rest.left(),
                          kReplyBytes)});
}

void GrpcCall::begin_reply(std::string_view start) {
  output_.begin(start, input_.take_buffer());
  if (!hold_reply()) return;
  enter(State::kSending);
  offer_output();
}

void GrpcCall::on_stream_output() {
  if (!has_response_ && stream_->error()) return send_error(*stream_->error());
  await_reader();
  offer_output();
}

void GrpcCall::offer_output() {
  GrpcFramer& framer = context_.framer;
  std::exchange(has_response_, true) ? framer.resume(id_) : framer.begin_reply(id_);
  context_.on_output();
}

GrpcFramer::Flow GrpcCall::take_part(std::size_t most, io::Output out) {
  using enum GrpcFramer::Flow;
  VESPER_CHECK(has_response_);
  const std::size_t start = out.size();
  if (state_ == State::kOver || !output_.take(most, stream_.get(), out)) return kBroken;
  const std::size_t size = out.size() - start;
  context_.handler.on_grpc_sent(size);
  on_part_taken();
  if (size == 0 && stream_ && stream_->has_output()) context_.measuring.push_back(id_);
  if (has_output() || (stream_ && !stream_->is_finished())) return size > 0 ? kGoesOn : kWaits;
  send_status(stream_ ? stream_->error() : std::nullopt);
  return kEnded;
}

void GrpcCall::send_error(const GrpcError& error, std::string_view http_status) {
  VESPER_CHECK(!has_response_);
  enter(State::kOver);
  input_.clear();
  output_.clear();
  send_status(error, http_status);
  context_.on_output();
}

// Every gRPC status is sent by this function, so that RetryGuard sees all of them.
void GrpcCall::send_status(const std::optional<GrpcError>& error, std::string_view http_status) {
  const GrpcError told =
      error ? RetryGuard::status_for(*error, effect(), head_) : GrpcError{GrpcCode::kOk, {}};
  code_ = told.code;
  if (code_ == GrpcCode::kUnavailable && context_.handler.sends_clients_away())
    context_.framer.announce_goaway();
  const std::string cause = error ? context_.handler.cause_of_call_error(*error) : std::string();
  if (std::exchange(has_response_, true)) return context_.framer.send_trailers(id_, told, cause);
  context_.framer.send_only_status(id_, told, cause, effect(), http_status);
}

// --- Timeouts, and other early ends ---

void GrpcCall::set_timeout(std::chrono::milliseconds time) {
  stalls_at_ = context_.loop.now() + time;
  context_.wake_at(stalls_at_);
}

// Restarts the timeout for a client that does not read. The longer timeout (idle_time) applies to
// an open stream, which a client may pause for minutes. If the call may have changed the store, the
// longer timeout also applies to a finished stream and to a short reply, because a client can
// repeat a read, but cannot ask again for a write's result.
void GrpcCall::await_reader() {
  read_at_ = context_.loop.now();
  const bool is_write = effect() == Effect::kPossible;
  const bool is_kept = stream_ ? is_write || !stream_->is_finished() : is_write && !output_.rest();
  set_timeout(is_kept ? context_.limits.idle_time : context_.limits.write_time);
}

void GrpcCall::on_part_taken() {
  context_.sent_at = context_.loop.now();
  if (stream_) {
    stalls_at_ = kNever;
    if (has_output()) await_reader();
  } else if (output_.take_progress()) {
    context_.progress_at = context_.loop.now();
    await_reader();
  }
}

void GrpcCall::expire() {
  if (state_ == State::kOver) return;
  const bool waits_for_others = state_ == State::kSending && context_.framer.has_window(id_);
  if (waits_for_others)
    stalls_at_ = std::max(stalls_at_, context_.progress_at + context_.limits.write_time);
  const bool is_handled = stream_ ? stream_->keeps_deadline() : state_ == State::kWaiting;
  // The deadline is not enforced here if the handler enforces it, or if the call may have written:
  // the client can learn the result of a write only from this reply.
  const bool is_kept = is_handled || effect() == Effect::kPossible;
  LoopTime deadline = is_kept ? kNever : head_.deadline;
  if (has_response_ && deadline < kNever - kBegunReplyGrace) deadline += kBegunReplyGrace;
  const LoopTime ends = std::min(deadline, stalls_at_);
  ends > context_.loop.now() ? context_.wake_at(ends) : abort();
}

void GrpcCall::shed(LoopTime stalled_since) {
  const bool awaits_reader = stream_ ? stalls_at_ != kNever : state_ == State::kSending;
  const bool is_blocked = !context_.framer.has_window(id_) || context_.sent_at <= stalled_since;
  if (!awaits_reader || !is_blocked || read_at_ > stalled_since) return;
  // The client can learn the result of a write only from this reply. So a write's long reply gets
  // more time before it is dropped, and a write's short reply is never dropped here.
  constexpr std::chrono::seconds kGraceOfWrite{9};
  if (effect() == Effect::kPossible &&
      (stream_ || !output_.rest() || read_at_ > stalled_since - kGraceOfWrite))
    return;
  abort();
  context_.on_output();
}

void GrpcCall::abort() {
  const bool was_stream = stream_ != nullptr;
  cancel();
  if (!has_response_) return send_error(deadline_exceeded());
  output_.clear();
  // A streaming call is reset with INTERNAL_ERROR, because after CANCEL clients do not resume their
  // watchers.
  was_stream ? context_.framer.fail(id_) : context_.framer.cancel(id_, effect());
}

void GrpcCall::cancel() {
  if (state_ == State::kWaiting && on_cancel) on_cancel();
  effect_ = effect();
  free_slot();
  stream_.reset();
  enter(State::kOver);
}

}  // namespace vesper::net
