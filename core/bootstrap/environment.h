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

// With neither `named` nor `join`, the node has an ip list.
struct BootstrapOptions {
  std::optional<MemberIdentity> named;
  NodeId id;        // unless it is named
  raft::Urls join;  // addresses of members
  // How long Bootstrap retries if it needs an answer from a peer.
  Duration timeout = Duration::seconds(60);
  bool forces_new_cluster = false;
  std::string caller;  // a peer URL, after Node::was_called
  storage::WalOptions wal;
  kv::SessionBounds sessions;  // those of the node
  WaitScales waits = {};
};

class BootstrapPeers {
 public:
  virtual ~BootstrapPeers() = default;
  // Asks for the members. Bootstrap::on_answer gets the result within a bounded time.
  virtual void ask(const std::string& url) = 0;
  // The inverse of PeerAnswer::record. Errors: any; the file is then ignored.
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
  // Both block.
  virtual Result<Contents> read() = 0;
  virtual Status remove() = 0;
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
  Random random;                      // as in Environment
  ForeignRestore* foreign = nullptr;  // nullptr: there is none
};

}  // namespace vesper::node
