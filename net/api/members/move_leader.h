// POST /move-leader: transfers leadership.
#pragma once

#include "net/api/replies.h"

namespace vesper::net::api {

struct MoveLeader {
  std::optional<NodeId> to;  // nullopt: the leader chooses

  // The body is empty, or {"to": ID}. Errors: kInvalid, with the reason and the place.
  static Result<MoveLeader> parse(const HttpRequest& request);
  node::Request asked() const { return node::MoveLeader{to}; }
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
};

}  // namespace vesper::net::api
