// The methods of etcd's API that this node serves, and how their requests become operations on the
// store. A request in JSON is first turned into protobuf, so both forms mean the same.
#pragma once

#include <variant>

#include "core/store/operation.h"
#include "net/api/etcd/messages.h"
#include "net/http/grpc.h"

namespace vesper::net::etcd {

class RequestReader;

struct Method {
  std::string_view grpc_path;
  std::string_view json_path;  // after /v3/
  const Message* request;
  kv::Operation (RequestReader::*read)(std::string_view);
};
// Nullptr: there is no such method.
const Method* find_grpc_method(std::string_view path);
const Method* find_json_method(std::string_view path);

// Takes any bytes. The operation has views into them. The node checks whether it is valid.
std::variant<kv::Operation, GrpcError> read_request(const Method& method,
                                                    std::string_view protobuf);
// Errors: kInvalid, with the field or the place.
Result<std::string> protobuf_of_json(const Message& message, std::string_view json);

GrpcError error_of(kv::Failure failure);

}  // namespace vesper::net::etcd
