// POST and GET /snapshot: make a snapshot or open a backup, and read it in pieces.
#pragma once

#include "net/api/replies.h"

namespace vesper::net::api {

struct MakeSnapshot {
  bool is_local = false;
  bool is_from_memory = false;

  // The query: none, `local`, `memory`, or both with `&`.
  static MakeSnapshot parse(std::string_view target);
  node::Request asked() const;
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
};

struct ReadSnapshot {
  Index snapshot;
  std::uint64_t offset = 0;

  // The query: index=I&offset=O. Errors: kInvalid (400).
  static Result<ReadSnapshot> parse(std::string_view target);
  node::Request asked() const { return node::ReadSnapshot{.snapshot = snapshot, .offset = offset}; }
  // The raw bytes of the piece, or 404.
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
};

}  // namespace vesper::net::api
