#include "net/api/etcd/errors.h"

#include "net/json/json.h"

namespace vesper::net::etcd {

namespace {

using service::Code;

int http_status_of(Code code) {
  switch (code) {
    case Code::kInvalidArgument:
    case Code::kOutOfRange:
      return 400;
    case Code::kUnauthenticated:
      return 401;
    case Code::kPermissionDenied:
      return 403;
    case Code::kNotFound:
      return 404;
    case Code::kFailedPrecondition:
      return 412;
    case Code::kResourceExhausted:
      return 429;
    case Code::kOk:
    case Code::kCancelled:
    case Code::kUnknown:
    case Code::kInternal:
    case Code::kDataLoss:
      return 500;
    case Code::kUnimplemented:
      return 501;
    case Code::kUnavailable:
      return 503;
    case Code::kDeadlineExceeded:
      return 504;
  }
  VESPER_UNREACHABLE();
}

std::string finish_with_stream_error(JsonObject& json, const service::RpcError& error,
                                     std::string_view cause) {
  const int status = http_status_of(error.code);
  json.object("error").add("grpc_code", static_cast<int>(error.code)).add("http_code", status);
  json.add("http_status", reason_of(status)).add("message", error.message);
  if (!cause.empty()) json.add("cause", cause);
  return json.finish() + '\n';
}

}  // namespace

HttpReply json_error(const service::RpcError& error, std::string_view cause) {
  JsonBody json;
  json.add("error", error.message).add("message", error.message);
  json.add("code", static_cast<int>(error.code));
  if (!cause.empty()) json.add("cause", cause);
  return {http_status_of(error.code), json.finish()};
}

std::string json_stream_error(const service::RpcError& error, std::string_view cause) {
  JsonBody json;
  return finish_with_stream_error(json, error, cause);
}

HttpReply json_stream_refusal(const service::RpcError& error, std::string_view cause) {
  JsonBody json;
  json.add("message", error.message).add("code", static_cast<int>(error.code));
  return {http_status_of(error.code), finish_with_stream_error(json, error, cause)};
}

}  // namespace vesper::net::etcd
