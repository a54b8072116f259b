// Bootstrap's options, and its interfaces to the outside. vesperd and the simulator implement the
// interfaces. No implementation may call Bootstrap back.
#pragma once

#include <optional>
#include <string>

#include "core/base/waits.h"
#include "core/bootstrap/place.h"
#include "core/node/api/environment.h"
#include "core/offline/restoration.h"

namespace vesper::node {

// If neither `named` nor `join` is set, the node was started with an ip list.
struct BootstrapOptions {
  std::optional<MemberIdentity> named;
  NodeId id;        // ignored if `named` is set
  raft::Urls join;  // addresses of members
  // How long Bootstrap retries if it needs an answer from a peer. With `auto_replaces`, there is
  // no limit.
  Duration timeout = Duration::seconds(60);
  bool forces_new_cluster = false;
  std::string caller;  // the URL of a peer that has contacted this empty node (Node::was_called)
  storage::WalOptions wal;
  kv::SessionBounds sessions;  // must equal the node's own setting
  WaitScales waits = {};
  raft::Urls ip_list = {};     // the addresses by id; if empty, a node without a name keeps `id`
  bool auto_replaces = false;  // needs `named`, `ip_list` or `join`
  bool had_data = false;       // a marker file in --wal-dir shows that the cluster exists

  // Whether the node knows its own peer URLs, and finds its id by them while it is empty.
  bool finds_id_by_url() const { return named || (auto_replaces && join.empty()); }
  // Requires: `named` or `ip_list` is set.
  raft::Urls own_urls() const { return named ? named->peer_urls : raft::Urls{ip_list[id.value()]}; }
};

class BootstrapPeers {
 public:
  virtual ~BootstrapPeers() = default;
  // Asks the peer at `url` for its list of members. Bootstrap::on_answer gets the result within a
  // bounded time.
  virtual void ask(const std::string& url) = 0;
  // Sends ReplaceMember, with this node's credentials, to the peer at `url`. `members` is that
  // peer's answer to `ask`. Bootstrap::on_replacement_answer gets the result within a bounded time.
  virtual void ask_to_replace(const std::string& url, const PeerAnswer& members, NodeId lost) = 0;
  // Parses a PeerAnswer::record that was saved in a file. After any error, Bootstrap ignores the
  // file.
  virtual Result<PeerAnswer> read_record(std::string_view record) const = 0;
};

// What `etcdutl snapshot restore` has left in the data directory.
class ForeignRestore {
 public:
  struct Contents {
    Backup backup;
    InitialCluster cluster;
    NodeId id;
  };
  virtual ~ForeignRestore() = default;
  // read() and remove() block on the disk.
  virtual Result<Contents> read() = 0;
  virtual Status remove() = 0;
};

// The path of the data directory. A late mount, a copy or a restore can change what it shows.
class DataPath {
 public:
  virtual ~DataPath() = default;
  // Returns 0 if the path shows what it showed when this start began, and otherwise a hash of what
  // it shows now. Notes (core/storage/notes.h) do not count. Blocks.
  virtual std::uint64_t changes() = 0;
};

class BootstrapLog {
 public:
  virtual ~BootstrapLog() = default;
  virtual void inform(const std::string& text) = 0;
  virtual void warn(const std::string& text) = 0;
};

struct BootstrapEnvironment {
  Clock& clock;
  storage::Disk& disk;
  BootstrapPeers& peers;
  BootstrapLog& log;
  DataPath& path;
  Random random;                      // the source of new cluster ids and data directory ids
  ForeignRestore* foreign = nullptr;  // null if etcdutl has restored nothing here
};

}  // namespace vesper::node
