#include "net/api/routes.h"

#include <utility>

namespace vesper::net::api {

namespace {

using Begun = std::variant<HttpReply, Call, CheckHealth>;

template <class Parsed>
Begun begin_with(Result<Parsed> parsed) {
  if (parsed.ok()) return Call(std::move(parsed.value()));
  const int status = parsed.error().code == ErrorCode::kLimit ? 413 : 400;
  return error_reply(status, parsed.error().message);
}

}  // namespace

HttpReply method_not_allowed(const std::string& method, const char* allowed) {
  HttpReply reply = error_reply(405, "the method " + method + " is not allowed for this path");
  reply.headers = {{"Allow", allowed}};
  return reply;
}

Begun begin(HttpRequest request, const ClientNumbers& clients) {
  const std::string_view path = path_of(request.target);
  if (request.method == "PUT" && path == "/request")
    return begin_with(PutKey::parse(std::move(request), clients));
  if (request.method == "GET") {
    if (path == "/request") return begin_with(GetKey::parse(request));
    if (path == "/members") return Call(ListMembers());
    if (path == "/snapshot") return begin_with(ReadSnapshot::parse(request.target));
  } else if (request.method == "POST") {
    if (path == "/session") return Call(OpenSession{OwnerId(request.credentials.client), &clients});
    if (path == "/move-leader") return begin_with(MoveLeader::parse(request));
    if (path == "/raise-version") return Call(RaiseVersion());
    if (path == "/members") return begin_with(ChangeMembers::parse(request.body));
    if (path == "/snapshot") return Call(MakeSnapshot::parse(request.target));
  }
  if (path == "/request") return method_not_allowed(request.method, "GET, PUT");
  if (path == "/members" || path == "/snapshot")
    return method_not_allowed(request.method, "GET, POST");
  if (path == "/session" || path == "/move-leader" || path == "/raise-version")
    return method_not_allowed(request.method, "POST");
  if (const auto check = CheckHealth::parse(request.target))
    return request.method == "GET" ? Begun(*check) : method_not_allowed(request.method, "GET");
  return error_reply(404, "no such path: " + std::string(path));
}

}  // namespace vesper::net::api
