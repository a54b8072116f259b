#include "net/api/replies.h"

#include <utility>

#include "core/base/text.h"
#include "core/service/answers.h"

namespace vesper::net::api {

namespace {

constexpr const char* kOutcomeHeader = "Vesper-Outcome";
constexpr const char* kRejected = "rejected";
constexpr const char* kUnknown = "unknown";
constexpr const char* kFail = R"({"code":"fail"})";

struct NotDoneReply {
  const AddressBook& addresses;

  HttpReply operator()(const node::Rejected&) const { return rejected_reply(); }
  HttpReply operator()(const node::Unknown&) const { return unknown_reply(); }
  HttpReply operator()(const node::Overloaded&) const { return overloaded_reply("overloaded"); }
  HttpReply operator()(const node::Elsewhere& answer) const {
    return elsewhere_reply(addresses.client_line_of(answer.leader));
  }
  // Reads still work, and the next leader may have space for the write.
  HttpReply operator()(const node::DiskFull&) const {
    HttpReply reply = error_reply(507, kDiskIsFull);
    reply.headers.emplace_back(kOutcomeHeader, kRejected);
    return reply;
  }
  HttpReply operator()(const node::Failed& answer) const {
    if (answer.why == kv::Failure::kCorrupt) return corrupt_reply();
    if (answer.why == kv::Failure::kNoSpace) return store_full_reply();
    return not_admitted_reply(service::error_of(answer.why));
  }
  HttpReply operator()(const node::Impossible& answer) const {
    HttpReply reply = conflict_reply(answer.why, false);
    if (answer.is_for_now) reply.headers.emplace_back("Retry-After", "1");
    return reply;
  }
  template <class Done>
  HttpReply operator()(const Done& /*done*/) const {
    VESPER_UNREACHABLE();
  }
};

}  // namespace

std::string& append_value(const SharedBytes& value, HttpReply& reply) {
  if (value.size() <= kCopiedBytes) return reply.body += value.text();
  reply.value = value;
  return reply.rest;
}

HttpReply rejected_reply() {
  return {.body = kFail, .headers = {{kOutcomeHeader, kRejected}}};
}

HttpReply unknown_reply() {
  return {.body = kFail, .headers = {{kOutcomeHeader, kUnknown}}};
}

HttpReply elsewhere_reply(std::string_view leader, std::string_view key, std::string_view value) {
  HttpReply reply = rejected_reply();
  if (leader.empty()) return reply;
  JsonBody json("fail");
  json.object("payload");
  if (!key.empty()) json.add("key", key);
  if (!value.empty()) json.add("value", RawJson{std::string(value)});
  reply.body = json.add("message", leader).finish();
  return reply;
}

HttpReply with_outcome(HttpReply reply, bool may_take_effect) {
  reply.headers.emplace_back(kOutcomeHeader, may_take_effect ? kUnknown : kRejected);
  return reply;
}

HttpReply with_cause(HttpReply refusal, const std::string& cause) {
  if (cause.empty()) return refusal;
  if (refusal.status == 200) {
    refusal.headers.emplace_back("Vesper-Cause", cause);
  } else {
    refusal.body = error_reply(refusal.status, cause).body;
  }
  return refusal;
}

HttpReply store_full_reply() {
  return with_outcome(error_reply(507,
                                  "the store is full (NOSPACE): delete keys, or raise vesperd "
                                  "--max-store-size; see also vesperctl doctor"),
                      false);
}

HttpReply corrupt_reply() {
  return conflict_reply("the alarm CORRUPT stops all writes: see etcdctl alarm list", false);
}

HttpReply conflict_reply(std::string_view why, bool may_take_effect) {
  return with_outcome(error_reply(409, why), may_take_effect);
}

HttpReply not_admitted_reply(const GrpcError& error) {
  if (error.code == GrpcCode::kUnavailable) return rejected_reply();
  if (error.code == GrpcCode::kResourceExhausted)
    return overloaded_reply("too many requests in progress");
  const bool is_denied = error.code == GrpcCode::kPermissionDenied;
  const char* why = "this cluster has users: send a password, a token or a user's certificate";
  if (is_denied) why = "permission denied";
  if (error.code == GrpcCode::kUnauthenticated)
    why = "the token is invalid or has expired: log in again";
  if (error.message == service::wrong_password().message) why = "the user or the password is wrong";
  HttpReply reply = error_reply(is_denied ? 403 : 401, why);
  reply.headers.emplace_back(kOutcomeHeader, kRejected);
  // Not Basic: a browser would remember the password, and send it for any page.
  if (!is_denied) reply.headers.emplace_back("WWW-Authenticate", "Bearer");
  return reply;
}

HttpReply not_done_reply(const node::Answer& answer, const AddressBook& addresses) {
  return std::visit(NotDoneReply{addresses}, answer);
}

std::optional<NodeId> node_id_of(std::string_view text) {
  const auto id = parse_integer<std::uint32_t>(text);
  return id ? std::optional(NodeId(*id)) : std::nullopt;
}

}  // namespace vesper::net::api
