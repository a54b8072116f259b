#include "net/api/members/move_leader.h"

#include <fmt/format.h>

#include "net/json/json.h"

namespace vesper::net::api {

Result<MoveLeader> MoveLeader::parse(const HttpRequest& request) {
  std::optional<NodeId> target;
  if (request.body.empty()) return MoveLeader{};
  JsonReader reader(request.body);
  if (reader.peek() != JsonReader::Kind::kObject) return invalid("the body is not a JSON object");
  reader.begin_object();
  std::string name;
  while (reader.next_member(name)) {
    if (name == "to" && target) {
      return invalid(fmt::format("a second \"to\" at byte {}", reader.offset()));
    }
    const std::size_t at = reader.offset();
    std::string_view text;
    reader.value(text);
    if (name != "to" || !reader.ok()) continue;
    target = node_id_of(text);
    if (!target) return invalid(fmt::format("\"to\" is not a node id at byte {}", at));
  }
  reader.end();
  if (!reader.ok()) return invalid("not JSON: " + reader.error());
  return MoveLeader{target};
}

HttpReply MoveLeader::reply(const node::Answer& answer, const AddressBook& addresses) const {
  const auto* moved = std::get_if<node::LeaderMoved>(&answer);
  if (moved == nullptr) return not_done_reply(answer, addresses);
  JsonBody json("success");
  json.add("leader", moved->leader);
  json.add("leader_address", null_if_empty(addresses.client_line_of(moved->leader)));
  return {.body = json.finish()};
}

}  // namespace vesper::net::api
