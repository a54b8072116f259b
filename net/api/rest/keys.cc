#include "net/api/rest/keys.h"

#include "net/api/call_options.h"
#include "net/api/http_responder.h"
#include "net/api/rest/key_replies.h"

namespace vesper::net::api {

namespace {

// `Asked` is a parsed request, for which key_replies.h has a reply_to().
template <class Asked>
class KeyResponder final : public HttpResponder {
 public:
  KeyResponder(const KeyContext& context, const CallOrigin& origin, HttpServer& server,
               HttpTicket ticket, Asked asked)
      : HttpResponder(origin, server, ticket), context_(context), asked_(std::move(asked)) {}

 private:
  void write_reply(const service::Reply& reply) override {
    answer(reply_to(asked_, reply, context_));
  }
  void write_end(const service::Ending& ending) override {
    context_.vitals.on_request(duration());
    if (ending.error) answer(failure_reply(ending, context_.backend.cause_of(*ending.error)));
  }

  const KeyContext& context_;
  const Asked asked_;
};

// One HTTP request, until the service has its call.
struct KeyExchange {
  const KeyContext& context;
  HttpServer& server;
  HttpTicket ticket;
  const HttpRequest& request;
  std::string_view name;  // in logs

  HttpReply refuse(HttpReply refusal) const {
    if (name != "GET /kv")
      context.origin_of(request, name).report_refusal({service::Code::kInvalidArgument, {}});
    return refusal;
  }
  template <class Asked>
  std::optional<HttpReply> ask(Result<Asked> asked) const {
    if (!asked.ok()) return refuse(bad_request_reply(asked.error()));
    service::Request call = asked.value().call(request);
    auto responder = std::make_unique<KeyResponder<Asked>>(
        context, context.origin_of(request, name), server, ticket, std::move(asked.value()));
    context.backend.cancel_if_abandoned(
        ticket, context.open(request, std::move(call), options_of(request), std::move(responder)));
    return std::nullopt;
  }
};

}  // namespace

std::optional<HttpReply> serve_keys(const KeyContext& context, HttpServer& server,
                                    HttpTicket ticket, const HttpRequest& request) {
  const auto as = [&](std::string_view name) {
    return KeyExchange{context, server, ticket, request, name};
  };
  if (request.method == "PUT") {
    const KeyExchange put = as("PUT /kv");
    if (auto refusal = refusal_of_body(request.body_coding)) return put.refuse(std::move(*refusal));
    return put.ask(KeyChange::parse(request));
  }
  if (request.method == "DELETE") return as("DELETE /kv").ask(KeyChange::parse(request));
  if (request.method == "POST") return as("POST /kv").ask(KeyRenewal::parse(request));
  if (request.target.starts_with(kKeyPath)) return as("GET /kv").ask(KeyRead::parse(request));
  return as("GET /kv").ask(KeyListing::parse(request));
}

std::optional<HttpReply> serve_transaction(const KeyContext& context, HttpServer& server,
                                           HttpTicket ticket, const HttpRequest& request) {
  const KeyExchange post{context, server, ticket, request, "POST /txn"};
  if (auto refusal = refusal_of_body(request.body_coding)) return post.refuse(std::move(*refusal));
  return post.ask(KeyTransaction::parse(request, context.limits));
}

}  // namespace vesper::net::api
