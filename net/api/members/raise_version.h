// POST /raise-version: raises the cluster version to the newest that this release supports.
#pragma once

#include "net/api/replies.h"

namespace vesper::net::api {

struct RaiseVersion {
  static node::Request asked() { return node::RaiseVersion(); }
  static HttpReply reply(const node::Answer& answer, const AddressBook& addresses) {
    const auto* raised = std::get_if<node::VersionRaised>(&answer);
    if (raised == nullptr) return not_done_reply(answer, addresses);
    return {.body = JsonBody("success").add("cluster_version", raised->version).finish()};
  }
};

}  // namespace vesper::net::api
