#include "net/api/rest/keys.h"

#include <openssl/rand.h>

#include "core/base/hash.h"
#include "core/service/answers.h"
#include "net/api/rest/key_replies.h"

namespace vesper::net::api {

namespace {

// One HTTP request, until its reply.
struct KeyExchange {
  const KeyContext& context;
  HttpServer& server;
  HttpTicket ticket;
  std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();

  void answer(const HttpReply& reply) const {
    context.vitals.on_request(std::chrono::steady_clock::now() - began);
    server.answer(ticket, reply);
  }
  void fail(const StepResult& result) const {
    if (result.is_cancelled) return server.answer(ticket, {});
    answer(failure_reply(result.ending, context.backend.cause_of(*result.ending.error)));
  }
};

// `reply_to` turns the outcome into the reply.
void read_keys(const KeyExchange& exchange, const HttpRequest& request, service::Execute call,
               auto reply_to) {
  auto then = [exchange, reply_to = std::move(reply_to)](const StepResult& result) {
    result.outcome ? exchange.answer(reply_to(*result.outcome)) : exchange.fail(result);
  };
  exchange.context.backend.cancel_if_abandoned(
      exchange.ticket,
      run_step(exchange.context, request, "GET /kv", std::move(call), std::move(then)));
}

// --- Changes ---
//
// A put with `ttl` first grants a lease for itself alone, so no failure can leave the key without
// its expiry. Afterwards, a lease that no key needs is revoked: the new one if the put has had no
// effect, and otherwise that of the key's previous value. A lease that a failure leaves behind has
// no key, and expires.

// The low half of the id tells these leases from those of etcd's clients, which may own other keys.
kv::LeaseId new_lease_for(std::string_view key) {
  std::uint32_t random = 0;
  VESPER_CHECK(::RAND_bytes(reinterpret_cast<unsigned char*>(&random), sizeof random) == 1);
  return kv::LeaseId{(random >> 1U) | 1U} << 32U | crc32c(as_bytes(key));
}

// 0: the record has no lease, or one that a put with `ttl` has not granted.
kv::LeaseId own_lease_of(const kv::Record& record) {
  const kv::LeaseId lease = record ? record.fields().lease : 0;
  const bool is_own =
      lease != 0 && static_cast<std::uint32_t>(lease) == crc32c(as_bytes(record.key()));
  return is_own ? lease : 0;
}

class Changing : public std::enable_shared_from_this<Changing> {
 public:
  Changing(const KeyExchange& exchange, HttpRequest request, KeyChange change)
      : exchange_(exchange), request_(std::move(request)), change_(std::move(change)) {}

  void begin() {
    if (change_.ttl == 0) return write();
    lease_ = new_lease_for(change_.keys.key);
    step("LeaseGrant", service::GrantLease{lease_, change_.ttl}, &Changing::on_granted);
  }

 private:
  void step(std::string_view name, service::Request call,
            void (Changing::*then)(const StepResult&)) {
    const KeyContext& context = exchange_.context;
    context.backend.cancel_if_abandoned(exchange_.ticket,
                                        run_step(context, request_, name, std::move(call),
                                                 std::bind_front(then, shared_from_this())));
  }

  void on_granted(const StepResult& result) {
    if (result.outcome) return write();
    // Whatever becomes of the lease, the key does not change.
    exchange_.fail({nullptr, {result.ending.error, Effect::kNone}, result.is_cancelled});
  }

  kv::Operation unconditional() const {
    if (!change_.is_put) return {kv::Delete{change_.keys.range(), wants_previous_}};
    return {kv::Put{.key = change_.keys.key,
                    .value = request_.body,
                    .lease = lease_,
                    .wants_previous = wants_previous_,
                    .is_json = request_.has_json_body}};
  }

  void write() {
    const Preconditions& conditions = change_.conditions;
    step(change_.is_put ? "PUT /kv" : "DELETE /kv",
         service::Execute(conditions.empty() ? unconditional()
                                             : conditions.guard(change_.keys.key, unconditional())),
         &Changing::on_written);
  }

  void on_written(const StepResult& result) {
    if (result.outcome) {
      exchange_.answer(change_reply(change_, *result.outcome, wants_previous_));
      return revoke(unused_lease(result.outcome->parts.back()));
    }
    // The previous value needs the right to read, which a user who may only write lacks.
    const bool is_denied = result.ending.error == service::error_of(kv::Failure::kDenied);
    if (is_denied && change_.conditions.empty() && std::exchange(wants_previous_, false))
      return write();
    exchange_.fail(result);
    if (!result.is_cancelled && result.ending.effect == Effect::kNone) revoke(lease_);
  }

  kv::LeaseId unused_lease(const kv::Part& result) const {
    if (const auto* const written = std::get_if<kv::Written>(&result))
      return own_lease_of(written->previous);
    const auto* const deleted = std::get_if<kv::Deleted>(&result);
    if (deleted == nullptr) return lease_;
    return deleted->previous.empty() ? 0 : own_lease_of(deleted->previous.front());
  }

  // A client of etcd's API may have given the lease further keys, which must not end with it.
  void revoke(kv::LeaseId lease) {
    if (lease == 0) return;
    run_step(exchange_.context, request_, "LeaseTimeToLive", service::Execute({kv::List{lease}}),
             std::bind_front(&Changing::revoke_if_empty, shared_from_this(), lease));
  }

  void revoke_if_empty(kv::LeaseId lease, const StepResult& listed) const {
    if (!listed.outcome || !std::get<kv::Ranged>(listed.outcome->parts.front()).records.empty())
      return;
    run_step(exchange_.context, request_, "LeaseRevoke", service::Execute({kv::Revoke{lease}}),
             [](const StepResult& /*result*/) {});
  }

  const KeyExchange exchange_;
  const HttpRequest request_;
  const KeyChange change_;
  kv::LeaseId lease_ = 0;
  bool wants_previous_ = change_.keys.end.empty();
};

}  // namespace

std::optional<HttpReply> serve_keys(const KeyContext& context, HttpServer& server,
                                    HttpTicket ticket, HttpRequest request) {
  const KeyExchange exchange{context, server, ticket};
  if (request.method == "PUT" || request.method == "DELETE") {
    Result<KeyChange> change = KeyChange::parse(request);
    if (!change.ok()) {
      const char* const name = request.method == "PUT" ? "PUT /kv" : "DELETE /kv";
      CallOrigin{context.observers, name, request.credentials.address}.report_refusal(
          {service::Code::kInvalidArgument, {}});
      return bad_request_reply(change.error());
    }
    std::make_shared<Changing>(exchange, std::move(request), std::move(change.value()))->begin();
  } else if (request.target.starts_with(kKeyPath)) {
    Result<KeyRead> read = KeyRead::parse(request);
    if (!read.ok()) return bad_request_reply(read.error());
    service::Execute call({kv::Range{.keys = {read.value().key, {}}}});
    read_keys(exchange, request, std::move(call),
              std::bind_front(value_reply, std::move(read.value())));
  } else {
    Result<KeyListing> parsed = KeyListing::parse(request);
    if (!parsed.ok()) return bad_request_reply(parsed.error());
    KeyListing& listing = parsed.value();
    service::Execute call({kv::Range{listing.keys.range(), listing.limit + 1, listing.revision}});
    read_keys(exchange, request, std::move(call), std::bind_front(page_reply, std::move(listing)));
  }
  return std::nullopt;
}

}  // namespace vesper::net::api
