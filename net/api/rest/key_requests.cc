#include "net/api/rest/key_requests.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "core/base/limits.h"
#include "core/base/text.h"
#include "net/api/rest/request.h"
#include "net/http/query.h"
#include "net/json/json.h"

namespace vesper::net::api {

namespace {

// The decoded parameters of a request.
class Query {
 public:
  static Result<Query> parse(const HttpRequest& request,
                             std::initializer_list<std::string_view> known) {
    Query query;
    for (const auto& [name, encoded] : parameters_of(request.target)) {
      if (!std::ranges::contains(known, name)) {
        return invalid(fmt::format(
            "unknown query parameter {:?}: this request takes {}. In a key, write ? as %3F and & "
            "as %26",
            name, known.size() == 0 ? "none" : fmt::to_string(fmt::join(known, ", "))));
      }
      std::optional<std::string> value = form_decoded(encoded);
      if (!value)
        return invalid(fmt::format("{} has a % without two hex digits: write % as %25", name));
      VESPER_TRY(check_key_size(*value));
      if (!query.values_.emplace(name, std::move(*value)).second)
        return invalid(fmt::format("the query has {} twice", name));
    }
    return query;
  }

  // Null: the query lacks the parameter.
  const std::string* find(std::string_view name) const {
    const auto found = values_.find(name);
    return found == values_.end() ? nullptr : &found->second;
  }
  // Leaves `number` as it is if the query lacks the parameter.
  Status read(std::string_view name, std::int64_t least, std::int64_t& number) const {
    const std::string* const text = find(name);
    return text == nullptr ? Status() : read_number(name, *text, least, number);
  }

 private:
  std::map<std::string_view, std::string> values_;
};

Result<std::string> key_in_path(std::string_view target) {
  std::optional<std::string> key = percent_decoded(path_of(target).substr(kKeyPath.size()));
  if (!key) return invalid("the key has a % without two hex digits: write % as %25");
  if (key->empty()) return invalid("the key is empty: use /kv/KEY, or /kv?prefix=P for many keys");
  VESPER_TRY(check_key_size(*key));
  return std::move(*key);
}

Status refuse_conditions(const HttpRequest& request) {
  if (!request.if_match && !request.if_none_match) return {};
  return invalid("If-Match and If-None-Match need a single key: use /kv/KEY");
}

Status refuse_session(const HttpRequest& request) {
  if (!request.idempotency_key) return {};
  return invalid("/kv has no sessions: instead of Idempotency-Key, send If-Match");
}

Status check_json(std::string_view body) {
  JsonReader reader(without_byte_order_mark(body));
  if (reader.skip_value() && reader.end()) return {};
  return invalid(
      fmt::format("the body is not JSON, although its Content-Type says so: {}", reader.error()));
}

Result<KeyChange> parse_prefix_delete(const HttpRequest& request) {
  VESPER_TRY(refuse_conditions(request));
  const Result<Query> query = Query::parse(request, {"prefix"});
  if (!query.ok()) return query.error();
  const std::string* const prefix = query.value().find("prefix");
  if (prefix == nullptr || prefix->empty())
    return invalid("an empty prefix would delete all keys: send DELETE /kv?prefix=P");
  return KeyChange{.keys = KeySpan::of_prefix(*prefix)};
}

}  // namespace

Status read_number(std::string_view name, std::string_view text, std::int64_t least,
                   std::int64_t& number) {
  constexpr std::size_t kShownBytes = 64;
  const auto parsed = parse_integer<std::int64_t>(text);
  if (!parsed || *parsed < least || *parsed == INT64_MAX) {
    return invalid(fmt::format("{} is {:?}: expected a whole number from {} on", name,
                               text.substr(0, kShownBytes), least));
  }
  number = *parsed;
  return {};
}

Status read_ttl(std::string_view text, std::int64_t& number) {
  VESPER_TRY(read_number("ttl", text, 1, number));
  if (number <= limits::kLeaseSeconds) return {};
  return invalid(fmt::format("ttl may be at most {} seconds", limits::kLeaseSeconds));
}

KeySpan KeySpan::of_prefix(std::string_view prefix) {
  return {std::string(prefix.empty() ? kv::kNoEnd : prefix), kv::prefix_end(prefix)};
}

Result<KeyRead> KeyRead::parse(const HttpRequest& request) {
  if (const Result<Query> query = Query::parse(request, {}); !query.ok()) return query.error();
  Result<std::string> key = key_in_path(request.target);
  if (!key.ok()) return key.error();
  Result<Preconditions> conditions = Preconditions::parse(request);
  if (!conditions.ok()) return conditions.error();
  return KeyRead{std::move(key.value()), std::move(conditions.value())};
}

service::Execute KeyRead::call(const HttpRequest& /*request*/) const {
  return service::Execute({kv::Range{.keys = {key, {}}}});
}

Result<KeyChange> KeyChange::parse(const HttpRequest& request) {
  VESPER_TRY(refuse_session(request));
  if (!request.target.starts_with(kKeyPath)) return parse_prefix_delete(request);
  KeyChange change{.is_put = request.method == "PUT"};
  const Result<Query> query =
      change.is_put ? Query::parse(request, {"ttl"}) : Query::parse(request, {});
  if (!query.ok()) return query.error();
  if (const std::string* const ttl = query.value().find("ttl"))
    VESPER_TRY(read_ttl(*ttl, change.ttl));
  Result<std::string> key = key_in_path(request.target);
  if (!key.ok()) return key.error();
  change.keys.key = std::move(key.value());
  Result<Preconditions> conditions = Preconditions::parse(request);
  if (!conditions.ok()) return conditions.error();
  change.conditions = std::move(conditions.value());
  if (change.is_put && request.has_json_body) VESPER_TRY(check_json(request.body));
  return change;
}

service::Execute KeyChange::call(const HttpRequest& request) const {
  const bool is_json = request.has_json_body;
  kv::Put put{.key = keys.key,
              .value = is_json ? without_byte_order_mark(request.body) : request.body,
              .is_json = is_json};
  put.ttl = ttl;
  const kv::Operation change =
      is_put ? kv::Operation{put} : kv::Operation{kv::Delete{keys.range()}};
  return service::Execute(conditions.empty() ? change : conditions.guard(keys.key, change));
}

Result<KeyRenewal> KeyRenewal::parse(const HttpRequest& request) {
  VESPER_TRY(refuse_session(request));
  const Result<Query> query = Query::parse(request, {"renew"});
  if (!query.ok()) return query.error();
  const std::string* const renew = query.value().find("renew");
  if (renew == nullptr) return invalid("a POST needs the query ?renew: to write a key, use PUT");
  // A client that is generated from the OpenAPI description sends renew=true.
  if ((!renew->empty() && *renew != "true") || !request.body.empty())
    return invalid("?renew takes no value and no body: to change a key or its ttl, use PUT");
  if (request.if_none_match) return invalid("?renew cannot honour If-None-Match: send If-Match");
  Result<std::string> key = key_in_path(request.target);
  if (!key.ok()) return key.error();
  Result<Preconditions> conditions = Preconditions::parse(request);
  if (!conditions.ok()) return conditions.error();
  return KeyRenewal{std::move(key.value()), std::move(conditions.value())};
}

service::RenewKey KeyRenewal::call(const HttpRequest& /*request*/) const {
  return {key, conditions.revisions_to_match()};
}

Result<KeyListing> KeyListing::parse(const HttpRequest& request) {
  VESPER_TRY(refuse_conditions(request));
  const Result<Query> parsed =
      Query::parse(request, {"prefix", "limit", "start", "skip", "revision"});
  if (!parsed.ok()) return parsed.error();
  const Query& query = parsed.value();
  KeyListing listing;
  if (const std::string* const prefix = query.find("prefix")) listing.prefix = *prefix;
  listing.keys = KeySpan::of_prefix(listing.prefix);
  if (const std::string* const start = query.find("start")) {
    if (start->empty() || !start->starts_with(listing.prefix))
      return invalid("start must be a key with the prefix: follow the field `next` of a page");
    listing.keys.key = *start;
  }
  VESPER_TRY(query.read("skip", 0, listing.skip));
  if (listing.skip > kSkipMax)
    return invalid(
        fmt::format("skip may be at most {}: follow the field `next` of a page", kSkipMax));
  VESPER_TRY(query.read("limit", 1, listing.limit));
  VESPER_TRY(query.read("revision", 1, listing.revision));
  listing.limit = std::min(listing.limit, kLimitMax);
  return listing;
}

service::Execute KeyListing::call(const HttpRequest& /*request*/) const {
  return service::Execute({kv::Range{keys.range(), skip + limit + 1, revision}});
}

// The store can hold keys that are too long for a URL. The target then has the beginning of the
// key, and the number of earlier keys that begin in the same way.
std::string KeyListing::next_page(std::span<const kv::Record> read, kv::Revision at) const {
  const std::string_view start = read.back().key().substr(0, limits::kKeyBytes);
  std::string target = fmt::format("/kv?prefix={}&limit={}&revision={}&start={}",
                                   form_encoded(prefix), limit, at, form_encoded(start));
  const auto earlier = read.end() - 1 - std::ranges::lower_bound(read, start, {}, &kv::Record::key);
  if (earlier > 0) target += fmt::format("&skip={}", earlier);
  return target;
}

Result<KeyWatch> KeyWatch::parse(const HttpRequest& request) {
  const Result<Query> parsed = Query::parse(request, {"prefix", "key", "after", "lastEventId"});
  if (!parsed.ok()) return parsed.error();
  const Query& query = parsed.value();
  const std::string* const prefix = query.find("prefix");
  const std::string* const key = query.find("key");
  if (key != nullptr && (prefix != nullptr || key->empty()))
    return invalid("a watch takes either prefix=P, or key=K with a key that is not empty");
  KeyWatch watch{key != nullptr ? KeySpan{*key, {}}
                                : KeySpan::of_prefix(prefix != nullptr ? *prefix : "")};
  // A browser repeats the first URL when it reconnects, so the header has the later revision.
  // Replacements of EventSource add that revision to the URL instead.
  kv::Revision after = -1;
  VESPER_TRY(query.read("after", 0, after));
  if (const std::string* const id = query.find("lastEventId"); id != nullptr && !id->empty())
    VESPER_TRY(read_number("lastEventId", *id, 0, after));
  if (request.last_event_id && !request.last_event_id->empty())
    VESPER_TRY(read_number("Last-Event-ID", *request.last_event_id, 0, after));
  if (after >= 0) watch.after = after;
  return watch;
}

}  // namespace vesper::net::api
