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

// The methods of each path.
Begun begin_request(HttpRequest request, const ClientNumbers& clients) {
  if (request.method == "GET") return begin_with(GetKey::parse(request));
  if (request.method == "PUT") return begin_with(PutKey::parse(std::move(request), clients));
  return method_not_allowed(request.method, "GET, PUT");
}
Begun begin_session(const HttpRequest& request, const ClientNumbers& clients) {
  if (request.method == "POST")
    return Call(OpenSession{OwnerId(request.credentials.client), &clients});
  return method_not_allowed(request.method, "POST");
}
Begun begin_move_leader(const HttpRequest& request) {
  if (request.method == "POST") return begin_with(MoveLeader::parse(request));
  return method_not_allowed(request.method, "POST");
}
Begun begin_raise_version(const HttpRequest& request) {
  if (request.method == "POST") return Call(RaiseVersion());
  return method_not_allowed(request.method, "POST");
}
Begun begin_members(const HttpRequest& request) {
  if (request.method == "GET") return Call(ListMembers());
  if (request.method == "POST") return begin_with(ChangeMembers::parse(request.body));
  return method_not_allowed(request.method, "GET, POST");
}
Begun begin_snapshot(const HttpRequest& request) {
  if (request.method == "GET") return begin_with(ReadSnapshot::parse(request.target));
  if (request.method == "POST") return Call(MakeSnapshot::parse(request.target));
  return method_not_allowed(request.method, "GET, POST");
}

}  // namespace

HttpReply method_not_allowed(const std::string& method, const char* allowed) {
  HttpReply reply = error_reply(405, "the method " + method + " is not allowed for this path");
  reply.headers = {{"Allow", allowed}};
  return reply;
}

Begun begin(HttpRequest request, const ClientNumbers& clients) {
  const std::string_view path = path_of(request.target);
  if (path == "/request") return begin_request(std::move(request), clients);
  if (path == "/session") return begin_session(request, clients);
  if (path == "/move-leader") return begin_move_leader(request);
  if (path == "/raise-version") return begin_raise_version(request);
  if (path == "/members") return begin_members(request);
  if (path == "/snapshot") return begin_snapshot(request);
  if (const auto check = CheckHealth::parse(request.target))
    return request.method == "GET" ? Begun(*check) : method_not_allowed(request.method, "GET");
  return error_reply(404, "no such path: " + std::string(path));
}

}  // namespace vesper::net::api
