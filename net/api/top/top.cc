#include "net/api/top/top.h"

#include "core/service/answers.h"
#include "core/store/first_keys.h"
#include "core/store/store.h"
#include "core/store/work.h"
#include "net/api/members/peer_access.h"
#include "net/json/json.h"
#include "net/runtime.h"

namespace vesper::net::top {

namespace {

// The request for another member's load. It is authenticated with proof_for_change().
// proof_for_status() would be too weak: anybody can make a member send that proof, and that proof
// never expires.
constexpr api::Survey::Question kLoadQuestion{
    .target = kMemberPath,
    .proof = [](const Runtime& runtime) { return api::proof_for_change(runtime, {}); },
    .reply_bytes_max = kReportRows * 4096,
    .asks_itself = false};

// Whether the call is a range read that can stop once it has `limit` keys. Any other read scans or
// counts its whole range.
bool has_stopped_at_limit(const FinishedCall& call) {
  const auto* const asked = std::get_if<service::Execute>(call.request);
  kv::Operation operation;
  if (asked == nullptr || call.is_write || kv::decode_operation(asked->operation, operation))
    return false;
  const auto* const range = std::get_if<kv::Range>(&operation.what);
  return range != nullptr && !range->count_only && range->sort_by == kv::Target::kKey &&
         !range->has_bounds();
}

std::uint64_t keys_touched(const FinishedCall& call) {
  if (call.reply == nullptr) return 0;
  if (call.keys_read < call.keys_in_range && has_stopped_at_limit(call)) return call.keys_read;
  if (!call.is_write) return call.keys_in_range;
  const auto* const executed = std::get_if<service::Executed>(&call.reply->body);
  if (executed == nullptr) return call.key.empty() ? 0 : 1;
  std::uint64_t keys = call.keys_in_range;
  for (const kv::Part& part : executed->outcome->parts) {
    if (std::holds_alternative<kv::Written>(part)) ++keys;
    if (const auto* deleted = std::get_if<kv::Deleted>(&part))
      keys += static_cast<std::uint64_t>(deleted->count);
  }
  return keys;
}

// Whether the call only serves to look at the cluster. Such calls would lead the report of a quiet
// cluster. Any client can claim to be the dashboard, so writes, large reads and wrong passwords
// always count.
bool is_left_out(const FinishedCall& call, const Usage& usage) {
  constexpr std::uint64_t kLargeReadWork = 1000;
  if (call.error != nullptr && *call.error == service::wrong_password()) return false;
  if (call.method == "GET /top") return true;
  return call.is_of_dashboard && !call.is_write &&
         usage.weight() < kLargeReadWork * kv::Work::kBytesOfKey;
}

const char* why_load_is_missing(int status) {
  if (status == 403) return "has another term, other members or another secret";
  return "does not answer";
}

void end_with_room(JsonObject& json, const PrefixRoom& room) {
  json.add("keys", room.keys).add("bytes", room.bytes);
  json.add("history_bytes", room.history_bytes).end();
}

RawJson room_as_json(const Room* room) {
  if (room == nullptr) return {"null"};
  JsonBody json;
  end_with_room(json.object("total"), room->total);
  json.array("prefixes");
  for (std::size_t i = 0; i < std::min(kReportRows, room->prefixes.size()); ++i) {
    const PrefixRoom& row = room->prefixes[i];
    end_with_room(json.object().add("prefix", as_shown(row.prefix)), row);
  }
  return {json.finish()};
}

}  // namespace

Top::Top(Runtime& runtime, PeerClient& client)
    : runtime_(runtime),
      load_(runtime.loop().read_clock()),
      survey_(runtime, client, kLoadQuestion) {
  runtime.loop().add(*this);
}

bool Top::wants_request(const service::Request& request, bool is_write) const {
  const auto* const asked = std::get_if<service::Execute>(&request);
  return !is_write && asked != nullptr && !kv::first_keys(asked->operation).end.empty();
}

void Top::on_streamed(const FinishedCall& call, const service::Reply& reply) {
  const LoopTime now = runtime_.loop().now();
  const auto* const sent = std::get_if<service::WatchEvents>(&reply.body);
  if (sent != nullptr && !sent->events.empty())
    return load_.count(call, sent->events[0].key(), {0, sent->events.size(), sent->memory}, now);
  const auto* const part = std::get_if<service::SnapshotPart>(&reply.body);
  load_.count(call, call.key, part ? Usage{.bytes = part->bytes.size()} : Usage{.requests = 1},
              now);
}

void Top::on_finished(const FinishedCall& call) {
  const std::uint64_t bytes = call.request_bytes + (call.is_long_lived ? 0 : call.reply_bytes);
  const Usage usage{1, keys_touched(call), bytes};
  if (!is_left_out(call, usage)) load_.count(call, call.key, usage, runtime_.loop().now());
}

Report Top::own_report() {
  return load_.report(runtime_.view().id, runtime_.loop().now());
}

HttpReply Top::member_reply() {
  JsonBody json;
  own_report().write(json);
  return {.body = json.finish()};
}

void Top::ask_cluster(std::function<void(const HttpReply&)> then) {
  // Starts the memory scan now, so that for a small store it ends before the members answer.
  room_.ask(runtime_.loop().now());
  survey_.ask(
      [this, then = std::move(then)](const auto& members) { then(cluster_reply(members)); });
}

HttpReply Top::cluster_reply(const std::vector<api::Survey::Member>& members) {
  Report all = own_report();
  JsonBody json("success");
  json.array("missing");
  for (const api::Survey::Member& each : members) {
    if (each.id == runtime_.view().id || all.add_written(each.reply.body)) continue;
    json.object().add("id", each.id).add("name", null_if_empty(as_shown(each.name)));
    json.add("why", why_load_is_missing(each.reply.status)).end();
  }
  all.rank();
  all.write(json.end());
  json.add("room", room_as_json(room_.ask(runtime_.loop().now())));
  return {.body = json.finish(), .headers = {{"Cache-Control", "no-store"}}};
}

void Top::end_round() {
  const LoopTime now = runtime_.loop().now();
  if (now < room_.next_slice()) return;
  const kv::Store* const store = runtime_.store();
  store != nullptr ? room_.take_slice(store->keys(), now) : room_.take_slice(kv::Table(), now);
}

}  // namespace vesper::net::top
