// GET and POST /members: list and change the members.
#pragma once

#include <variant>

#include "net/api/replies.h"

namespace vesper::net::api {

struct ListMembers {
  node::Request asked() const { return node::ListMembers(); }
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
};

struct ChangeMembers {
  struct Add {
    std::string address;
    bool becomes_voter;
  };
  struct Move {
    NodeId id;
    std::string address;
  };
  std::variant<Add, Move, raft::Configuration::Change> what;

  // {"add": ADDRESS}, {"add_voter": ADDRESS}, {"move": [ID], "to": ADDRESS}, or {"promote": [ID,
  // ...], "remove": [ID, ...]}. Unknown fields are an error, so that a misspelt one is not ignored.
  // Errors: kInvalid, with the reason and the place.
  static Result<ChangeMembers> parse(std::string_view body);
  // Empty: it names none.
  std::string_view new_address() const;
  std::string body() const;
  node::Request asked() const;
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
};

}  // namespace vesper::net::api
