#include "net/peers/member_list.h"

#include <fmt/format.h>
#include <rapidjson/error/en.h>

#include <algorithm>
#include <utility>

#include "core/base/hash.h"
#include "core/base/limits.h"
#include "net/address/urls.h"
#include "net/json/fields.h"
#include "net/json/json.h"

namespace vesper::net {

namespace {

constexpr std::string_view kFileHead = "vesper members, format version ";
constexpr std::string_view kFileVersion = "1";
constexpr std::size_t kSumLineBytes = 9;

std::string sum_line(std::string_view text) {
  return fmt::format("{:08x}\n", crc32c(as_bytes(text)));
}

Error invalid_list(const std::string& why) {
  return {ErrorCode::kInvalid, "invalid list of members: " + why};
}

void add_member(const MemberList& list, const MemberLine& member, JsonObject& json) {
  json.object().add("id", member.id).add("address", null_if_empty(member.address));
  json.add("standing", member.standing).add("incarnation", null_if_empty(member.incarnation));
  if (!member.more_addresses.empty()) json.add("more_addresses", member.more_addresses);
  if (member.profile.is_named())
    json.add("name", member.profile.name).add("client_urls", member.profile.client_urls);
  if (member.match) json.add("match", member.match).add("lag", list.lag(member));
  json.end();
}

using Json = rapidjson::Value;

// These read one member each. False: it has the wrong type. A missing member leaves the output
// unchanged.
bool take(const Json& from, const char* name, std::string& text) {
  const auto at = from.FindMember(name);
  if (at == from.MemberEnd() || at->value.IsNull()) return true;
  if (!at->value.IsString()) return false;
  text.assign(at->value.GetString(), at->value.GetStringLength());
  return true;
}
bool take(const Json& from, const char* name, raft::Urls& urls) {
  const auto at = from.FindMember(name);
  if (at == from.MemberEnd()) return true;
  if (!at->value.IsArray()) return false;
  for (const Json& url : at->value.GetArray()) {
    if (!url.IsString()) return false;
    urls.emplace_back(url.GetString(), url.GetStringLength());
  }
  return true;
}
bool take(const Json& from, const char* name, bool& yes) {
  const auto at = from.FindMember(name);
  if (at == from.MemberEnd()) return true;
  if (!at->value.IsBool()) return false;
  yes = at->value.GetBool();
  return true;
}
bool take(const Json& from, const char* name, std::optional<std::uint64_t>& number) {
  const auto at = from.FindMember(name);
  if (at == from.MemberEnd() || at->value.IsNull()) return true;
  if (!at->value.IsUint64()) return false;
  number = at->value.GetUint64();
  return true;
}
bool take(const Json& from, const char* name, std::uint64_t& number) {
  std::optional<std::uint64_t> found = number;
  if (!take(from, name, found)) return false;
  number = *found;
  return true;
}
bool take(const Json& from, const char* name, std::optional<NodeId>& id) {
  std::optional<std::uint64_t> found;
  if (!take(from, name, found) || found.value_or(0) >= limits::kNodeIds) return false;
  if (found) id = NodeId(static_cast<std::uint32_t>(*found));
  return true;
}

// nullopt: not a valid member.
std::optional<MemberLine> member_of(const Json& json) {
  MemberLine member;
  std::optional<NodeId> id;
  if (!json.IsObject() || !take(json, "id", id) || !take(json, "address", member.address) ||
      !take(json, "standing", member.standing) || !take(json, "incarnation", member.incarnation) ||
      !take(json, "match", member.match) || !take(json, "more_addresses", member.more_addresses) ||
      !take(json, "name", member.profile.name) ||
      !take(json, "client_urls", member.profile.client_urls) || !id || member.standing.empty()) {
    return std::nullopt;
  }
  member.id = *id;
  return member;
}

}  // namespace

std::string MemberLine::client_address() const {
  return profile.is_named() ? url_for_clients(profile.client_urls) : address;
}

bool MemberList::has_names() const {
  return std::ranges::any_of(members,
                             [](const MemberLine& each) { return each.profile.is_named(); });
}

const MemberLine* MemberList::find(NodeId id) const {
  const auto found = std::find_if(members.begin(), members.end(),
                                  [id](const MemberLine& member) { return member.id == id; });
  return found == members.end() ? nullptr : &*found;
}

const MemberLine* MemberList::find_at(std::string_view address) const {
  const auto found =
      std::find_if(members.begin(), members.end(), [address](const MemberLine& member) {
        return !address.empty() && (member.address == address ||
                                    std::ranges::count(member.more_addresses, address) > 0);
      });
  return found == members.end() ? nullptr : &*found;
}

bool MemberList::is_of_leader() const {
  return !members.empty() && members.front().match.has_value();
}

std::optional<std::uint64_t> MemberList::lag(const MemberLine& member) const {
  if (!member.match) return std::nullopt;
  return last - std::min(last, *member.match);
}

std::string to_json(const MemberList& list) {
  JsonBody json("success");
  json.add("cluster", list.cluster).add("index", list.index).add("committed", list.is_committed);
  json.add("joint", list.is_joint).add("next", list.next_id).add("leader", list.leader);
  json.add("leader_address", null_if_empty(list.leader_address));
  if (!list.token_hash.empty()) json.add("token_hash", list.token_hash);
  json.add("last", list.last).array("members");
  for (const MemberLine& member : list.members) add_member(list, member, json);
  return json.finish();
}

Result<MemberList> parse_member_list(std::string_view json) {
  const rapidjson::Document read = parse_json(json);
  if (read.HasParseError()) {
    return invalid_list(fmt::format(
        "{} at byte {}", rapidjson::GetParseError_En(read.GetParseError()), read.GetErrorOffset()));
  }
  const Json& from = read;
  MemberList list;
  if (!from.IsObject() || !take(from, "cluster", list.cluster) ||
      !take(from, "index", list.index) || !take(from, "committed", list.is_committed) ||
      !take(from, "joint", list.is_joint) || !take(from, "next", list.next_id) ||
      !take(from, "leader", list.leader) || !take(from, "leader_address", list.leader_address) ||
      !take(from, "last", list.last) || !take(from, "token_hash", list.token_hash)) {
    return invalid_list("a value has the wrong type");
  }
  for (const Json& each : JsonFields(from).list("members")) {
    auto member = member_of(each);
    if (!member) return invalid_list(fmt::format("element {} is invalid", list.members.size()));
    list.members.push_back(std::move(*member));
  }
  if (list.members.empty()) return invalid_list("it has no members");
  return list;
}

// --- The file ---

std::string to_file(const std::string& json) {
  std::string file = std::string(kFileHead) + std::string(kFileVersion) + '\n' + json + '\n';
  return file + sum_line(file);
}

Result<MemberList> parse_member_file(std::string_view file) {
  const std::size_t size = file.size() - std::min(kSumLineBytes, file.size());
  const std::string_view summed = file.substr(0, size);
  if (file.substr(size) != sum_line(summed) || !summed.starts_with(kFileHead)) {
    return Error{ErrorCode::kCorruption, "the file is damaged"};
  }
  const std::string_view rest = summed.substr(kFileHead.size());
  const std::string_view version = rest.substr(0, rest.find('\n'));
  if (version != kFileVersion) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("format version {}, this program reads {}", version, kFileVersion)};
  }
  return parse_member_list(rest.substr(std::min(version.size() + 1, rest.size())));
}

}  // namespace vesper::net
