#include "net/api/rest/key_replies.h"

#include <fmt/format.h>

#include "core/service/answers.h"
#include "net/api/replies.h"
#include "net/api/rest/item_list.h"
#include "net/json/base64.h"

namespace vesper::net::api {

namespace {

// A page ends with the item whose key and value reach this size, even before its limit.
constexpr std::size_t kPageBytes = std::size_t{4} * 1024 * 1024;

const std::shared_ptr<kv::Outcome>& outcome_of(const service::Reply& reply) {
  return std::get<service::Executed>(reply.body).outcome;
}

HttpReply no_such_key() {
  return error_reply(404, "no such key");
}

HttpReply precondition_failed() {
  return with_outcome(error_reply(412, "the key does not match If-Match or If-None-Match"), false);
}

HttpReply reply_to_write(std::string body) {
  HttpReply reply{.body = std::move(body)};
  reply.headers.reserve(2);
  forbid_caching(reply);
  return reply;
}

// For every reply to a read. A watch after `revision` continues what the read has shown.
HttpReply as_of(kv::Revision revision, HttpReply reply) {
  reply = with_private_headers(std::move(reply));
  reply.headers.emplace_back("Vesper-Revision", fmt::format_int(revision).str());
  return reply;
}

HttpReply list_reply(ItemList list, const service::Reply& reply, const KeyContext& context) {
  if (std::optional<std::string> text = list.short_text()) return {.body = std::move(*text)};
  return {.long_body = context.backend.count(std::make_unique<ItemList>(std::move(list)),
                                             outcome_of(reply))};
}

// Requires: the outcome is that of a transaction whose conditions have not all held.
HttpReply conditions_failed(const KeyTransaction& transaction, const kv::Outcome& outcome) {
  std::string texts;
  std::string others;
  for (const std::string_view key : transaction.failed_keys(outcome)) {
    const bool is_text = is_utf8(key);
    std::string& list = is_text ? texts : others;
    if (!list.empty()) list += ',';
    append_json_string(is_text ? key : to_base64(key), list);
  }
  JsonBody json("fail");
  json.add("error", "a condition does not hold, so nothing has changed");
  json.add("failed", RawJson{'[' + texts + ']'});
  if (!others.empty()) json.add("failed_base64", RawJson{'[' + others + ']'});
  return with_outcome({.status = 412, .body = json.finish()}, false);
}

}  // namespace

HttpReply with_private_headers(HttpReply reply) {
  reply.headers.reserve(reply.headers.size() + 5);
  forbid_caching(reply);
  reply.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
  reply.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return reply;
}

HttpReply reply_to(const KeyRead& read, const service::Reply& reply, const KeyContext& context) {
  const std::shared_ptr<kv::Outcome>& outcome = outcome_of(reply);
  const std::vector<kv::Record>& found = std::get<kv::Ranged>(outcome->parts.front()).records;
  if (found.empty()) return as_of(outcome->revision, no_such_key());
  const kv::Record& record = found.front();
  if (!read.conditions.holds_if_match(record.revision()))
    return as_of(outcome->revision, precondition_failed());
  HttpReply value = as_of(outcome->revision, {});
  value.headers.emplace_back("ETag", entity_tag(record.revision()));
  Utf8Scan scan;
  if (!read.conditions.holds_if_none_match(record.revision())) {
    value.status = 304;
  } else if (const char* const type = context.types.find(record, scan)) {
    value.content_type = type;
    append_value(record.shared_value(), value);
  } else {
    value.long_body = context.backend.count(value_of_unknown_type(record, context.types), outcome);
  }
  return value;
}

HttpReply reply_to(const KeyListing& listing, const service::Reply& reply,
                   const KeyContext& context) {
  const std::shared_ptr<kv::Outcome>& outcome = outcome_of(reply);
  std::vector<kv::Record>& records = std::get<kv::Ranged>(outcome->parts.front()).records;
  const kv::Revision revision = listing.revision != 0 ? listing.revision : outcome->revision;
  const std::size_t first = std::min(records.size(), static_cast<std::size_t>(listing.skip));
  const std::size_t most =
      std::min(records.size(), first + static_cast<std::size_t>(listing.limit));
  std::size_t end = first;
  for (std::size_t bytes = 0; end < most && bytes < kPageBytes; ++end)
    bytes += records[end].key().size() + records[end].value().size();

  std::string frame = fmt::format(R"({{"revision":{},"items":[)", revision);
  const std::size_t offset = frame.size();
  frame += ']';
  if (end < records.size()) {
    const std::string next = listing.next_page(std::span(records).first(end + 1), revision);
    append_json_string(next, frame += R"(,"next":)");
  }
  frame += '}';
  records.resize(end);
  records.erase(records.begin(), records.begin() + static_cast<std::ptrdiff_t>(first));
  ItemList list(std::move(frame), {{offset, records}}, outcome);
  return as_of(revision, list_reply(std::move(list), reply, context));
}

HttpReply reply_to(const KeyChange& change, const service::Reply& reply,
                   const KeyContext& /*context*/) {
  const auto& executed = std::get<service::Executed>(reply.body);
  const kv::Part& result = executed.outcome->parts.back();
  if (const auto* const deleted = std::get_if<kv::Deleted>(&result)) {
    if (deleted->count == 0 && change.keys.end.empty()) return no_such_key();
    return reply_to_write(fmt::format(R"({{"deleted":{}}})", deleted->count));
  }
  const auto* const written = std::get_if<kv::Written>(&result);
  if (written == nullptr) return precondition_failed();
  HttpReply done = reply_to_write(fmt::format(R"({{"revision":{}}})", written->revision));
  if (written->is_new && executed.may_read) done.status = 201;
  done.headers.emplace_back("ETag", entity_tag(written->revision));
  return done;
}

HttpReply reply_to(const KeyRenewal& renewal, const service::Reply& reply,
                   const KeyContext& /*context*/) {
  using enum service::KeyRenewed::Verdict;
  const auto& renewed = std::get<service::KeyRenewed>(reply.body);
  switch (renewed.verdict) {
    case kRenewed:
      return reply_to_write(fmt::format(R"({{"ttl":{}}})", renewed.seconds));
    case kNoKey:
      return renewal.conditions.empty() ? no_such_key() : precondition_failed();
    case kNoExpiry:
      return conflict_reply("the key has no expiry: put it with ?ttl=SECONDS first", false);
    case kOtherRevision:
      return precondition_failed();
  }
  VESPER_UNREACHABLE();
}

HttpReply reply_to(const KeyTransaction& transaction, const service::Reply& reply,
                   const KeyContext& context) {
  const std::shared_ptr<kv::Outcome>& outcome = outcome_of(reply);
  if (!std::get<kv::Decided>(outcome->parts.front()).succeeded)
    return as_of(outcome->revision, conditions_failed(transaction, *outcome));
  std::string frame = fmt::format(R"({{"revision":{},"results":[)", outcome->revision);
  std::vector<ItemList::Gap> gaps;
  const char* comma = "";
  for (kv::Part& part : std::span(outcome->parts).subspan(1)) {
    frame += std::exchange(comma, ",");
    if (const auto* const written = std::get_if<kv::Written>(&part)) {
      frame += fmt::format(R"({{"revision":{}}})", written->revision);
    } else if (const auto* const deleted = std::get_if<kv::Deleted>(&part)) {
      frame += fmt::format(R"({{"deleted":{}}})", deleted->count);
    } else if (auto& found = std::get<kv::Ranged>(part).records; !found.empty()) {
      gaps.push_back({frame.size(), found});
    } else {
      frame += "null";
    }
  }
  frame += "]}";
  ItemList list(std::move(frame), std::move(gaps), outcome);
  return as_of(outcome->revision, list_reply(std::move(list), reply, context));
}

HttpReply bad_request_reply(const Error& error) {
  return error_reply(error.code == ErrorCode::kLimit ? 413 : 400, error.message);
}

std::optional<HttpReply> refusal_of_body(BodyCoding coding) {
  if (coding == BodyCoding::kPlain) return std::nullopt;
  if (coding == BodyCoding::kOtherCharset) {
    return error_reply(415,
                       "the header Content-Type names a charset other than UTF-8: send the body in "
                       "UTF-8, or as application/octet-stream without a charset");
  }
  HttpReply reply = error_reply(
      415, "the node does not decode a body: send it without the header Content-Encoding");
  reply.headers.emplace_back("Accept-Encoding", "identity");
  return reply;
}

HttpReply failure_reply(const service::Ending& ending, const std::string& cause) {
  using enum kv::Failure;
  const service::RpcError& error = *ending.error;
  const auto is = [&](kv::Failure failure) { return error == service::error_of(failure); };
  if (ending.effect == Effect::kPossible) {
    return with_outcome(error_reply(504, "the write may still take effect: " + error.message),
                        true);
  }
  if (is(kCompacted))
    return error_reply(410, "the history of that revision is gone: list the keys again");
  if (is(kFutureRevision))
    return error_reply(410, "this cluster has not reached that revision: list the keys again");
  if (is(kNoSpace)) return with_cause(store_full_reply(), cause);
  if (is(kCorrupt)) return with_cause(corrupt_reply(), cause);
  if (is(kTooLarge) || is(kCopiesTooMuch))
    return error_reply(413, "the request exceeds the limit of vesperd --max-request-bytes");
  if (is(kDuplicateKey))
    return error_reply(400, "the transaction puts a key twice, or puts and deletes it: keep one");
  if (is(kNoUser) || error == service::wrong_password() || error == service::too_many_requests() ||
      error.code == GrpcCode::kPermissionDenied || error.code == GrpcCode::kUnauthenticated)
    return not_admitted_reply(error);
  HttpReply reply = error_reply(503, "try again, or try another member: " + error.message);
  reply.headers.emplace_back("Retry-After", "1");
  return with_outcome(with_cause(std::move(reply), cause), false);
}

}  // namespace vesper::net::api
