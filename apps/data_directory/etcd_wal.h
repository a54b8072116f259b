// Recognizes the WAL that `etcdutl snapshot restore` writes, in etcd 3.4 to 3.6. For N members it
// has exactly these records:
//
//   the checksum's seed, the metadata, an empty snapshot    (every WAL begins with these)
//   N entries of term 1, each of which adds a member        (etcd's bootstrap also writes these)
//   a hard state of term 1 with a vote, and commit N
//   a snapshot at entry N
//
// A running etcd never votes in term 1, because members begin in that term and every election
// raises the term. So only a restore writes this hard state. Before etcd serves clients, it appends
// a later term to the WAL. So a WAL with only these records has never been used to serve clients.
#pragma once

#include <optional>

#include "core/node/members/initial_cluster.h"
#include "core/storage/disk.h"

namespace vesper {

struct RestoredWal {
  node::InitialCluster cluster;  // etcd's cluster id, in hexadecimal, is the cluster token
  NodeId id;
  std::string path = {};  // set by EtcdRestore::find
};

// Reads the WAL with blocking I/O. Returns nullopt if the records differ from the list above, which
// means that etcd has written to the WAL.
// Errors: kCorruption (the file is damaged or truncated; the message has the offset), kIo,
// kMismatch (the list of members is not valid for vesper).
Result<std::optional<RestoredWal>> read_restored_wal(const storage::FileSource& file);

}  // namespace vesper
