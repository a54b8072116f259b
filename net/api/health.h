// GET /health and /readyz: whether this node can answer a linearizable read now.
#pragma once

#include "net/api/replies.h"

namespace vesper::net::api {

struct CheckHealth {
  bool is_json = true;  // as /health answers

  HttpReply reply(const std::optional<service::RpcError>& error) const {
    if (!error)
      return is_json ? HttpReply{200, R"({"health":"true","reason":""})"} : text(200, "ok");
    // etcd's words.
    const std::string why =
        error == too_many_requests() ? "RANGE ERROR:" + error->message : "RAFT NO LEADER";
    return is_json ? HttpReply{503, R"({"health":"false","reason":")" + why + "\"}"}
                   : text(503, why);
  }
  static HttpReply text(int status, const std::string& line) {
    return {.status = status, .body = line + '\n', .content_type = "text/plain; charset=utf-8"};
  }
};

}  // namespace vesper::net::api
