// The methods of etcd's API that this node serves, and how their messages become requests to the
// service. A request in JSON is first turned into protobuf, so both forms mean the same.
#pragma once

#include <variant>

#include "core/service/answers.h"
#include "core/service/requests.h"
#include "net/etcd_messages/messages.h"

namespace vesper::net::etcd {

using service::Code;
using service::RpcError;

// kLongUnary: it may take many steps, which a JSON client cancels by closing its connection.
enum class Shape : std::uint8_t { kUnary, kLongUnary, kServerStream, kBidiStream };

// A Message is for a kBidiStream. Monostate: such a message, which asks for nothing.
using Parsed = std::variant<std::monostate, service::Request, service::Message, RpcError>;

struct Method {
  std::string_view grpc_path;
  std::string_view json_path;  // after /v3/; empty: it has none
  const Message* request;
  Parsed (*read)(std::string_view protobuf);  // throws as FieldReader does
  Shape shape = Shape::kUnary;
  Parsed (*open)(std::string_view) = nullptr;  // the request that opens a kBidiStream
  std::size_t extra_bytes = 0;                 // by which a request may exceed the limit

  bool has_one_reply() const { return shape == Shape::kUnary || shape == Shape::kLongUnary; }
};

const std::vector<const Method*>& all_methods();
// Nullptr: there is no such method.
const Method* find_grpc_method(std::string_view path);
const Method* find_json_method(std::string_view path);

// Takes any bytes. The node checks whether an operation is valid.
Parsed read_request(const Method& method, std::string_view protobuf, RequestLimits most = {});
// Errors: kInvalid, with the field or the place.
Result<std::string> protobuf_of_json(const Message& message, std::string_view json,
                                     RequestLimits most = {});

// For a message without fields.
template <class Request>
Parsed read_nothing(std::string_view /*protobuf*/) {
  return Request();
}

// For two methods with one reader.
template <auto kRead, bool kFlag>
Parsed read_with(std::string_view protobuf) {
  return kRead(protobuf, kFlag);
}

// In auth_requests.cc, and so on.
std::span<const Method> auth_methods();
std::span<const Method> cluster_methods();
std::span<const Method> coordination_methods();

}  // namespace vesper::net::etcd
