#include "net/api/members/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "core/base/limits.h"
#include "net/json/json.h"
#include "net/peers/member_list.h"

namespace vesper::net::api {

namespace {

Status read_address(JsonReader& reader, const std::string& name, std::string& address) {
  const bool is_string = reader.peek() == JsonReader::Kind::kString;
  const std::size_t at = reader.offset();
  if (!is_string) return invalid(fmt::format("\"{}\" is not a string at byte {}", name, at));
  if (!reader.string(address)) return {};
  for (const std::string& url : address.empty() ? raft::Urls(1) : raft::split_urls(address)) {
    const auto parsed = parse_address(url);
    if (!parsed.ok()) return invalid(fmt::format("{} at byte {}", parsed.error().message, at));
    if (url.size() > limits::kAddressBytes) {
      return invalid(
          fmt::format("the address at byte {} has more than {} bytes", at, limits::kAddressBytes));
    }
  }
  return {};
}

Status read_ids(JsonReader& reader, const std::string& name, std::vector<NodeId>& ids) {
  if (reader.peek() != JsonReader::Kind::kArray) {
    return invalid(fmt::format("\"{}\" is not an array at byte {}", name, reader.offset()));
  }
  reader.begin_array();
  while (reader.next_element()) {
    reader.peek();  // skips blanks
    const std::size_t at = reader.offset();
    std::string_view text;
    if (!reader.value(text)) return {};
    const auto id = node_id_of(text);
    if (!id) {
      return invalid(
          fmt::format("\"{}\" contains a value that is not a node id at byte {}", name, at));
    }
    if (std::find(ids.begin(), ids.end(), *id) != ids.end()) {
      return invalid(fmt::format("\"{}\" names node {} a second time at byte {}", name, text, at));
    }
    if (ids.size() == limits::kNodes) {
      return invalid(fmt::format("\"{}\" names more nodes than a cluster can have", name));
    }
    ids.push_back(*id);
  }
  return {};
}

// The fields of the body, by name.
struct Body {
  std::map<std::string, std::string> addresses;
  std::map<std::string, std::vector<NodeId>> ids;

  bool has(const std::string& name) const { return addresses.contains(name) || ids.contains(name); }
};

Status read_member(JsonReader& reader, const std::string& name, Body& body) {
  const std::size_t at = reader.offset();
  if (body.has(name)) return invalid(fmt::format("a second \"{}\" at byte {}", name, at));
  if (name == "add" || name == "add_voter" || name == "to") {
    return read_address(reader, name, body.addresses[name]);
  }
  if (name == "promote" || name == "remove" || name == "move") {
    return read_ids(reader, name, body.ids[name]);
  }
  return invalid(fmt::format("unknown field \"{}\" at byte {}", name, at));
}

Status read_body(JsonReader& reader, Body& body) {
  if (reader.peek() != JsonReader::Kind::kObject) return invalid("the body is not a JSON object");
  reader.begin_object();
  std::string name;
  while (reader.next_member(name)) VESPER_TRY(read_member(reader, name, body));
  reader.end();
  return {};
}

}  // namespace

Result<ChangeMembers> ChangeMembers::parse(std::string_view body) {
  JsonReader reader(body);
  Body read;
  const Status valid = read_body(reader, read);
  if (!reader.ok()) return invalid("not JSON: " + reader.error());
  if (!valid.ok()) return valid.error();
  const bool changes = read.has("promote") || read.has("remove");
  const bool moves = read.has("move") || read.has("to");
  const int kinds = changes + moves + read.has("add") + read.has("add_voter");
  if (kinds > 1) return invalid("these fields cannot be combined: send two requests");
  if (kinds == 0)
    return invalid(R"(the body needs "add", "add_voter", "move", "promote" or "remove")");
  if (changes)
    return ChangeMembers{raft::Configuration::Change{read.ids["promote"], read.ids["remove"]}};
  if (!moves) return ChangeMembers{Add{read.addresses.begin()->second, read.has("add_voter")}};
  if (read.ids["move"].size() != 1 || !read.has("to")) {
    return invalid(R"("move" needs one node id, and its new address in "to")");
  }
  return ChangeMembers{Move{read.ids["move"].front(), read.addresses["to"]}};
}

std::string_view ChangeMembers::new_address() const {
  if (const auto* add = std::get_if<Add>(&what)) return add->address;
  if (const auto* move = std::get_if<Move>(&what)) return move->address;
  return {};
}

std::string ChangeMembers::body() const {
  if (const auto* add = std::get_if<Add>(&what))
    return JsonBody().add(add->becomes_voter ? "add_voter" : "add", add->address).finish();
  if (const auto* move = std::get_if<Move>(&what))
    return JsonBody().array("move").element(move->id).end().add("to", move->address).finish();
  const auto& [promote, remove] = std::get<raft::Configuration::Change>(what);
  return JsonBody().add("promote", promote).add("remove", remove).finish();
}

node::Request ChangeMembers::asked() const {
  if (const auto* add = std::get_if<Add>(&what))
    return node::AddMember{add->address, add->becomes_voter};
  if (const auto* move = std::get_if<Move>(&what)) return node::MoveMember{move->id, move->address};
  return node::ChangeMembers{std::get<raft::Configuration::Change>(what)};
}

HttpReply ChangeMembers::reply(const node::Answer& answer, const AddressBook& addresses) const {
  const auto* changed = std::get_if<node::MembersChanged>(&answer);
  if (changed == nullptr) return not_done_reply(answer, addresses);
  if (!changed->added) return {.body = R"({"code":"success"})"};
  return {.body = JsonBody("success").add("id", changed->added).finish()};
}

HttpReply ListMembers::reply(const node::Answer& answer, const AddressBook& addresses) const {
  const auto* listed = std::get_if<node::MembersListed>(&answer);
  // This node is not in a cluster yet, or is ending.
  if (listed == nullptr) return not_done_reply(answer, addresses);
  const node::MembersView& seen = **listed;
  MemberList list{.cluster = fmt::format("{:016x}", seen.cluster.value()),
                  .index = seen.index.value(),
                  .is_committed = seen.is_committed,
                  .is_joint = seen.configuration.is_joint(),
                  .next_id = seen.configuration.next_id().value(),
                  .leader = seen.leader,
                  .leader_address = addresses.client_line_of(seen.leader),
                  .last = seen.last.value(),
                  .members = {}};
  if (seen.token != 0) list.token_hash = fmt::format("{:016x}", seen.token);
  for (const raft::Member& member : seen.configuration.members()) {
    MemberLine line{.id = member.id,
                    .address = addresses.line_of(member),
                    .standing = raft::standing_name(member.standing),
                    .incarnation = {},
                    .match = {},
                    .more_addresses = member.more_addresses,
                    .profile = member.profile};
    if (member.incarnation != Incarnation()) {
      line.incarnation = fmt::format("{:016x}", member.incarnation.value());
    }
    if (!seen.matches.empty()) line.match = seen.matches.at(list.members.size()).value();
    list.members.push_back(std::move(line));
  }
  return {.body = to_json(list)};
}

}  // namespace vesper::net::api
