// Writes a state as a database of etcd (database.h), in pieces.
#pragma once

#include "core/offline/flat_state.h"
#include "net/bolt/writer.h"

namespace vesper::net::etcd::database {

class Writer {
 public:
  Writer(const node::StateHead& head, const node::StateSize& size, const bolt::Layout& layout = {});

  // Requires: they come in the order of a FlatState, and are those that `size` has counted.
  void add(const kv::Record& record);
  void add(const kv::Lease& lease);
  void finish();
  // To take its bytes.
  bolt::Writer& file() { return file_; }
  const bolt::Writer& file() const { return file_; }

 private:
  bolt::Writer file_;
  const kv::Revision compacted_;
  kv::Revision revision_ = 0;  // of the last record, and its place in that revision
  std::uint64_t place_ = 0;
  std::string value_;
};

// All at once. `write` gets the file's pieces, each with the number of bytes after it.
using WritePiece = std::function<Status(const SharedBytes& piece, std::uint64_t left)>;
Status write_all(const node::FlatState& state, const WritePiece& write,
                 const bolt::Layout& layout = {});

// The users whose passwords etcd cannot check, because they have no bcrypt hash.
std::vector<std::string> locked_users(const kv::Users& users);
// The rules are enabled, and root is one of those.
bool locks_root_out(const kv::Users& users);

}  // namespace vesper::net::etcd::database
