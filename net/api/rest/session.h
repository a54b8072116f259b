// POST /session: registers a client, so that it can retry its puts (core/store/sessions.h).
#pragma once

#include "net/api/replies.h"
#include "net/api/rest/client_numbers.h"

namespace vesper::net::api {

struct OpenSession {
  OwnerId owner;
  const ClientNumbers* clients;

  node::Request asked() const { return node::Register{owner}; }
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const {
    const auto* registered = std::get_if<node::Registered>(&answer);
    if (registered == nullptr) return not_done_reply(answer, addresses);
    const auto client = clients->client_of(registered->session);
    return {.body = JsonBody("success").object("payload").add("client", client).finish()};
  }
};

}  // namespace vesper::net::api
