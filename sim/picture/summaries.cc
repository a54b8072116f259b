#include "sim/picture/summaries.h"

#include <fmt/format.h>

#include "sim/scenario/trace.h"

namespace vesper::sim {

namespace {

using Topic = Summary::Topic;
constexpr std::size_t kSummaryBytes = 240;

std::string quoted_key(std::string_view key) {
  return kv::describe(kv::KeyRange{key, {}});
}

Summary about_lease(std::string text, kv::LeaseId lease) {
  return {std::move(text), Topic::kLease, std::to_string(lease)};
}

Summary about_watcher(kv::KeyRange keys, const kv::Interest& interest, kv::Revision from) {
  return {fmt::format("watch {} from {}{}{}", kv::describe(keys),
                      from == 0 ? "now" : fmt::format("revision {}", from),
                      interest.skips_puts ? ", no puts" : "",
                      interest.skips_deletes ? ", no deletes" : ""),
          Topic::kWatcher, kv::describe(keys)};
}

std::string events_in_brief(std::span<const kv::Event> events, kv::Revision until) {
  std::vector<std::string> all;
  for (const kv::Event& each : events)
    all.push_back(fmt::format("r{} {}", each.revision(), in_brief(each)));
  return shortened(fmt::format("up to r{}: [{}]", until, fmt::join(all, ", ")), kSummaryBytes);
}

}  // namespace

// --- Requests ---

Summary summary_of(const kv::Operation& operation) {
  const std::string text = shortened(kv::describe(operation), kSummaryBytes);
  if (const auto* grant = std::get_if<kv::Grant>(&operation.what))
    return about_lease(text, grant->lease);
  if (const auto* revoke = std::get_if<kv::Revoke>(&operation.what))
    return about_lease(text, revoke->lease);
  return {text};
}

Summary summary_of(const node::Request& request) {
  if (const auto* get = std::get_if<node::Get>(&request))
    return {"get " + shortened(get->key), Topic::kGet, shortened(get->key)};
  if (const auto* put = std::get_if<node::Put>(&request))
    return {fmt::format("put {} {}", shortened(put->key), shortened(put->value)), Topic::kPut,
            shortened(put->key), shortened(put->value)};
  if (const auto* asked = std::get_if<node::KeepAlive>(&request))
    return about_lease(describe(request), asked->lease);
  if (const auto* watch = std::get_if<node::Watch>(&request))
    return about_watcher(watch->interest.keys, watch->interest, watch->from);
  if (is_any_of<node::Poll>(request)) return {"poll for events"};
  const auto* call = std::get_if<node::Call>(&request);
  kv::Operation operation;
  if (call && !kv::decode_operation(as_bytes(call->operation), operation))
    return summary_of(operation);
  return {describe(request)};
}

Summary summary_of(const ClientCall& call) {
  using namespace service;
  if (call.decoded) return summary_of(call.decoded->operation);
  if (const auto* ask = call.as<AskNode>()) return summary_of(ask->request);
  if (const auto* get = call.as<GetLease>()) return summary_of(node::KeepAlive{get->lease, false});
  if (const auto* grant = call.as<GrantLease>()) {
    if (grant->lease == 0) return {fmt::format("grant a lease for {} s", grant->seconds)};
    return summary_of(kv::Operation{kv::Grant{grant->lease, grant->seconds}});
  }
  if (const auto* campaign = call.as<Campaign>()) {
    return {fmt::format(
                "{} {} with {}", campaign->is_lock ? "lock" : "campaign for",
                quoted_key(campaign->name),
                campaign->lease == 0 ? "a new lease" : fmt::format("lease {}", campaign->lease)),
            Topic::kLock, fmt::format("{}/{:x}", campaign->name, campaign->lease)};
  }
  if (const auto* unlock = call.as<Unlock>()) return {"unlock " + quoted_key(unlock->key)};
  if (const auto* resign = call.as<Resign>())
    return {fmt::format("resign {} if created at r{}", quoted_key(resign->key), resign->created)};
  if (const auto* asked = call.as<Authenticate>())
    return {"log in" + kv::describe(kv::Caller{asked->login.user})};
  if (const auto* leader = call.as<GetLeader>(); leader && leader->observes)
    return {"observe " + quoted_key(leader->name), Topic::kWatcher, quoted_key(leader->name)};
  if (call.as<OpenWatchStream>()) return {"stream of watchers", Topic::kStream};
  if (call.as<OpenKeepAliveStream>()) return {"stream of keep-alives", Topic::kStream};
  return {describe(call.request)};
}

Summary summary_of(const service::Message& message) {
  if (const auto* renew = std::get_if<service::RenewLease>(&message))
    return summary_of(node::KeepAlive{renew->lease});
  if (const auto* watch = std::get_if<service::CreateWatch>(&message))
    return about_watcher({watch->key, watch->end}, watch->interest, watch->from);
  return {describe(message)};
}

std::string caller_in(const node::Request& request) {
  return std::visit(
      [](const auto& each) -> std::string {
        if constexpr (requires { each.caller; }) return kv::describe(each.caller);
        return {};
      },
      request);
}

std::string caller_in(const Attempt& attempt) {
  const service::Credentials& said = attempt.options.credentials;
  kv::Caller caller;
  if (said.certificate != kv::kRoot)
    caller.user = said.certificate;  // that is every client's default
  if (const auto* token = std::get_if<service::Token>(&said.authorization))
    caller.user = token->user;
  if (const auto* login = std::get_if<service::Password>(&said.authorization))
    caller.user = login->user;
  return attempt.call->as<service::Authenticate>() ? "" : kv::describe(caller);
}

// --- Answers ---

std::string in_brief(const kv::Event& event) {
  return (event.change.is_deletion() ? "delete " : "put ") + quoted_key(event.key());
}

std::string in_brief(const node::Answer& answer) {
  if (is_any_of<node::Unknown>(answer)) return "outcome unknown";
  std::string text = shortened(describe(answer), kSummaryBytes);
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

std::string in_brief(const service::Reply& reply) {
  using namespace service;
  const ReplyBody* const body = &reply.body;
  if (const auto* answer = std::get_if<node::Answer>(body)) return in_brief(*answer);
  if (const auto* done = std::get_if<Executed>(body))
    return in_brief(node::Answer(node::Called{done->outcome}));
  if (const auto* info = std::get_if<LeaseInfo>(body)) return in_brief(node::Answer(info->time));
  if (const auto* renewed = std::get_if<LeaseRenewed>(body))
    return in_brief(node::Answer(node::LeaseTime{renewed->seconds, renewed->seconds}));
  if (const auto* news = std::get_if<WatchEvents>(body))
    return (news->is_fragment ? "a fragment " : "") + events_in_brief(news->events, reply.revision);
  if (const auto* ended = std::get_if<WatchEnded>(body)) {
    if (ended->compacted != 0) return fmt::format("compacted up to r{}", ended->compacted);
    return ended->reason.empty() ? "cancelled" : ended->reason;
  }
  if (const auto* leader = std::get_if<CurrentLeader>(body))
    return fmt::format("{} leads at r{}", quoted_key(leader->record.key()), reply.revision);
  if (is_any_of<WatchCreated>(*body)) return fmt::format("created at r{}", reply.revision);
  if (is_any_of<WatchProgress>(*body)) return fmt::format("nothing else up to r{}", reply.revision);
  if (is_any_of<Locked>(*body)) return fmt::format("has the lock at r{}", reply.revision);
  if (is_any_of<Elected>(*body)) return fmt::format("elected at r{}", reply.revision);
  return shortened(describe(reply), kSummaryBytes);
}

}  // namespace vesper::sim
