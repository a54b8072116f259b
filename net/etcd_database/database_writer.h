// Writes the store's contents as an etcd database file (database.h), piece by piece.
#pragma once

#include "core/offline/flat_state.h"
#include "net/bolt/writer.h"

namespace vesper::net::etcd::database {

class Writer {
 public:
  Writer(const node::StateHead& head, const node::StateSize& size, const bolt::Layout& layout = {});

  // Requires: records come by ascending revision, and leases by ascending unsigned id. In total,
  // the added records and leases must match the constructor's `size`.
  void add(const kv::Record& record);
  void add(const kv::Lease& lease);
  void finish();
  // The caller takes the output from here.
  bolt::Writer& file() { return file_; }
  const bolt::Writer& file() const { return file_; }

 private:
  bolt::Writer file_;
  const kv::Revision compacted_;
  kv::Revision revision_ = 0;  // the revision of the last record added
  std::uint64_t place_ = 0;    // that record's position within its revision
  std::string value_;
};

// write_all() writes the whole file in one call. `write` gets each piece of the file, with the
// number of bytes that remain after that piece.
using WritePiece = std::function<Status(const SharedBytes& piece, std::uint64_t left)>;
Status write_all(const node::FlatState& state, const WritePiece& write,
                 const bolt::Layout& layout = {});

// The users whose passwords etcd cannot check, because the store has no bcrypt hash of these
// passwords.
std::vector<std::string> locked_users(const kv::Users& users);
// Whether RBAC is enabled and root is among the locked_users().
bool locks_root_out(const kv::Users& users);

}  // namespace vesper::net::etcd::database
