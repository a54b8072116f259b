// GET /health and /readyz: whether this node can answer a linearizable read now.
#pragma once

#include "net/api/etcd/errors.h"
#include "net/api/replies.h"

namespace vesper::net::api {

struct CheckHealth {
  bool is_json = true;  // as /health answers

  node::Request asked() const { return node::Get{.key = "health", .at_follower = true}; }
  HttpReply reply(const node::Answer& answer, const AddressBook& /*addresses*/) const {
    if (etcd::is_read(answer)) return healthy();
    // etcd's words.
    const std::string why = std::holds_alternative<node::Overloaded>(answer)
                                ? "RANGE ERROR:etcdserver: too many requests"
                                : "RAFT NO LEADER";
    return is_json ? HttpReply{503, R"({"health":"false","reason":")" + why + "\"}"}
                   : text(503, why);
  }
  HttpReply healthy() const {
    return is_json ? HttpReply{200, R"({"health":"true","reason":""})"} : text(200, "ok");
  }
  static HttpReply text(int status, const std::string& line) {
    return {.status = status, .body = line + '\n', .content_type = "text/plain; charset=utf-8"};
  }
};

}  // namespace vesper::net::api
