#include "net/grpc/call_head.h"

namespace vesper::net {

constexpr std::size_t kMethodBytes = 256;

void CallHead::add(std::string_view name, std::string_view value, const Reactor& loop) {
  if (name == ":path") {
    method = value.substr(0, kMethodBytes);
  } else if (name == ":method") {
    is_post = value == "POST";
  } else if (name == "content-type") {
    is_grpc = value.starts_with("application/grpc");
  } else if (name == "origin") {
    has_origin = true;
  } else if (name == "token" || (name == "authorization" && !has_token)) {
    has_token = name == "token";  // "token" wins, because "authorization" may be meant for a proxy
    credentials.authorization = value.substr(0, kAuthorizationBytes);
  } else if (name == "grpc-encoding") {
    is_gzip = value == "gzip";
  } else if (name == "hasleader") {
    needs_leader = value == "true";
  } else if (name == "client-api-version") {
    is_of_go_client = true;
  } else if (name == "grpc-timeout") {
    // Reads the clock, because the cached loop.now() may be from long before this header was sent.
    if (const auto time = parse_grpc_timeout(value)) deadline = loop.read_clock() + *time;
  }
}

}  // namespace vesper::net
