// Reads the state in a database of etcd (database.h). Blocking.
#pragma once

#include "core/offline/flat_state.h"
#include "net/bolt/reader.h"

namespace vesper::net::etcd::database {

struct Contents {
  // The cluster of its source is 0, unless vesper wrote the file and etcd has not opened it since.
  node::FlatState state;
  // What is odd in the file, and what the state has instead.
  std::vector<std::string> warnings;
};

// Errors: kCorruption (with the place), kIo, kLimit (vesper cannot hold something in it), kMismatch
// (another program's database, or that of a later etcd).
Result<Contents> read_all(bolt::Reader& file);

// A key or a name for a message: short, in quotes, and with escapes.
std::string quoted_name(std::string_view name);

}  // namespace vesper::net::etcd::database
