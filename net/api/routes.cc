#include "net/api/routes.h"

#include <utility>

#include "net/api/rest/key_replies.h"

namespace vesper::net::api {

namespace {

using Begun = std::variant<HttpReply, Call, CheckHealth>;

template <class Parsed>
Begun begin_with(Result<Parsed> parsed) {
  if (parsed.ok()) return Call(std::move(parsed.value()));
  return bad_request_reply(parsed.error());
}

// Some clients of /request name another charset for a body in ASCII. So the headers count only if
// the body really is not UTF-8.
Begun begin_request(HttpRequest request, const ClientNumbers& clients) {
  if (auto refusal = refusal_of_body(request.body_coding); refusal && !is_utf8(request.body))
    return std::move(*refusal);
  if (request.method == "GET") return begin_with(GetKey::parse(request));
  return begin_with(PutKey::parse(std::move(request), clients));
}

}  // namespace

Begun begin(HttpRequest request, const ClientNumbers& clients) {
  const std::string_view path = path_of(request.target);
  const Route& route = route_of(path);
  const auto* const handler = std::get_if<NodeRoute>(&route.handler);
  if (handler == nullptr) return error_reply(404, "no such path: " + std::string(path));
  if (auto refused = route.refusal_of_method(request.method)) return std::move(*refused);
  const bool is_get = request.method == "GET";
  switch (*handler) {
    case NodeRoute::kRequest:
      return begin_request(std::move(request), clients);
    case NodeRoute::kSession:
      return Call(OpenSession{OwnerId(request.credentials.client), &clients});
    case NodeRoute::kMembers:
      if (is_get) return Call(ListMembers());
      return begin_with(ChangeMembers::parse(request.body));
    case NodeRoute::kSnapshot:
      if (is_get) return begin_with(ReadSnapshot::parse(request.target));
      return Call(MakeSnapshot::parse(request.target));
    case NodeRoute::kMoveLeader:
      return begin_with(MoveLeader::parse(request));
    case NodeRoute::kRaiseVersion:
      return Call(RaiseVersion());
    case NodeRoute::kInit:
      return Call(Init());
    case NodeRoute::kHealth:
      return CheckHealth::parse(request.target).value();
  }
  VESPER_UNREACHABLE();
}

}  // namespace vesper::net::api
