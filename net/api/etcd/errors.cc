#include "net/api/etcd/errors.h"

#include <fmt/core.h>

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

}  // namespace

HttpReply json_error(const service::RpcError& error) {
  std::string text;
  append_json_string(error.message, text);
  return {.status = http_status_of(error.code),
          .body = fmt::format(R"({{"error":{0},"message":{0},"code":{1}}})", text,
                              static_cast<int>(error.code))};
}

std::string json_stream_error(const service::RpcError& error) {
  const int status = http_status_of(error.code);
  std::string text =
      fmt::format(R"({{"error":{{"grpc_code":{},"http_code":{},"http_status":"{}","message":)",
                  static_cast<int>(error.code), status, reason_of(status));
  append_json_string(error.message, text);
  return text + "}}\n";
}

HttpReply json_stream_refusal(const service::RpcError& error) {
  std::string text;
  append_json_string(error.message, text);
  return {.status = http_status_of(error.code),
          .body = fmt::format(R"({{"message":{},"code":{},{})", text, static_cast<int>(error.code),
                              json_stream_error(error).substr(1))};
}

}  // namespace vesper::net::etcd
