#include "net/api/backup/snapshot.h"

#include <fmt/format.h>

#include "core/base/text.h"
#include "net/http/query.h"

namespace vesper::net::api {

MakeSnapshot MakeSnapshot::parse(std::string_view target) {
  return {.is_local = has_parameter(target, "local", ""),
          .is_from_memory = has_parameter(target, "memory", "")};
}

node::Request MakeSnapshot::asked() const {
  if (is_from_memory) return node::OpenBackup{.is_local = is_local};
  return node::MakeSnapshot{.is_local = is_local};
}

HttpReply MakeSnapshot::reply(const node::Answer& answer, const AddressBook& addresses) const {
  if (const auto* opened = std::get_if<node::BackupOpened>(&answer)) {
    JsonBody json("success");
    return {.body = json.add("index", opened->index).add("bytes", opened->bytes).finish()};
  }
  const auto* promised = std::get_if<node::SnapshotPromised>(&answer);
  if (promised == nullptr) return not_done_reply(answer, addresses);
  return {.body = JsonBody("success").add("index", promised->index).finish()};
}

Result<ReadSnapshot> ReadSnapshot::parse(std::string_view target) {
  std::uint64_t index = 0;
  std::uint64_t offset = 0;
  for (const auto& [name, value] : parameters_of(target))
    (name == "index" ? index : offset) = parse_integer<std::uint64_t>(value).value_or(0);
  if (index == 0 || target != fmt::format("{}?index={}&offset={}", path_of(target), index, offset))
    return invalid("the query must be index=<index of a snapshot>&offset=<offset of a block>");
  return ReadSnapshot{Index(index), offset};
}

HttpReply ReadSnapshot::reply(const node::Answer& answer, const AddressBook& addresses) const {
  const auto* read = std::get_if<node::SnapshotRead>(&answer);
  if (read == nullptr) return not_done_reply(answer, addresses);
  if (!read->block) {
    return error_reply(
        404, fmt::format("this node has no data at offset {} of a snapshot up to entry {}", offset,
                         snapshot.value()));
  }
  HttpReply reply{.content_type = "application/octet-stream"};
  append_value(*read->block, reply);
  return reply;
}

}  // namespace vesper::net::api
