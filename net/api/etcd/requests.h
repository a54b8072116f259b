// The methods of etcd's API that this node serves, and how their requests become operations on the
// store. A request in JSON is first turned into protobuf, so both forms mean the same.
#pragma once

#include <variant>

#include "core/store/operation.h"
#include "net/api/etcd/errors.h"
#include "net/api/etcd/messages.h"
#include "net/auth/need.h"

namespace vesper::net::etcd {

class Conversation;
struct Opening;

enum class Shape : std::uint8_t { kOneReply, kManyReplies, kManyBothWays };

using Parsed = std::variant<kv::Operation, GrpcError>;

struct Method {
  // It is one operation on the store, or a conversation (conversation.h).
  using Read = Parsed (*)(std::string_view protobuf);
  using Open = std::shared_ptr<Conversation> (*)(const Opening&);

  std::string_view grpc_path;
  std::string_view json_path;  // after /v3/
  const Message* request;
  std::variant<Read, Open> how;
  auth::Need need = auth::Need::kUser;
  Shape shape = Shape::kOneReply;
};
// Nullptr: there is no such method.
const Method* find_grpc_method(std::string_view path);
const Method* find_json_method(std::string_view path);

// Takes any bytes. The operation has views into them. The node checks whether it is valid.
Parsed read_request(const Method& method, std::string_view protobuf);
// Errors: kInvalid, with the field or the place.
Result<std::string> protobuf_of_json(const Message& message, std::string_view json);

GrpcError not_protobuf(const std::exception& error);
kv::LeaseId new_lease_id();

}  // namespace vesper::net::etcd
