#include "net/http/message.h"

#include <algorithm>

#include "net/json/json.h"

namespace vesper::net {

const char* reason_of(int status) {
  static constexpr std::pair<int, const char*> kReasons[] = {
      {101, "Switching Protocols"},
      {200, "OK"},
      {201, "Created"},
      {304, "Not Modified"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {410, "Gone"},
      {412, "Precondition Failed"},
      {413, "Payload Too Large"},
      {415, "Unsupported Media Type"},
      {421, "Misdirected Request"},
      {426, "Upgrade Required"},
      {429, "Too Many Requests"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {507, "Insufficient Storage"}};
  for (const auto& [known, reason] : kReasons) {
    if (known == status) return reason;
  }
  return "Other";
}

void forbid_caching(HttpReply& reply) {
  constexpr std::string_view kName = "Cache-Control";
  if (std::ranges::none_of(reply.headers, [&](const auto& each) { return each.first == kName; }))
    reply.headers.emplace_back(kName, "no-store, no-transform");
}

HttpReply error_reply(int status, std::string_view why) {
  HttpReply reply{.status = status, .body = JsonBody("fail").add("error", why).finish()};
  forbid_caching(reply);
  return reply;
}

HttpReply overloaded_reply(std::string_view why) {
  HttpReply reply = error_reply(503, why);
  reply.headers.emplace_back("Retry-After", "1");
  reply.headers.emplace_back("Vesper-Outcome", "rejected");
  reply.limit = why;
  return reply;
}

std::vector<std::pair<std::string, std::string>> cors_headers(std::string_view origin) {
  return {{"Access-Control-Allow-Origin", std::string(origin)},
          {"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
          {"Access-Control-Allow-Headers",
           "accept, content-type, authorization, cache-control, grpc-timeout, idempotency-key, "
           "if-match, if-none-match, last-event-id"},
          {"Access-Control-Expose-Headers",
           "ETag, Retry-After, Vesper-Cause, Vesper-Outcome, Vesper-Revision"}};
}

std::string_view path_of(std::string_view target) {
  return target.substr(0, target.find('?'));
}

}  // namespace vesper::net
