#include "net/api/relay.h"

#include "net/address/urls.h"
#include "net/api/members.h"
#include "net/api/peer_access.h"
#include "net/auth/authorization.h"
#include "net/http/client.h"
#include "net/json/json.h"
#include "net/runtime.h"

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

ChangeMembers change_in(const node::Request& request) {
  if (const auto* add = std::get_if<node::AddMember>(&request))
    return {ChangeMembers::Add{std::string(add->address), add->becomes_voter}};
  if (const auto* move = std::get_if<node::MoveMember>(&request))
    return {ChangeMembers::Move{move->id, std::string(move->address)}};
  return {std::get<node::ChangeMembers>(request).change};
}

node::Answer post_members(const NodeAddress& leader, TlsContext tls, const std::string& body,
                          const std::string& authorization, const std::string& proof) {
  HttpClient client(leader, tls.get());
  client->set_connection_timeout(std::chrono::milliseconds(500));
  client->set_read_timeout(std::chrono::seconds(3));
  httplib::Headers headers{{kProofHeader, proof}};
  if (!authorization.empty()) headers.emplace("Authorization", authorization);
  const httplib::Result reply = client->Post("/members", headers, body, "application/json");
  if (reply) return answer_in(*reply);
  return HttpClient::is_not_sent(reply.error()) ? node::Answer(node::Rejected()) : node::Unknown();
}

}  // namespace

std::string Relay::address_of(const raft::Member& member) const {
  return runtime_.addresses().line_of(member);
}

std::optional<std::string> Relay::normalize(std::string_view address) const {
  const AddressBook& book = runtime_.addresses();
  auto urls = parse_urls(address);
  if (!urls.ok()) return std::nullopt;
  // Scripts for etcd often have TLS only for clients.
  if (runtime_.own().tls) {
    for (std::string& url : urls.value()) url = book.spelt(url);
  }
  std::sort(urls.value().begin(), urls.value().end());
  const std::string line = raft::joined(urls.value());
  return book.check_scheme(line).ok() ? std::optional(line) : std::nullopt;
}

void Relay::post(RequestId id, const node::Answer& answer) {
  runtime_.loop().post([this, id, answer] { on_answer_(id, answer); });
}

RequestId Relay::relay(NodeId leader, const node::Request& change,
                       const service::Authorization& authorization) {
  const RequestId id = runtime_.new_request();
  const auto address = runtime_.addresses().find(leader);
  NodeTls* const tls = runtime_.own().tls;
  const std::string body = change_in(change).body();
  const std::string proof = proof_for_change(runtime_, body);
  const auto send = [=, this, context = tls ? tls->context() : nullptr] {
    post(id,
         post_members(*address, context, body, auth::format_authorization(authorization), proof));
  };
  try {
    if (address &&
        (!last_.valid() || last_.wait_for(std::chrono::seconds(0)) == std::future_status::ready)) {
      last_ = std::async(std::launch::async, send);
      return id;
    }
  } catch (const std::system_error&) {
    // The system has no thread now.
  }
  post(id, address ? node::Answer(node::Overloaded()) : node::Rejected());
  return id;
}

}  // namespace vesper::net::api
