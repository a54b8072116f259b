#include "net/api/etcd/calls.h"

#include "net/api/call_options.h"
#include "net/api/etcd/errors.h"
#include "net/api/etcd/saved_snapshot.h"
#include "net/api/http_responder.h"
#include "net/http/open_body.h"
#include "net/http/query.h"
#include "net/json/json.h"
#include "net/websocket/handshake.h"
#include "net/websocket/json_nesting.h"

namespace vesper::net::etcd {

namespace {

service::CallOptions options_of(const GrpcCall& call) {
  service::CallOptions options =
      api::options_of(call.credentials(), call.time_left(), call.needs_leader());
  options.rotates = call.is_of_go_client();
  return options;
}

// The node's latency is that of these methods.
bool is_about_keys(const Method& method) {
  return method.json_path.starts_with("kv/");
}

// Whether the reply's first record has a JSON value. etcd's messages have no field for that.
bool starts_with_json_value(const service::Reply& reply) {
  const auto* const executed = std::get_if<service::Executed>(&reply.body);
  if (executed == nullptr || executed->outcome->parts.empty()) return false;
  const auto* const ranged = std::get_if<kv::Ranged>(&executed->outcome->parts.front());
  return ranged != nullptr && !ranged->records.empty() &&
         ranged->records.front().form() == kv::Form::kJson;
}

}  // namespace

// --- Replies ---

std::unique_ptr<LongReply> Calls::encode(const service::Reply& reply, Encoding encoding,
                                         bool is_in_stream) {
  const node::NodeView& view = backend_.view();
  const Responder responder{view.cluster.value(), member_id(view.id), view.term.value()};
  auto rest = etcd::encode(reply, {encoding, is_in_stream, responder}, text_, event_texts_);
  if (!rest || std::holds_alternative<service::WatchEvents>(reply.body)) return rest;
  const auto* const executed = std::get_if<service::Executed>(&reply.body);
  return backend_.count(std::move(rest), executed ? executed->outcome : nullptr);
}

class Calls::GrpcResponder final : public ObservedResponder {
 public:
  GrpcResponder(Calls& calls, const CallOrigin& origin, std::shared_ptr<GrpcCall> call,
                Total& total)
      : ObservedResponder(origin), calls_(calls), call_(std::move(call)), total_(total) {}

  void on_effect(Effect effect) override { call_->set_effect(effect); }
  void write_reply(const service::Reply& reply) override {
    ++total_.messages_sent;
    auto rest = calls_.encode(reply, Encoding::kProtobuf);
    rest ? call_->reply(std::move(rest)) : call_->reply(calls_.text_);
  }
  void write_end(const service::Ending& ending) override {
    if (ending.error) call_->fail(*ending.error);
  }

 private:
  Calls& calls_;
  const std::shared_ptr<GrpcCall> call_;
  Total& total_;
};

class Calls::JsonResponder final : public HttpResponder {
 public:
  JsonResponder(Calls& calls, const CallOrigin& origin, const Method& method, HttpServer& server,
                HttpTicket ticket)
      : HttpResponder(origin, server, ticket), calls_(calls), method_(method) {}

  void write_reply(const service::Reply& reply) override {
    HttpReply message;
    // This comes first, because encode() consumes the records.
    if (is_of_dashboard() && starts_with_json_value(reply))
      message.headers.emplace_back("Vesper-Value-Type", "json");
    message.long_body = calls_.encode(reply, Encoding::kJson);
    if (!message.long_body) message.body = calls_.text_;
    answer(message);
  }
  void write_end(const service::Ending& ending) override {
    if (is_about_keys(method_)) calls_.vitals_.on_request(duration());
    if (ending.error) answer(json_error(*ending.error, calls_.backend_.cause_of(*ending.error)));
  }

 private:
  Calls& calls_;
  const Method& method_;
};

// A call of any shape except kUnary, or any call over a WebSocket. Its connection owns it.
class Calls::Stream final : public ServerStream {
 public:
  Stream(Calls& calls, const CallOrigin& origin, const Method& method, Encoding encoding,
         service::CallOptions options)
      : calls_(calls),
        origin_(origin),
        method_(method),
        encoding_(encoding),
        options_(std::move(options)) {}
  ~Stream() override {
    calls_.backend_.cancel(id_);
    clear_pending_events();
  }

  void on_request(std::string_view message) override {
    if (!has_request_) origin_.began = std::chrono::steady_clock::now();
    if (encoding_ == Encoding::kProtobuf) ++total_.messages_received;
    encoding_ == Encoding::kJson ? take_json(message) : take(message);
  }
  MessageKind classify(std::string_view message) override { return nesting_.feed(message); }
  void on_requests_end() override {
    if (!has_request_ && method_.shape != Shape::kBidiStream) finish(not_one_message());
    calls_.backend_.on_half_close(id_);
  }

  bool keeps_deadline() const override { return id_ != service::CallId(); }

  // As in etcd, a request that is not valid JSON gets the plain form.
  HttpReply error_as_reply() const override {
    const bool is_malformed = !has_request_ && error()->code == Code::kInvalidArgument;
    return method_.has_one_reply() || is_malformed ? json_error(*error(), cause())
                                                   : json_stream_refusal(*error(), cause());
  }
  std::string error_as_message() const override { return json_stream_error(*error(), cause()); }

 private:
  // The service may keep it for longer than the stream lives, but does not call it then.
  struct Output final : ObservedResponder {
    Output(Stream& of, std::unique_ptr<RequestShares> counted)
        : ObservedResponder(of.origin_), stream(of), request(std::move(counted)) {}
    void write_reply(const service::Reply& reply) override { stream.on_reply(reply); }
    void write_end(const service::Ending& ending) override { stream.finish(ending.error); }
    void on_effect(Effect effect) override { stream.set_effect(effect); }
    void on_long_lived() override {
      ObservedResponder::on_long_lived();
      request.reset();  // the service counts such calls
      stream.set_long_lived();
    }
    std::size_t unsent() const override { return stream.unsent(); }
    Stream& stream;
    std::unique_ptr<RequestShares> request;
  };

  std::string cause() const { return calls_.backend_.cause_of(*error()); }

  void on_begin() override {
    if (method_.shape == Shape::kBidiStream) pass_on(method_.open({}), 0);
  }
  void on_written() override {
    clear_pending_events();
    calls_.backend_.on_written(id_);
  }
  void on_finish() override { calls_.backend_.cancel(id_); }

  void take(std::string_view protobuf) {
    if (const auto why = calls_.backend_.refusal_of_message(method_.grpc_path, origin_.address))
      return finish(*why);
    const bool is_first = !std::exchange(has_request_, true);
    if (!is_first && method_.shape != Shape::kBidiStream) finish(not_one_message());
    if (!is_finished()) pass_on(read_request(method_, protobuf, calls_.limits_), protobuf.size());
  }

  // The body has the requests one after another.
  void take_json(std::string_view body) {
    std::size_t count = 0;
    do {
      if (++count > OpenBody::kMessagesMax) return finish(too_many_requests());
      JsonReader reader(body);
      const std::size_t size = reader.skip_value() ? reader.offset() : body.size();
      const Result<std::string> protobuf =
          protobuf_of_json(*method_.request, body.substr(0, size), calls_.limits_);
      if (!protobuf.ok()) return refuse({Code::kInvalidArgument, protobuf.error().message});
      take(protobuf.value());
      body.remove_prefix(size);
    } while (body.find_first_not_of(" \t\r\n") != std::string_view::npos);
  }

  void refuse(const RpcError& error) {
    if (id_ == service::CallId() && !is_finished()) origin_.report_refusal(error);
    finish(error);
  }

  void pass_on(Parsed parsed, std::size_t bytes) {
    if (const auto* error = std::get_if<RpcError>(&parsed)) {
      refuse(*error);
    } else if (const auto* message = std::get_if<service::Message>(&parsed)) {
      if (encoding_ == Encoding::kJson && std::holds_alternative<service::RenewLease>(*message))
        expect_reply();
      calls_.backend_.on_message(id_, *message);
    } else if (auto* request = std::get_if<service::Request>(&parsed)) {
      auto counted = count_request(bytes);
      if (!counted) return refuse(too_many_requests());
      id_ = calls_.open(std::move(*request), std::move(options_),
                        std::make_unique<Output>(*this, std::move(counted)));
    }
  }

  void on_reply(const service::Reply& reply) {
    const auto* part = std::get_if<service::SnapshotPart>(&reply.body);
    if (part == nullptr) return send_encoded(reply);
    for (const service::SnapshotPart& each : snapshot_.wrap(*part)) send_encoded({0, each});
  }
  void send_encoded(const service::Reply& reply) {
    const auto* events = std::get_if<service::WatchEvents>(&reply.body);
    count_message(reply.body);
    // With an EventList for each message, a watcher that does not read would hold much memory.
    auto* const list = events ? dynamic_cast<EventList*>(last_queued()) : nullptr;
    if (list != nullptr && list->add(reply.revision, *events))
      return grow_last_queued({.memory = sizeof(EventList::Envelope), .content = events->memory});
    auto rest = calls_.encode(reply, encoding_, !method_.has_one_reply());
    rest ? send(std::move(rest), events ? events->memory : 0) : send(calls_.text_);
  }

  void count_message(const service::ReplyBody& body) {
    if (encoding_ == Encoding::kProtobuf) ++total_.messages_sent;
    if (const auto* message = std::get_if<service::WatchEvents>(&body)) {
      pending_events_ += message->events.size();
      calls_.vitals_.pending_watch_events += message->events.size();
      calls_.vitals_.watch_events += message->events.size();
    }
    const auto* renewed = std::get_if<service::LeaseRenewed>(&body);
    if (renewed != nullptr && renewed->seconds > 0) ++calls_.vitals_.leases_renewed;
  }
  void clear_pending_events() {
    calls_.vitals_.pending_watch_events -= std::exchange(pending_events_, 0);
  }

  Calls& calls_;
  CallOrigin origin_;
  const Method& method_;
  Total& total_ = calls_.totals_[&method_];
  std::uint64_t pending_events_ = 0;  // queued since the output was last empty
  const Encoding encoding_;
  service::CallOptions options_;  // until the call opens
  service::CallId id_;
  SnapshotWrapper snapshot_;
  JsonNesting nesting_;
  bool has_request_ = false;
};

// --- Requests ---

CallOrigin Calls::origin_of(const Method& method, const Credentials& credentials,
                            LoopTime began) const {
  const std::string_view name = method.grpc_path.substr(method.grpc_path.rfind('/') + 1);
  return {observers_, name, credentials.address, began};
}

service::CallId Calls::open(service::Request&& request, service::CallOptions&& options,
                            std::unique_ptr<ObservedResponder> responder) {
  responder->observe(request);
  return backend_.open(std::move(request), std::move(options), std::move(responder));
}

bool Calls::has_method(std::string_view grpc_path) {
  return find_grpc_method(grpc_path) != nullptr;
}

std::shared_ptr<ServerStream> Calls::open_stream(const GrpcCall& call) {
  const Method* const method = find_grpc_method(call.method());
  if (method != nullptr) ++totals_[method].started;
  if (method == nullptr || method->shape == Shape::kUnary) return nullptr;
  return std::make_shared<Stream>(*this, origin_of(*method, call.credentials(), call.began()),
                                  *method, Encoding::kProtobuf, options_of(call));
}

void Calls::on_grpc(const std::shared_ptr<GrpcCall>& call) {
  const Method& method = *find_grpc_method(call->method());
  const CallOrigin origin = origin_of(method, call->credentials(), call->began());
  Total& total = totals_[&method];
  ++total.messages_received;
  Parsed parsed = read_request(method, call->request(), limits_);
  if (const auto* error = std::get_if<RpcError>(&parsed)) {
    origin.report_refusal(*error);
    return call->fail(*error);
  }
  const service::CallId id = open(std::get<service::Request>(std::move(parsed)), options_of(*call),
                                  std::make_unique<GrpcResponder>(*this, origin, call, total));
  call->on_cancel = [this, id] { backend_.cancel(id); };
}

void Calls::on_grpc_end(const GrpcCall& call) {
  const Method* const method = find_grpc_method(call.method());
  if (method == nullptr) return;
  Total& ended = totals_[method];
  ++ended.by_code[static_cast<std::size_t>(call.code())];
  const auto time = std::chrono::steady_clock::now() - call.began();
  ended.times.add(time);
  if (is_about_keys(*method)) vitals_.on_request(time);
}

std::optional<HttpReply> Calls::on_json(const Method& method, const HttpRequest& request,
                                        HttpServer& server, HttpTicket ticket) {
  service::CallOptions options = api::options_of(request);
  CallOrigin origin = origin_of(method, request.credentials, std::chrono::steady_clock::now());
  if (method.shape != Shape::kUnary || request.websocket_key) {
    const auto stream =
        std::make_shared<Stream>(*this, origin, method, Encoding::kJson, std::move(options));
    if (request.websocket_key) return websocket_reply(request, stream);
    server.begin_stream(ticket, stream);
    if (request.is_body_open) return std::nullopt;
    stream->on_request(request.body);
    stream->on_requests_end();
    return std::nullopt;
  }
  origin.is_of_dashboard = has_parameter(request.target, "dashboard");
  const Result<std::string> protobuf = protobuf_of_json(*method.request, request.body, limits_);
  Parsed parsed = protobuf.ok() ? read_request(method, protobuf.value(), limits_)
                                : RpcError{Code::kInvalidArgument, protobuf.error().message};
  if (const auto* error = std::get_if<RpcError>(&parsed)) {
    origin.report_refusal(*error);
    return json_error(*error);
  }
  const service::CallId id =
      open(std::get<service::Request>(std::move(parsed)), std::move(options),
           std::make_unique<JsonResponder>(*this, origin, method, server, ticket));
  backend_.cancel_if_abandoned(ticket, id);
  return std::nullopt;
}

}  // namespace vesper::net::etcd
