#include "sim/picture/summaries.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "sim/run/trace.h"

namespace vesper::sim {

namespace {

using Topic = Summary::Topic;
constexpr std::size_t kSummaryBytes = 240;

Summary about_lease(std::string text, kv::LeaseId lease) {
  return {std::move(text), Topic::kLease, std::to_string(lease)};
}

Summary about_watcher(kv::KeyRange keys, const kv::Interest& interest, kv::Revision from) {
  const std::string watched = (keys.end.empty() ? "the key " : "") + ClientWords::of(keys);
  return {fmt::format("watch {} {}{}{}", watched,
                      from <= 0 ? "from now" : fmt::format("after revision {}", from - 1),
                      interest.skips_puts ? ", no puts" : "",
                      interest.skips_deletes ? ", no deletes" : ""),
          Topic::kWatcher, ClientWords::of(keys)};
}

std::string events_in_brief(std::span<const kv::Event> events, kv::Revision until) {
  std::vector<std::string> all;
  for (const kv::Event& each : events)
    all.push_back(fmt::format("r{} {}", each.revision(), ClientWords().of(each)));
  if (events.empty() || events.back().revision() != until)
    all.push_back(fmt::format("up to r{}", until));
  return shortened(fmt::to_string(fmt::join(all, ", ")), kSummaryBytes);
}

// "ListMembers" at the start of a text becomes "list members".
std::string as_words(std::string text) {
  for (std::size_t i = std::min(text.find(' '), text.size()); i-- > 0;) {
    if (text[i] < 'A' || text[i] > 'Z') continue;
    text[i] = static_cast<char>(text[i] - 'A' + 'a');
    if (i > 0) text.insert(i, 1, ' ');
  }
  return shortened(text, kSummaryBytes);
}

}  // namespace

// --- Requests ---

Summary summary_of(const kv::Operation& operation) {
  const std::string text = shortened(ClientWords().of(operation), kSummaryBytes);
  if (const auto* grant = std::get_if<kv::Grant>(&operation.what))
    return about_lease(text, grant->lease);
  if (const auto* revoke = std::get_if<kv::Revoke>(&operation.what))
    return about_lease(text, revoke->lease);
  return {text};
}

Summary summary_of(const node::Request& request) {
  if (const auto* get = std::get_if<node::Get>(&request))
    return {"get " + quote(get->key, kSummaryBytes), Topic::kGet, shortened(get->key)};
  if (const auto* put = std::get_if<node::Put>(&request))
    return {summary_of(kv::Operation{kv::Put{put->key, put->value}}).text, Topic::kPut,
            shortened(put->key), shortened(put->value)};
  if (const auto* asked = std::get_if<node::KeepAlive>(&request))
    return about_lease((asked->renews ? "renew " : "time of ") + name_of_lease(asked->lease),
                       asked->lease);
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
  if (const auto* renewal = call.as<RenewKey>()) return {"renew " + quote(renewal->key)};
  if (const auto* grant = call.as<GrantLease>()) {
    if (grant->lease == 0) return {fmt::format("grant {} s", grant->seconds)};
    return summary_of(kv::Operation{kv::Grant{grant->lease, grant->seconds}});
  }
  if (const auto* campaign = call.as<Campaign>()) {
    return {fmt::format("{} {} with {}", campaign->is_lock ? "lock" : "campaign for",
                        quote(campaign->name),
                        campaign->lease == 0 ? "a new lease" : name_of_lease(campaign->lease)),
            Topic::kLock, fmt::format("{}/{:x}", campaign->name, campaign->lease)};
  }
  if (const auto* unlock = call.as<Unlock>()) return {"unlock " + quote(unlock->key)};
  if (const auto* resign = call.as<Resign>())
    return {fmt::format("resign {} if created at r{}", quote(resign->key), resign->created)};
  if (const auto* asked = call.as<Authenticate>())
    return {"log in" + kv::describe(kv::Caller{asked->login.user})};
  if (const auto* leader = call.as<GetLeader>(); leader && leader->observes)
    return {"observe " + quote(leader->name), Topic::kWatcher, quote(leader->name)};
  if (const auto* leader = call.as<GetLeader>()) return {"ask who leads " + quote(leader->name)};
  if (const auto* news = call.as<Proclaim>())
    return {shortened(fmt::format("proclaim {} = {}", quote(news->key), quote(news->value)),
                      kSummaryBytes)};
  if (call.as<OpenWatchStream>()) return {"connect to watch", Topic::kStream};
  if (call.as<OpenKeepAliveStream>()) return {"connect to keep leases alive", Topic::kStream};
  return {as_words(describe(call.request))};
}

Summary summary_of(const service::Message& message) {
  if (const auto* renew = std::get_if<service::RenewLease>(&message))
    return summary_of(node::KeepAlive{renew->lease});
  if (const auto* watch = std::get_if<service::CreateWatch>(&message))
    return about_watcher({watch->key, watch->end}, watch->interest, watch->from);
  return {is_any_of<service::CancelWatch>(message) ? "cancel a watch" : "ask for progress"};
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
  // Root's certificate is not mentioned, because it is every client's default.
  if (said.certificate != kv::kRoot) caller.user = said.certificate;
  if (const auto* token = std::get_if<service::Token>(&said.authorization))
    caller.user = token->user;
  if (const auto* login = std::get_if<service::Password>(&said.authorization))
    caller.user = login->user;
  return attempt.call->as<service::Authenticate>() ? "" : kv::describe(caller);
}

// --- Answers ---

std::string in_brief(const kv::CallCommand& call) {
  kv::Operation operation;
  const auto failure = kv::decode_operation(call.operation, operation, RequestLimits::widest());
  return failure ? kv::describe(*failure) : summary_of(operation).text + kv::describe(call.caller);
}

std::string in_brief(const node::Answer& answer) {
  if (is_any_of<node::Unknown>(answer)) return "outcome unknown";
  if (const auto* called = std::get_if<node::Called>(&answer))
    return shortened(ClientWords().of(*called->outcome), kSummaryBytes);
  if (const auto* got = std::get_if<node::Got>(&answer))
    return got->value ? quote(got->value->text(), kSummaryBytes) : "nothing";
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
  if (const auto* key = std::get_if<KeyRenewed>(body)) return sim::describe(key->verdict);
  if (const auto* renewed = std::get_if<LeaseRenewed>(body))
    return in_brief(node::Answer(node::LeaseTime{renewed->seconds, renewed->seconds}));
  if (const auto* news = std::get_if<WatchEvents>(body))
    return (news->is_fragment ? "a fragment " : "") + events_in_brief(news->events, reply.revision);
  if (const auto* ended = std::get_if<WatchEnded>(body)) {
    if (ended->compacted != 0) return fmt::format("compacted before r{}", ended->compacted);
    return ended->reason.empty() ? "cancelled" : ended->reason;
  }
  if (const auto* leader = std::get_if<CurrentLeader>(body))
    return fmt::format("{} leads at r{}", quote(leader->record.key()), reply.revision);
  if (is_any_of<WatchCreated>(*body)) return fmt::format("created at r{}", reply.revision);
  if (is_any_of<WatchProgress>(*body)) return fmt::format("nothing else up to r{}", reply.revision);
  if (is_any_of<Locked>(*body)) return fmt::format("has the lock at r{}", reply.revision);
  if (is_any_of<Elected>(*body)) return fmt::format("elected at r{}", reply.revision);
  return as_words(describe(reply));
}

}  // namespace vesper::sim
