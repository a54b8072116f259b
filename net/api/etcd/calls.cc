#include "net/api/etcd/calls.h"

#include "net/api/etcd/conversation.h"
#include "net/api/routes.h"
#include "net/http/json.h"
#include "net/runtime.h"

namespace vesper::net::etcd {

namespace {

// A response within both limits is written at once.
constexpr std::size_t kShortRecords = 32;
constexpr std::size_t kShortBytes = 16 * 1024;
// In the body of one stream.
constexpr std::size_t kJsonRequests = 1024;
// A node counts as starting for at most the time to form a cluster, and so many election timeouts.
constexpr int kStartElections = 3;

// gRPC's own service, and its answer SERVING.
constexpr std::string_view kHealthCheck = "/grpc.health.v1.Health/Check";
constexpr std::string_view kServing = "\x08\x01";

}  // namespace

// --- Requests ---

Calls::Calls(Runtime& runtime, auth::Gate& gate) : runtime_(runtime), gate_(gate) {
  runtime.loop().add(*this);
}

bool Calls::is_starting() const {
  return runtime_.loop().now() < starts_until_;
}

bool Calls::lacks_leader() const {
  return !runtime_.view().leader && !is_starting();
}

void Calls::end_round() {
  timers_.run(runtime_.loop().now());
}

bool Calls::has_method(std::string_view grpc_path) {
  return find_grpc_method(grpc_path) != nullptr || grpc_path == kHealthCheck;
}

void Calls::on_grpc(const std::shared_ptr<GrpcCall>& call) {
  if (call->method() == kHealthCheck) return call->reply(kServing);
  if (call->needs_leader() && lacks_leader()) return call->fail(no_leader());
  admit(*find_grpc_method(call->method()), call->request(), call->credentials(), call);
}

void Calls::on_grpc_end(const GrpcCall& call) {
  const Method* const method = find_grpc_method(call.method());
  if (method == nullptr) return;
  Total& ended = totals_[method];
  ++ended.by_code[static_cast<std::size_t>(call.code())];
  const auto time = std::chrono::steady_clock::now() - call.began();
  ended.times.add(time);
  if (std::holds_alternative<Method::Read>(method->how)) runtime_.vitals().on_request(time);
}

std::optional<HttpReply> Calls::on_json(const Method& method, const HttpRequest& request,
                                        HttpServer& server, HttpTicket ticket) {
  if (request.method != "POST") return api::method_not_allowed(request.method, "POST");
  if (std::holds_alternative<Method::Open>(method.how)) {
    converse(method, request, {&server, ticket});
    return std::nullopt;
  }
  const Result<std::string> protobuf = protobuf_of_json(*method.request, request.body);
  if (!protobuf.ok()) return json_error({GrpcCode::kInvalidArgument, protobuf.error().message});
  if (request.needs_leader && lacks_leader()) return json_error(no_leader());
  if (!server.may_wait(ticket)) return json_error(too_many_requests());
  const LoopTime deadline =
      request.timeout ? std::chrono::steady_clock::now() + *request.timeout : kNever;
  admit(method, protobuf.value(), request.credentials,
        JsonClient{&server, ticket, runtime_.loop().now(), deadline});
  return std::nullopt;
}

void Calls::admit(const Method& method, std::string_view protobuf, const Credentials& credentials,
                  Client client) {
  if (const auto caller = gate_.admit_now(credentials, method.need))
    return ask(method, protobuf, caller->view(), std::move(client));
  gate_.admit(credentials, method.need, auth::Patience::kLong,
              [this, &method, kept = std::string(protobuf), client](auto result) {
                const auto* caller = std::get_if<kv::KeptCaller>(&result);
                if (caller == nullptr) return fail(client, std::get<GrpcError>(result));
                ask(method, kept, caller->view(), client);
              });
}

void Calls::ask(const Method& method, std::string_view protobuf, kv::Caller caller, Client client) {
  const auto* call = std::get_if<std::shared_ptr<GrpcCall>>(&client);
  if (call != nullptr && !(*call)->is_waiting()) return;
  const auto read = read_request(method, protobuf);
  if (const auto* error = std::get_if<GrpcError>(&read)) return fail(client, *error);
  const RequestId id = runtime_.new_request();
  const auto& operation = std::get<kv::Operation>(read);
  if (!runtime_.ask(id, node::Call{encoded(operation), caller}))
    return fail(client, server_stopped());
  const auto cancel = [this, id] { runtime_.ask(runtime_.new_request(), node::Cancel{id}); };
  if (call != nullptr) {
    if (kv::access_of(operation) == kv::Access::kWrite) (*call)->set_effect(Effect::kPossible);
    (*call)->on_cancel = cancel;
  } else if (auto& json = std::get<JsonClient>(client); json.deadline != kNever) {
    json.timer = std::make_shared<Timers::Timer>(timers_);
    json.timer->set(json.deadline - std::chrono::steady_clock::now(), cancel);
  }
  waiting_.emplace(id.value(), std::move(client));
}

std::string_view Calls::encoded(const kv::Operation& operation) {
  operation_.clear();
  kv::encode_operation(operation, operation_);
  return as_text(operation_);
}

// --- Conversations ---

std::shared_ptr<Dialog> Calls::open_dialog(const GrpcCall& call) {
  const Method* const method = find_grpc_method(call.method());
  if (method != nullptr) ++totals_[method].started;
  const auto* open = method == nullptr ? nullptr : std::get_if<Method::Open>(&method->how);
  return open == nullptr ? nullptr
                         : (*open)({*this, method->shape, Encoding::kProtobuf, call.needs_leader(),
                                    method->need, call.credentials()});
}

// The body has the requests one after another.
void Calls::converse(const Method& method, const HttpRequest& request, JsonClient client) {
  const auto conversation = std::get<Method::Open>(method.how)(
      {*this, method.shape, Encoding::kJson, request.needs_leader, method.need, request.credentials,
       request.timeout});
  client.server->begin_dialog(client.ticket, conversation);
  std::string_view rest = request.body;
  std::size_t count = 0;
  do {
    if (++count > kJsonRequests) return conversation->finish(too_many_requests());
    JsonReader reader(rest);
    std::string_view skipped;
    const std::size_t size = reader.value(skipped) ? reader.offset() : rest.size();
    const Result<std::string> protobuf = protobuf_of_json(*method.request, rest.substr(0, size));
    if (!protobuf.ok())
      return conversation->finish(GrpcError{GrpcCode::kInvalidArgument, protobuf.error().message});
    conversation->on_request(protobuf.value());
    rest.remove_prefix(size);
  } while (rest.find_first_not_of(" \t\r\n") != std::string_view::npos);
  conversation->on_requests_end();
}

RequestId Calls::ask_for(Conversation& asker, const node::Request& request, Then then,
                         Then if_over) {
  const RequestId id = runtime_.new_request();
  if (runtime_.ask(id, request)) {
    steps_.emplace(id.value(), Step{asker.weak_from_this(), std::move(then), std::move(if_over)});
  } else {
    asker.finish(server_stopped());
  }
  return id;
}

void Calls::after_turn() {
  if (is_starting()) follow_start();
  for (const auto& [step, answer] : due_) {
    const auto conversation = step.conversation.lock();
    if (conversation && !conversation->is_finished()) {
      step.then(answer);
    } else if (step.if_over) {
      step.if_over(answer);
    }
  }
  due_.clear();
}

void Calls::follow_start() {
  const LoopTime now = runtime_.loop().now();
  if (starts_until_ == kNever) {
    const node::NodeConfig& config = runtime_.config();
    const Duration forming = config.hello_interval * (config.listen_intervals + 1);
    const Duration time = forming + config.raft.election_timeout_max * kStartElections;
    starts_until_ = now + std::chrono::nanoseconds(time.nanoseconds());
  }
  const node::NodeView& view = runtime_.view();
  if (!view.leader || view.applied < view.commit) return;
  const raft::Raft& raft = *runtime_.raft();
  if (raft.log().term_at(raft.commit()) == raft.term()) starts_until_ = now;
}

// --- Answers ---

Responder Calls::responder() const {
  const node::NodeView& view = runtime_.view();
  return {view.cluster.value(), member_id(view.id), view.term.value()};
}

void Calls::answered(RequestId id, const node::Answer& answer) {
  const auto waiting = waiting_.extract(id.value());
  if (!waiting) {
    if (auto step = steps_.extract(id.value())) due_.emplace_back(std::move(step.mapped()), answer);
    return;
  }
  if (const auto* called = std::get_if<node::Called>(&answer))
    return reply(waiting.mapped(), *called);
  const auto* call = std::get_if<std::shared_ptr<GrpcCall>>(&waiting.mapped());
  if (call != nullptr && effect_of(answer) == Effect::kNone) (*call)->set_effect(Effect::kNone);
  const auto* json = std::get_if<JsonClient>(&waiting.mapped());
  if (json != nullptr && json->deadline <= runtime_.loop().now() && !is_read(answer))
    return fail(*json, deadline_exceeded());
  fail(waiting.mapped(), why_not(answer, runtime_.view().leader.has_value()));
}

void Calls::ended() {
  steps_.clear();
  for (const auto& [id, client] : std::exchange(waiting_, {})) fail(client, timed_out());
}

void Calls::reply_json(const JsonClient& client, const HttpReply& reply) {
  runtime_.vitals().on_request(std::chrono::steady_clock::now() - client.began);
  client.server->answer(client.ticket, reply);
}

void Calls::reply(const Client& client, const node::Called& called) {
  const auto* json = std::get_if<JsonClient>(&client);
  Response response(json != nullptr ? Encoding::kJson : Encoding::kProtobuf, responder(),
                    called.outcome);
  if (response.records() <= kShortRecords && response.measure() && response.left() <= kShortBytes) {
    text_.clear();
    response.write(kShortBytes, text_);
    if (json != nullptr) return reply_json(*json, {.body = text_});
    return std::get<1>(client)->reply(text_);
  }
  auto body = std::make_shared<Response>(std::move(response));
  if (json != nullptr) return reply_json(*json, {.long_body = std::move(body)});
  std::get<1>(client)->reply(std::move(body));
}

void Calls::fail(const Client& client, const GrpcError& error) {
  const auto* json = std::get_if<JsonClient>(&client);
  if (json != nullptr) return reply_json(*json, json_error(error));
  std::get<1>(client)->fail(error);
}

}  // namespace vesper::net::etcd
