#include "net/api/relay.h"

#include "net/http/client.h"
#include "net/http/json.h"

namespace vesper::net::api {

namespace {

// The reverse of ChangeMembers::reply.
node::Answer answer_in(const httplib::Response& reply) {
  std::string code, why;
  std::string_view id, skipped;
  JsonReader in(reply.body);
  in.begin_object();
  for (std::string name; in.next_member(name);) {
    if (name == "code" || name == "error") {
      in.string(name == "code" ? code : why);
    } else {
      in.value(name == "id" ? id : skipped);
    }
  }
  if (code == "success") return node::MembersChanged{node_id_of(id)};
  if (reply.status / 100 == 4) return node::Impossible{why, reply.has_header("Retry-After")};
  if (reply.get_header_value("Vesper-Outcome") == "rejected") return node::Rejected();
  return node::Unknown();
}

node::Answer post_members(const NodeAddress& leader, TlsContext tls, const std::string& body,
                          const std::string& authorization) {
  HttpClient client(leader, tls.get());
  client->set_connection_timeout(std::chrono::milliseconds(500));
  client->set_read_timeout(std::chrono::seconds(3));
  httplib::Headers headers;
  if (!authorization.empty()) headers.emplace("Authorization", authorization);
  const httplib::Result reply = client->Post("/members", headers, body, "application/json");
  if (reply) return answer_in(*reply);
  return HttpClient::is_not_sent(reply.error()) ? node::Answer(node::Rejected()) : node::Unknown();
}

}  // namespace

Relay::Pending Relay::send(const NodeAddress& leader, TlsContext tls, const ChangeMembers& change,
                           std::string authorization) {
  try {
    if (!last_.valid() || is_answered(last_)) {
      return last_ = std::async(std::launch::async, post_members, leader, tls, change.body(),
                                std::move(authorization));
    }
  } catch (const std::system_error&) {
    // The system has no thread now.
  }
  std::promise<node::Answer> refusal;
  refusal.set_value(node::Overloaded());
  return refusal.get_future();
}

}  // namespace vesper::net::api
