#include "net/api/rest/key_replies.h"

#include <fmt/format.h>

#include "core/service/answers.h"
#include "net/api/replies.h"
#include "net/api/rest/item_text.h"

namespace vesper::net::api {

namespace {

// A page ends with the item that reaches this size, even before its limit.
constexpr std::size_t kPageBytes = std::size_t{4} * 1024 * 1024;

HttpReply no_such_key() {
  return error_reply(404, "no such key");
}

HttpReply precondition_failed() {
  return with_outcome(error_reply(412, "the key does not match If-Match or If-None-Match"), false);
}

const char* content_type_of(const kv::Record& record) {
  if (record.form() == kv::Form::kJson) return "application/json";
  return is_utf8(record.value()) ? "text/plain; charset=utf-8" : "application/octet-stream";
}

}  // namespace

HttpReply with_private_headers(HttpReply reply) {
  reply.headers.reserve(reply.headers.size() + 4);
  reply.headers.emplace_back("Cache-Control", "no-store");
  reply.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
  reply.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return reply;
}

HttpReply value_reply(const KeyRead& read, const kv::Outcome& outcome) {
  const std::vector<kv::Record>& found = std::get<kv::Ranged>(outcome.parts.front()).records;
  if (found.empty()) return with_private_headers(no_such_key());
  const kv::Record& record = found.front();
  if (!read.conditions.holds_if_match(record.revision())) return precondition_failed();
  HttpReply reply = with_private_headers({});
  reply.headers.emplace_back("ETag", entity_tag(record.revision()));
  if (!read.conditions.holds_if_none_match(record.revision())) {
    reply.status = 304;
    return reply;
  }
  reply.content_type = content_type_of(record);
  append_value(record.shared_value(), reply);
  return reply;
}

HttpReply page_reply(const KeyListing& listing, const kv::Outcome& outcome) {
  const std::vector<kv::Record>& records = std::get<kv::Ranged>(outcome.parts.front()).records;
  const kv::Revision revision = listing.revision != 0 ? listing.revision : outcome.revision;
  std::string text = fmt::format(R"({{"revision":{},"items":[)", revision);
  std::size_t count = 0;
  for (; count < records.size() && std::cmp_less(count, listing.limit) && text.size() < kPageBytes;
       ++count) {
    const kv::Record& record = records[count];
    append_key_member(record.key(), text += count == 0 ? "{" : ",{");
    ValueText(record, text += ',').append(record, SIZE_MAX, text);
    fmt::format_to(std::back_inserter(text), R"(,"revision":{}}})", record.revision());
  }
  text += ']';
  if (count < records.size())
    append_json_string(listing.next_page(records[count].key(), revision), text += R"(,"next":)");
  text += '}';
  // As a value, a long page counts against the budget of unsent replies.
  HttpReply reply = with_private_headers({});
  append_value(SharedBytes::copy_of(as_bytes(text)), reply);
  return reply;
}

HttpReply change_reply(const KeyChange& change, const kv::Outcome& outcome, bool knows_previous) {
  const kv::Part& result = outcome.parts.back();
  if (const auto* const deleted = std::get_if<kv::Deleted>(&result)) {
    if (deleted->count == 0 && change.keys.end.empty()) return no_such_key();
    return {.body = fmt::format(R"({{"deleted":{}}})", deleted->count)};
  }
  const auto* const written = std::get_if<kv::Written>(&result);
  if (written == nullptr) return precondition_failed();
  return {.status = knows_previous && !written->previous ? 201 : 200,
          .body = fmt::format(R"({{"revision":{}}})", outcome.revision),
          .headers = {{"ETag", entity_tag(outcome.revision)}}};
}

HttpReply bad_request_reply(const Error& error) {
  return error_reply(error.code == ErrorCode::kLimit ? 413 : 400, error.message);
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
  if (is(kNoUser) || error == service::wrong_password() || error == service::too_many_requests() ||
      error.code == GrpcCode::kPermissionDenied || error.code == GrpcCode::kUnauthenticated)
    return not_admitted_reply(error);
  HttpReply reply = error_reply(503, "try again, or try another member: " + error.message);
  reply.headers.emplace_back("Retry-After", "1");
  return with_outcome(with_cause(std::move(reply), cause), false);
}

}  // namespace vesper::net::api
