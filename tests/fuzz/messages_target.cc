// Fuzzes the parsers of requests in protobuf and JSON. The input's first line is a request target,
// such as /v3/kv/put, and the rest is the body. The special target `#N` uses the byte N to choose
// one of kConversationRequests, and checks only the conversion from JSON to protobuf.
#include <rapidjson/document.h>

#include <algorithm>
#include <utility>

#include "core/base/limits.h"
#include "net/api/backup/snapshot.h"
#include "net/api/etcd/requests.h"
#include "net/api/members/members.h"
#include "net/api/members/move_leader.h"
#include "net/api/rest/request.h"
#include "net/etcd_messages/auth_messages.h"
#include "net/etcd_messages/fields.h"
#include "tests/fuzz/targets.h"

namespace vesper::fuzz {

namespace {

namespace api = net::api;
namespace etcd = net::etcd;

constexpr const etcd::Message* kConversationRequests[] = {&etcd::kWatchRequest,
                                                          &etcd::kProclaimRequest,
                                                          &etcd::kMemberAddRequest,
                                                          &etcd::kUserAddRequest,
                                                          &etcd::kAlarmRequest,
                                                          &etcd::kCampaignRequest,
                                                          &etcd::kUnlockRequest,
                                                          &etcd::kLeaseRequest,
                                                          &etcd::kMemberListRequest,
                                                          &etcd::kMemberRequest,
                                                          &etcd::kMoveLeaderRequest,
                                                          &etcd::kHashRequest,
                                                          &etcd::kLoginRequest,
                                                          &etcd::kPasswordRequest,
                                                          &etcd::kNameRequest,
                                                          &etcd::kRoleRequest,
                                                          &etcd::kEmpty};

bool is_json(std::string_view text) {
  net::JsonReader reader(text);
  std::string_view value;
  return reader.value(value) && reader.end();
}

// Parses `text` with RapidJSON, and checks that our reader agrees on whether the text is valid.
// Returns false if the text is not JSON, or is of a kind on which the two parsers may differ.
bool parse_by_library(std::string_view text, rapidjson::Document& document) {
  if (text.find('\0') != std::string_view::npos) {
    require(!is_json(text), "JSON has no zero byte");
    return false;
  }
  const auto brackets =
      std::count_if(text.begin(), text.end(), [](char c) { return c == '[' || c == '{'; });
  if (brackets >= net::kJsonDepthMax) return false;
  // Avoid two bugs of RapidJSON. It reads past the end of a truncated UTF-8 character, so pad the
  // text. It overflows on a long negative exponent, so skip any text that may have one.
  const std::string padded = std::string(text).append(4, '\0');
  for (std::size_t at = padded.find('-'); at != std::string::npos; at = padded.find('-', at + 1)) {
    if (padded.find_first_not_of("0123456789", at + 1) > at + 9) return false;
  }
  document.Parse<rapidjson::kParseValidateEncodingFlag | rapidjson::kParseNumbersAsStringsFlag>(
      padded.c_str());
  const bool has_surrogate =
      padded.find("\\ud") != std::string::npos || padded.find("\\uD") != std::string::npos;
  if (!has_surrogate && document.GetParseError() != rapidjson::kParseErrorNumberTooBig)
    require(is_json(text) != document.HasParseError(), "RapidJSON accepts the same texts");
  return !document.HasParseError();
}

// Converts protobuf back to JSON. The elements of a repeated field are consecutive in `in`, and go
// into one array.
std::string json_of(const etcd::Message& message, protozero::pbf_reader in) {
  std::string json;
  std::uint32_t previous = 0;
  while (in.next()) {
    const auto field =
        std::find_if(message.fields.begin(), message.fields.end(),
                     [&](const etcd::Field& each) { return each.number == in.tag(); });
    require(field != message.fields.end(), "JSON gives only fields of its message");
    std::string value;
    if (field->message != nullptr) {
      value = json_of(*field->message, in.get_message());
    } else if (field->type == etcd::Type::kBytes) {
      net::append_base64(in.get_bytes(), value += '"');
      value += '"';
    } else if (in.wire_type() == protozero::pbf_wire_type::length_delimited) {
      net::append_json_string(in.get_string(), value);
    } else if (field->type == etcd::Type::kBool) {
      value = in.get_bool() ? "true" : "false";
    } else {
      value = field->type == etcd::Type::kUnsigned ? std::to_string(in.get_uint64())
                                                   : std::to_string(in.get_int64());
    }
    const bool repeats = std::exchange(previous, field->number) == field->number;
    if (repeats && field->type == etcd::Type::kList) {
      json.insert(json.size() - 1, ',' + value);
      continue;
    }
    json.append(json.empty() ? "\"" : ",\"").append(field->name).append("\":");
    json += field->type == etcd::Type::kList ? '[' + value + ']' : value;
  }
  return '{' + json + '}';
}

Result<std::string> checked_protobuf_of(const etcd::Message& message, std::string_view json) {
  auto protobuf = etcd::protobuf_of_json(message, json);
  if (!protobuf.ok()) return protobuf;
  const auto again =
      etcd::protobuf_of_json(message, json_of(message, protozero::pbf_reader(protobuf.value())));
  require(again.ok() && again.value() == protobuf.value(), "a request survives a round trip");
  return protobuf;
}

bool check_operation(const etcd::Method& method, std::string_view protobuf) {
  const etcd::Parsed read = etcd::read_request(method, protobuf);
  const auto* execute = std::get_if<service::Execute>(std::get_if<service::Request>(&read));
  if (execute == nullptr) return !std::holds_alternative<etcd::RpcError>(read);
  kv::Operation decoded;
  const auto failure = kv::decode_operation(execute->operation, decoded);
  require(failure != kv::Failure::kMalformed || kv::validate(decoded),
          "a node can read what the decoder has made");
  if (failure) return false;
  require(service::Execute(decoded).operation == execute->operation, "it reads the same operation");
  return true;
}

bool check_etcd(const etcd::Method& method, std::string_view body) {
  const auto protobuf = checked_protobuf_of(*method.request, body);
  return check_operation(method, protobuf.ok() ? protobuf.value() : body);
}

bool check_key_and_value(std::string_view body) {
  rapidjson::Document document;
  const bool is_comparable = parse_by_library(body, document);
  const auto said = api::parse_body(body, true);
  if (!said.ok()) return false;
  const std::string& key = said.value().key;
  require(!key.empty() && key.size() <= limits::kKeyBytes, "a key has limits");
  require(is_json(said.value().value), "a value is JSON");
  if (!is_comparable) return true;
  const auto& theirs = document.FindMember("payload")->value.FindMember("key")->value;
  require(key == std::string_view(theirs.GetString(), theirs.GetStringLength()),
          "RapidJSON finds the same key");
  return true;
}

bool check_members(std::string_view body) {
  const auto change = api::ChangeMembers::parse(body);
  if (!change.ok()) return false;
  require(is_json(body), "a change of members is JSON");
  const auto relayed = api::ChangeMembers::parse(change.value().body());
  require(relayed.ok() && relayed.value().body() == change.value().body(),
          "the leader reads the change that a follower relays");
  return true;
}

bool check_move_leader(std::string_view body) {
  const auto move = api::MoveLeader::parse({.body = std::string(body)});
  if (!move.ok()) return false;
  const std::optional<NodeId> to = move.value().to;
  require(!to || body.find(std::to_string(to->value())) != std::string_view::npos,
          "the new leader is named in the request");
  return true;
}

bool check_snapshot_query(std::string_view target) {
  const auto read = api::ReadSnapshot::parse(target);
  if (!read.ok()) return false;
  require(target.ends_with("index=" + std::to_string(read.value().snapshot.value()) +
                           "&offset=" + std::to_string(read.value().offset)),
          "a part of a snapshot has one spelling");
  return true;
}

bool check_idempotency_key(std::string_view text) {
  const auto key = api::parse_idempotency_key(text);
  if (!key.ok()) return false;
  require(
      text == std::to_string(key.value().client) + '/' + std::to_string(key.value().number.value()),
      "an Idempotency-Key has one spelling");
  return true;
}

bool check_messages(std::string_view bytes) {
  std::string_view target = take_until(bytes, "\n");
  if (const etcd::Method* method = etcd::find_json_method(target))
    return check_etcd(*method, bytes);
  if (target == "/request") return check_key_and_value(bytes);
  if (target == "/members") return check_members(bytes);
  if (target == "/move-leader") return check_move_leader(bytes);
  if (target.starts_with("/snapshot")) return check_snapshot_query(target);
  if (target == "Idempotency-Key") return check_idempotency_key(bytes);
  if (take_byte(target) != '#') return false;
  return checked_protobuf_of(
             *kConversationRequests[take_byte(target) % std::size(kConversationRequests)], bytes)
      .ok();
}

// JSON with every field of the message, but only the last field of its choice.
std::string example_of(const etcd::Message& message) {
  std::string json;
  for (const etcd::Field& field : message.fields) {
    if (message.choice.has(field) && field.number != message.choice.last) continue;
    // "1000" is valid as a number, as a string and as base64.
    std::string value = field.type == etcd::Type::kBool ? "true" : R"("1000")";
    if (!field.values.empty()) value = '"' + std::string(field.values.back()) + '"';
    if (field.message != nullptr) value = example_of(*field.message);
    json.append(json.empty() ? "\"" : ",\"").append(field.name).append("\":");
    json += field.type == etcd::Type::kList ? '[' + value + ']' : value;
  }
  return '{' + json + '}';
}

}  // namespace

Target messages_target() {
  Target target{check_messages,
                {"/snapshot?index=12&offset=0", "Idempotency-Key\n18446744073709551615/1"}};
  const auto add = [&](const std::string& path, const std::string& body) {
    target.examples.push_back(path + '\n' + body);
  };
  add("/request",
      R"({"type":"put","payload":{"key":"é\n\u00e9","value":[-1.5e3,{"a":null},true]}})");
  add("/request", R"({"payload":{"key":"\ud83d\ude42","value":"\""}})");
  add("/members", R"({"add_voter":"http://a:1"})");
  add("/members", R"({"move":[1],"to":"https://[::1]:2"})");
  add("/members", R"({"promote":[3,4],"remove":[0]})");
  add("/move-leader", R"({"to":2})");

  const auto add_both = [&](const std::string& path, const std::string& json) {
    add(path, json);
    add(path, etcd::protobuf_of_json(*etcd::find_json_method(path)->request, json).value());
  };
  for (const char* path :
       {"/v3/kv/range", "/v3/kv/deleterange", "/v3/kv/compaction", "/v3/lease/grant",
        "/v3/lease/revoke", "/v3/vesper/skip", "/v3/auth/user/grant"})
    add_both(path, example_of(*etcd::find_json_method(path)->request));
  add_both("/v3/kv/put", R"({"key":"aw==","value":"dg","lease":7,"prevKv":true})");
  add_both("/v3/kv/txn",
           R"({"compare":[)" + example_of(etcd::kCompare) +
               R"(],"success":[{"request_txn":{"failure":[{"request_put":{"key":"aw=="}}]}}],)"
               R"("failure":[{"request_range":{"key":"aw=="}}]})");
  constexpr std::size_t kCount = std::size(kConversationRequests);
  for (std::size_t byte = 'a'; byte < 'a' + kCount; ++byte)
    add({'#', static_cast<char>(byte)}, example_of(*kConversationRequests[byte % kCount]));
  return target;
}

}  // namespace vesper::fuzz
