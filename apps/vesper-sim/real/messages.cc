#include "apps/vesper-sim/real/messages.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "net/json/base64.h"
#include "net/json/fields.h"
#include "net/json/json.h"

namespace vesper::app::real {

namespace {

constexpr std::string_view kPutTarget = "/request";
constexpr std::string_view kSessionTarget = "/session";
constexpr std::string_view kTransferTarget = "/move-leader";

// The text of an object's member, byte for byte. Empty: the text is no object, or lacks the member.
std::string_view json_member(std::string_view object, std::string_view wanted) {
  net::JsonReader reader(object);
  std::string_view value;
  if (!reader.begin_object()) return {};
  for (std::string name; reader.next_member(name) && reader.value(value);) {
    if (name == wanted) return value;
  }
  return {};
}

node::Answer answer_of_success(std::string_view body, std::string_view target) {
  const std::string_view payload = json_member(body, "payload");
  if (target == kPutTarget) return node::PutDone{};
  if (target == kSessionTarget) {
    const auto client = parse_integer<std::uint64_t>(json_member(payload, "client"));
    return node::Registered{SessionId(client.value_or(0))};
  }
  if (target == kTransferTarget) {
    const auto leader = parse_integer<std::uint32_t>(json_member(body, "leader"));
    return node::LeaderMoved{NodeId(leader.value_or(0))};
  }
  const std::string value = canonical_json(json_member(payload, "value"));
  return node::Got{SharedBytes::copy_of(as_bytes(value))};
}

rapidjson::Document body_of(const HttpOutcome& outcome) {
  return net::parse_json(outcome.reply && outcome.reply->status == 200 ? outcome.reply->body : "");
}

std::optional<NodeId> node_in(const rapidjson::Value& value) {
  return value.IsUint() ? std::optional(NodeId(value.GetUint())) : std::nullopt;
}

// etcd's JSON has each number of 64 bits in a string, and omits a zero.
std::int64_t quoted_number(net::JsonFields object, const char* name) {
  return parse_integer<std::int64_t>(object.text(name)).value_or(0);
}

}  // namespace

std::string address_at(std::uint16_t port) {
  return fmt::format("http://{}:{}", kProxyHost, port);
}

std::string canonical_json(std::string_view value) {
  std::string text;
  if (!net::JsonReader(value).string(text)) return std::string(trim_blanks(value));
  std::string canonical;
  net::append_json_string(text, canonical);
  return canonical;
}

HttpCall call_for(const node::Request& request) {
  net::JsonBody json;
  if (const auto* get = std::get_if<node::Get>(&request)) {
    // The query tells a read from a put in answer_in().
    return {"GET", get->at_follower ? "/request?read=follower" : "/request?",
            json.object("payload").add("key", get->key).finish()};
  }
  if (const auto* put = std::get_if<node::Put>(&request)) {
    json.object("payload").add("key", put->key).add("value", RawJson{std::string(put->value)});
    return {"PUT", std::string(kPutTarget), json.finish(),
            put->once ? fmt::format("Idempotency-Key: {}/{}\r\n", put->once->session.value(),
                                    put->once->number.value())
                      : ""};
  }
  if (std::holds_alternative<node::Register>(request)) return {"POST", std::string(kSessionTarget)};
  if (const std::optional<NodeId> to = std::get<node::MoveLeader>(request).to) json.add("to", *to);
  return {"POST", std::string(kTransferTarget), json.finish()};
}

node::Answer answer_in(const HttpOutcome& outcome, std::string_view target,
                       std::span<const std::uint16_t> ports) {
  if (!outcome.reply) return outcome.was_sent ? node::Answer(node::Unknown{}) : node::Rejected{};
  const ParsedReply& reply = *outcome.reply;
  if (json_member(reply.body, "code") == R"("success")")
    return answer_of_success(reply.body, target);
  const std::string_view leader = json_member(json_member(reply.body, "payload"), "message");
  for (std::uint32_t node = 0; node < ports.size(); ++node) {
    if (leader == '"' + address_at(ports[node]) + '"') return node::Elsewhere{NodeId(node)};
  }
  const bool is_rejected = reply.outcome == "rejected";
  if (reply.status == 409 && target == kPutTarget)
    return node::PutRefused{is_rejected ? kv::Verdict::kNeverIssued : kv::Verdict::kExpired};
  if (is_rejected || (reply.status >= 400 && reply.status < 500)) return node::Rejected{};
  const bool is_absent = reply.status == 200 && reply.outcome.empty() && target.contains('?');
  return is_absent ? node::Answer(node::Got{}) : node::Unknown{};
}

std::optional<Sample> sample_in(const HttpOutcome& outcome) {
  const rapidjson::Document body = body_of(outcome);
  if (!body.IsObject()) return std::nullopt;
  const net::JsonFields status(body);
  const auto index = [&](const char* name) { return Index(status.whole(name)); };
  node::NodeView view{.id = node_in(status["id"]).value_or(NodeId()),
                      .term = Term(status.whole("term")),
                      .vote = node_in(status["vote"]),
                      .leader = node_in(status["leader"]),
                      .commit = index("commit"),
                      .applied = index("applied"),
                      .base = index("base"),
                      .last = index("last"),
                      .snapshot = index("snapshot"),
                      .durable = index("durable"),
                      .is_voter = status["voter"].IsTrue(),
                      .state_hash = std::strtoull(status.text("state_hash").c_str(), nullptr, 16),
                      .keys = status.whole("keys"),
                      .sessions = status.whole("sessions"),
                      .restored = status.whole("restored"),
                      .lease_reads = status.whole("lease_reads"),
                      .follower_reads = status.whole("follower_reads"),
                      .checks = status.whole("checks"),
                      .differences = status.whole("differences")};
  if (status.text("phase") == "running") view.phase = node::Phase::kRunning;
  if (status.text("phase") == "stopped") view.phase = node::Phase::kStopped;
  for (const node::Role role :
       {node::Role::kPreCandidate, node::Role::kCandidate, node::Role::kLeader}) {
    if (status.text("role") == node::role_name(role)) view.role = role;
  }
  const auto time = [](double milliseconds) {
    return Duration::microseconds(static_cast<std::int64_t>(milliseconds * 1000));
  };
  return Sample{view, time(status.object("last_minute").number("sync_median_ms")),
                time(status.number("disk_wait_ms"))};
}

HttpCall call_for(const KeyQuery& query) {
  net::JsonBody json;
  json.add("key", net::to_base64(query.key)).add("range_end", net::to_base64(query.end));
  json.add("limit", query.limit).add("serializable", !query.is_linearizable);
  return {"POST", "/v3/kv/range", json.finish()};
}

std::optional<KeyPage> page_in(const HttpOutcome& outcome) {
  const rapidjson::Document body = body_of(outcome);
  if (!body.IsObject()) return std::nullopt;
  const net::JsonFields range(body);
  KeyPage page{.revision = quoted_number(range.object("header"), "revision"),
               .count = static_cast<std::uint64_t>(quoted_number(range, "count"))};
  for (const net::JsonFields each : range.list("kvs")) {
    page.keys[net::from_base64(each.text("key")).value_or("")] = {
        net::from_base64(each.text("value")).value_or(""), quoted_number(each, "create_revision"),
        quoted_number(each, "mod_revision"), quoted_number(each, "version")};
  }
  return page;
}

}  // namespace vesper::app::real
