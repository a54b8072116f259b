#include "sim/service/call.h"

#include <fmt/format.h>

#include "core/base/text.h"
#include "core/service/request_traits.h"

namespace vesper::sim {

namespace {

constexpr const char* kMessageNames[] = {"CreateWatch", "CancelWatch", "RequestProgress",
                                         "RenewLease"};
static_assert(std::size(kMessageNames) == std::variant_size_v<service::Message>);
constexpr const char* kReplyNames[] = {
    "Done",        "Executed",      "Answer",       "WatchCreated", "WatchRefused", "WatchEnded",
    "WatchEvents", "WatchProgress", "LeaseRenewed", "LeaseInfo",    "LeaseList",    "Locked",
    "Elected",     "CurrentLeader", "Token",        "AuthStatus",   "UserNames",    "RoleNames",
    "Permissions", "MemberList",    "MemberStatus", "AlarmList",    "KeysHash",     "SnapshotPart",
    "Serving",     "KeyRenewed"};
static_assert(std::size(kReplyNames) == std::variant_size_v<service::ReplyBody::variant>);

// Formats the fields that say what a request, a message or a reply is about.
constexpr auto kSubject = [](const auto& each) {
  std::string text;
  if constexpr (requires { each.name; }) text += ' ' + each.name;
  if constexpr (requires { each.user; }) text += ' ' + each.user;
  if constexpr (requires { each.key; }) text += ' ' + escape_unprintable(each.key);
  if constexpr (requires { each.verdict; }) text += std::string(": ") + sim::describe(each.verdict);
  if constexpr (requires { each.address; }) text += ' ' + each.address;
  if constexpr (requires { each.lease; }) text += fmt::format(" lease {}", each.lease);
  if constexpr (requires { each.id + 1; }) text += fmt::format(" watcher {}", each.id);
  if constexpr (requires { each.id.value(); }) text += ' ' + name_of(each.id);
  if constexpr (requires { each.from; }) text += fmt::format(" from {}", each.from);
  if constexpr (requires { each.reason; }) text += ' ' + each.reason;
  if constexpr (requires { each.outcome; }) text += ' ' + kv::describe(*each.outcome);
  if constexpr (requires { each.events; })
    text += ' ' + kv::describe(std::vector<kv::Event>(each.events.begin(), each.events.end()));
  return text;
};

}  // namespace

const char* describe(service::KeyRenewed::Verdict verdict) {
  constexpr const char* kWords[] = {"renewed", "no such key", "no expiry", "another revision"};
  return kWords[std::to_underlying(verdict)];
}

SharedCall copy_call(std::string_view operation, kv::Caller caller, RequestLimits most) {
  const auto call = std::make_shared<DrawnCall>();
  const ByteView bytes = as_bytes(operation);
  call->encoded.assign(bytes.begin(), bytes.end());
  call->caller = {call->texts.emplace_front(caller.user), caller.password};
  if (kv::decode_operation(call->encoded, call->operation, most)) return nullptr;
  return kv::has_duplicate_key(call->operation) ? nullptr : call;
}

std::size_t size_of(const service::Reply& reply) {
  std::size_t size = 16;
  if (const auto* part = std::get_if<service::SnapshotPart>(&reply.body))
    size += part->bytes.view().size();
  if (const auto* news = std::get_if<service::WatchEvents>(&reply.body)) {
    for (const kv::Event& event : news->events) size += static_cast<std::size_t>(event.memory());
  }
  return size;
}

std::string describe(const service::Request& request) {
  const auto* execute = std::get_if<service::Execute>(&request);
  if (const SharedCall call = execute ? copy_call(as_text(execute->operation), {}) : nullptr)
    return kv::describe(call->operation);
  return std::string(service::traits_of(request).name) + std::visit(kSubject, request);
}

std::string describe(const Attempt& attempt) {
  const ClientCall& call = *attempt.call;
  const service::Credentials& who = attempt.options.credentials;
  std::string text = fmt::format("call {} of client {}{}, {}", call.id, who.client,
                                 std::visit(kSubject, who.authorization), describe(call.request));
  if (attempt.options.needs_leader) text += " with hasleader";
  return text;
}

std::string describe(const service::Message& message) {
  return kMessageNames[message.index()] + std::visit(kSubject, message);
}

std::string describe(const service::Reply& reply) {
  return fmt::format("{}{} at revision {}", kReplyNames[reply.body.index()],
                     std::visit(kSubject, reply.body), reply.revision);
}

std::string describe(const service::Ending& ending) {
  if (!ending.error) return "OK";
  return fmt::format("\"{}\" ({} effect)", ending.error->message,
                     ending.effect == service::Effect::kNone ? "no" : "possible");
}

}  // namespace vesper::sim
