#include "net/api/rest/request.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/limits.h"
#include "core/base/text.h"
#include "core/migration/plain_pairs.h"
#include "net/api/rest/key_replies.h"
#include "net/http/query.h"
#include "net/json/json.h"

namespace vesper::net::api {

namespace {

struct Payload {
  std::optional<std::string> key;
  std::optional<std::string_view> value;
};

Error ignored(std::string_view what) {
  return invalid(fmt::format(
      "/request cannot honour {}. For conditions and expiry, use PUT /kv/KEY with If-Match, "
      "If-None-Match or ?ttl=SECONDS",
      what));
}

Status read_payload(JsonReader& reader, Payload& payload) {
  if (reader.peek() != JsonReader::Kind::kObject) {
    return invalid(fmt::format("payload is not an object at byte {}", reader.offset()));
  }
  constexpr std::size_t kNameBytes = 64;
  reader.begin_object();
  std::string name;
  while (reader.next_member(name)) {
    const JsonReader::Kind kind = reader.peek();
    if (name == "key") {
      if (payload.key) return invalid(fmt::format("a second key at byte {}", reader.offset()));
      if (kind != JsonReader::Kind::kString) {
        return invalid(fmt::format("the key is not a string at byte {}", reader.offset()));
      }
      reader.string(payload.key.emplace());
    } else if (name == "value") {
      if (payload.value) return invalid(fmt::format("a second value at byte {}", reader.offset()));
      reader.value(payload.value.emplace());
    } else if (name == "message") {  // a client may send the payload of a redirect again
      reader.skip_value();
    } else {
      return ignored(fmt::format("the field {:?} of the payload", name.substr(0, kNameBytes)));
    }
  }
  return {};
}

Status read_request(JsonReader& reader, std::optional<Payload>& payload) {
  if (reader.peek() != JsonReader::Kind::kObject) {
    // Valid JSON but not an object, or not JSON at all.
    reader.skip_value();
    reader.end();
    return invalid("the body is not a JSON object");
  }
  reader.begin_object();
  std::string name;
  while (reader.next_member(name)) {
    if (name == "payload") {
      if (payload) return invalid(fmt::format("a second payload at byte {}", reader.offset()));
      VESPER_TRY(read_payload(reader, payload.emplace()));
    } else if (name == "ttl") {
      return ignored("the field \"ttl\"");
    } else {
      reader.skip_value();
    }
  }
  reader.end();
  return {};
}

std::string why_refused(const ClientKey& once, kv::Verdict verdict) {
  const std::uint64_t client = once.client;
  const std::uint64_t number = once.number.value();
  switch (verdict) {
    case kv::Verdict::kOtherBody:
      return fmt::format("client {} has already used the number {} for another key or value",
                         client, number);
    case kv::Verdict::kBelowWindow:
      return fmt::format(
          "the number {} of client {} is too far below the highest number of this client: the "
          "outcome of that PUT is no longer known",
          number, client);
    case kv::Verdict::kExpired:
      return fmt::format(
          "the session of client {} has expired: the outcome of its PUTs is no longer known",
          client);
    case kv::Verdict::kNeverIssued:
      return fmt::format("client {} was never registered: register with POST /session", client);
    case kv::Verdict::kNone:
    case kv::Verdict::kDenied:
    case kv::Verdict::kStopped:
    case kv::Verdict::kNoSpace:
    case kv::Verdict::kApplied:
    case kv::Verdict::kRepeated:
      break;
  }
  VESPER_UNREACHABLE();
}

constexpr std::string_view kGetExample =
    R"(GET /request?key=name, or GET /request with the body {"payload":{"key":"name"}})";
constexpr std::string_view kPutExample =
    R"(PUT /request with the body {"payload":{"key":"name","value":"text"}})";

Error with_example(std::string_view problem, bool is_put) {
  return invalid(fmt::format("{}: send {}", problem, is_put ? kPutExample : kGetExample));
}

Result<std::string> key_in_query(std::string_view encoded) {
  std::optional<std::string> key = form_decoded(encoded);
  if (!key) return invalid("the key in the query has a % without two hex digits: write % as %25");
  if (key->empty()) return with_example("the key in the query is empty", false);
  if (!is_utf8(*key)) return invalid("the key in the query is not UTF-8: read it with GET /kv/KEY");
  VESPER_TRY(check_key_size(*key));
  return std::move(*key);
}

// Adds the work to `cost`, in bytes of output.
std::optional<SharedBytes> escaped(const SharedBytes& text, std::size_t& cost) {
  constexpr std::size_t kPlainBytesOfOne = 16;
  cost += text.size() / kPlainBytesOfOne;
  if (is_plain_json(text.text())) return text;
  std::string json;
  const bool is_text = append_json_escaped(text.text(), json);
  cost += json.size();
  if (!is_text) return std::nullopt;
  return json.size() == text.size() ? text : SharedBytes::copy_of(as_bytes(json));
}

}  // namespace

Status check_key_size(std::string_view key) {
  if (key.size() <= limits::kKeyBytes) return {};
  return Error{ErrorCode::kLimit, fmt::format("the key has {} bytes; the maximum is {}", key.size(),
                                              limits::kKeyBytes)};
}

Result<KeyAndValue> parse_body(std::string_view body, bool needs_value) {
  if (body.empty()) return with_example("the request has no body", needs_value);
  JsonReader reader(without_byte_order_mark(body));
  std::optional<Payload> payload;
  const Status read = read_request(reader, payload);
  // An error in the JSON itself takes precedence.
  if (!reader.ok()) return invalid("not JSON: " + reader.error());
  if (!read.ok()) return read.error();
  if (!payload) return with_example("no payload in the body", needs_value);
  if (!payload->key) return invalid("no key in the payload");
  if (payload->key->empty()) return invalid("the key in the payload is empty");
  if (needs_value && !payload->value) return invalid("no value in the payload of a PUT");
  VESPER_TRY(check_key_size(*payload->key));
  const std::string_view value = payload->value.value_or(std::string_view());
  if (value.size() > limits::kValueBytes) {
    return Error{ErrorCode::kLimit, fmt::format("the value has {} bytes; the maximum is {}",
                                                value.size(), limits::kValueBytes)};
  }
  return KeyAndValue{std::move(*payload->key), value};
}

Result<ClientKey> parse_idempotency_key(std::string_view text) {
  const std::size_t slash = text.find('/');
  const auto client = parse_integer<std::uint64_t>(text.substr(0, slash));
  const auto number = parse_integer<std::uint64_t>(text.substr(slash + 1));
  if (slash == text.npos || !client || !number || text[0] == '0' || text[slash + 1] == '0') {
    return invalid(
        "the header Idempotency-Key must be <client id>/<number>, two positive integers");
  }
  return ClientKey{.client = *client, .number = RequestNumber(*number)};
}

// --- GET ---

const std::optional<SharedBytes>* EscapedTexts::of(const SharedBytes& text) {
  constexpr std::size_t kKept = 16;
  constexpr std::size_t kRoundCost = std::size_t{16} * 1024 * 1024;  // tens of milliseconds
  for (const auto& [from, to] : known_) {
    if (from.view().data() == text.view().data()) return &to;
  }
  if (std::exchange(round_, loop_.now()) != loop_.now()) cost_ = 0;
  if (cost_ >= kRoundCost) return nullptr;
  if (known_.size() == kKept) known_.pop_back();
  return &known_.emplace_front(text, escaped(text, cost_)).second;
}

Result<GetKey> GetKey::parse(const HttpRequest& request) {
  GetKey get;
  for (const auto& [name, value] : parameters_of(request.target)) {
    if (name == "read" && value == "follower") {
      get.at_follower = true;
    } else if (name != "key") {
      return invalid(
          fmt::format("unknown query \"{}={}\": a GET takes key=... and read=follower; in a key, "
                      "write & as %26",
                      name, value));
    } else if (request.body.empty()) {
      if (std::exchange(get.is_by_url, true)) return invalid("a second key in the query");
      auto key = key_in_query(value);
      if (!key.ok()) return key.error();
      get.key = std::move(key.value());
    }
  }
  if (get.is_by_url) return get;
  auto said = parse_body(request.body, false);
  if (!said.ok()) return said.error();
  get.key = std::move(said.value().key);
  return get;
}

HttpReply GetKey::reply(const node::Answer& answer, const AddressBook& addresses) const {
  HttpReply reply = content(answer, addresses);
  // Any page can load a URL as a script or an image. The browser then sends no Origin.
  if (is_by_url) return with_private_headers(std::move(reply));
  forbid_caching(reply);
  return reply;
}

HttpReply GetKey::content(const node::Answer& answer, const AddressBook& addresses) const {
  if (const auto* elsewhere = std::get_if<node::Elsewhere>(&answer)) {
    return elsewhere_reply(addresses.client_line_of(elsewhere->leader), key);
  }
  const auto* got = std::get_if<node::Got>(&answer);
  if (got == nullptr) return not_done_reply(answer, addresses);
  if (!got->value) return {.body = R"({"code":"fail"})"};
  constexpr std::size_t kFrameBytes = 64;
  HttpReply reply;
  reply.body.reserve(kFrameBytes + key.size() + std::min(got->value->size(), kCopiedBytes));
  reply.body = R"({"code":"success","payload":{"key":)";
  append_json_string(key, reply.body);
  reply.body += R"(,"value":)";
  if (got->is_json) {
    append_value(*got->value, reply) += "}}";
    return reply;
  }
  std::optional<SharedBytes> text;
  if (texts == nullptr || got->value->size() <= kCopiedBytes) {
    std::size_t cost = 0;
    text = escaped(*got->value, cost);
  } else if (const auto* const shared = texts->of(*got->value)) {
    text = *shared;
  } else {
    return overloaded_reply("too many reads of long values in progress");
  }
  if (!text) return error_reply(409, "the value is not UTF-8: read it with GET /kv/KEY");
  reply.body += '"';
  append_value(*text, reply) += "\"}}";
  return reply;
}

// --- PUT ---

Result<PutKey> PutKey::parse(HttpRequest request, const ClientNumbers& clients) {
  if (request.if_match) return ignored("the header If-Match");
  if (request.if_none_match) return ignored("the header If-None-Match");
  PutKey put{.body = std::move(request.body), .said = {}, .once = {}, .clients = &clients};
  auto said = parse_body(put.body, true);
  if (!said.ok()) return said.error();
  put.said = std::move(said.value());
  if (put.said.value.starts_with('"') && put.said.value.find('\\') != std::string_view::npos) {
    VESPER_CHECK(JsonReader(put.said.value).string(put.unescaped));
  }
  if (has_parameter(request.target, "ttl")) return ignored("the query ttl");
  if (!parameters_of(request.target).empty()) return with_example("a PUT takes no query", true);
  if (!request.idempotency_key) return put;
  const auto once = parse_idempotency_key(*request.idempotency_key);
  if (!once.ok()) return once.error();
  put.once = once.value();
  return put;
}

node::Request PutKey::asked() const {
  node::Put put{.key = said.key, .value = said.value, .once = {}};
  if (once) put.once = {clients->session_of(once->client), once->number};
  // The number is not an encrypted id, but it may be the raw id of a migrated session.
  if (once && put.once->session.value() > last_index.value() &&
      once->client <= last_index.value()) {
    put.once->session = SessionId(migration::kPlainSessionBit + once->client);
    return put;
  }
  // A string is stored as its text, which is what etcd's clients expect to read.
  put.is_json = !said.value.starts_with('"');
  if (!put.is_json)
    put.value = unescaped.empty() ? said.value.substr(1, said.value.size() - 2) : unescaped;
  return put;
}

HttpReply PutKey::reply(const node::Answer& answer, const AddressBook& addresses) const {
  if (std::holds_alternative<node::PutDone>(answer)) return {.body = R"({"code":"success"})"};
  if (const auto* elsewhere = std::get_if<node::Elsewhere>(&answer)) {
    return elsewhere_reply(addresses.client_line_of(elsewhere->leader), said.key, said.value);
  }
  const auto* refused = std::get_if<node::PutRefused>(&answer);
  if (refused == nullptr) return not_done_reply(answer, addresses);
  VESPER_CHECK(once.has_value());
  return conflict_reply(why_refused(*once, refused->verdict),
                        kv::may_have_taken_effect(refused->verdict));
}

}  // namespace vesper::net::api
