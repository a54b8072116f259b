#include "net/api/members/replace_member.h"

#include <fmt/format.h>

#include "core/raft/raft.h"
#include "net/api/members/members.h"
#include "net/json/fields.h"
#include "net/peers/client.h"
#include "net/runtime.h"
#include "net/tls/peer.h"

namespace vesper::net::api {

namespace {

std::string replacement_claim(ClusterId cluster, NodeId next_id, NodeId lost) {
  return fmt::format("replace\n{} {} {}", cluster.value(), next_id.value(), lost.value());
}

bool has_certificate_for(const std::string& url, const HttpRequest& request) {
  const auto address = parse_address(url);
  return address.ok() && request.tls != nullptr &&
         request.tls->check_is_node_at(address.value().host).ok();
}

}  // namespace

Result<ReplaceMember> ReplaceMember::parse(const HttpRequest& request, const Runtime& runtime) {
  const std::string_view body = request.body;
  const std::size_t blank = std::min(body.find(' '), body.size());
  const std::optional<NodeId> lost = node_id_of(body.substr(0, blank));
  const std::optional<NodeId> next_id = node_id_of(body.substr(std::min(blank + 1, body.size())));
  if (!lost || !next_id) return invalid("only vesperd --auto-replace uses this path");
  if (runtime.raft() == nullptr || runtime.raft()->configuration().next_id() != *next_id)
    return invalid("the members have just changed");
  const OwnIdentity& own = runtime.own();
  ReplaceMember parsed{*lost, runtime.addresses().line_of(*lost)};
  parsed.has_credentials =
      own.secret.is_proof(request.proof,
                          replacement_claim(runtime.view().cluster, *next_id, *lost)) &&
      (own.tls == nullptr || has_certificate_for(parsed.url, request));
  return parsed;
}

HttpReply ReplaceMember::reply(const node::Answer& answer, const AddressBook& addresses) const {
  return ChangeMembers().reply(answer, addresses);
}

Status ask_to_replace(const std::string& url, const node::PeerAnswer& members, NodeId lost,
                      const Secret& secret, SSL_CTX* tls) {
  const std::string claim = replacement_claim(members.cluster, members.next_id, lost);
  const PeerReply reply =
      ask_peer({.url = url,
                .target = ReplaceMember::kPath,
                .body = fmt::format("{} {}", lost.value(), members.next_id.value()),
                .headers = {{kProofHeader, secret.proof(claim)}}},
               tls);
  const auto refusal = [](std::string why) {
    return Error{ErrorCode::kUnavailable, std::move(why)};
  };
  if (reply.status == 0) return refusal(url + " " + reply.problem);
  const rapidjson::Document json = parse_json(reply.body);
  const JsonFields fields(json);
  if (fields.text("code") == "success") return {};
  const std::string why(fields.text("error"));
  return refusal(why.empty() ? "the leader has not committed the change in time" : why);
}

}  // namespace vesper::net::api
