// What a Process (process.h) needs from the program that runs it. vesperd and the simulator
// implement Host. No function of a Host may call the Process back.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/node/api/environment.h"
#include "core/offline/restoration.h"
#include "core/start/facts.h"

namespace vesper::node {

class Node;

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

class StartLog {
 public:
  enum class Level : std::uint8_t { kInfo, kWarning, kError };
  virtual ~StartLog() = default;
  virtual void log(Level level, const std::string& text) = 0;
  void inform(const std::string& text) { log(Level::kInfo, text); }
  void warn(const std::string& text) { log(Level::kWarning, text); }
};

// A copy of what a Process needs to know of its node, which may run on another thread.
struct NodeStatus {
  struct Peer {
    NodeId id;
    std::string url;
    bool is_voter = true;
  };

  NodeId id;
  ClusterId cluster = {};  // 0: the node has joined none
  bool has_leader = false;
  bool is_stranded = false;
  bool has_writes = false;
  bool was_called_by_later_member = false;
  // The node was restored and has no later entry, or nodes of another cluster call.
  bool may_meet_other_restore = false;
  // How many members its cluster has ever had; 0: the node is no voter.
  std::uint32_t members_ever = 0;
  // The node serves a cluster that it has bootstrapped, and to which no member has been added.
  bool may_be_second_cluster = false;
  raft::Urls foreign_callers = {};  // of other clusters; filled in only if that is true
  // The next two are filled in only if the node has no leader, or has stopped.
  std::string url = {};
  std::vector<Peer> peers = {};
};
// `url_of` gives a member's peer URL as the node dials it, or "".
NodeStatus status_of(const Node& node, const std::function<std::string(NodeId)>& url_of);

// Whether a member of a cluster has sent this frame, and not an empty node.
bool is_of_cluster(const SharedBytes& frame);

class Host : public StartLog {
 public:
  virtual const Clock& clock() const = 0;
  // A new source of cluster ids and incarnations for each look at the path.
  virtual Random random() = 0;
  // Seconds since 1970. Only notes for people get this time.
  virtual std::int64_t wall_time() const = 0;

  // --- The data directory. These block, except disk().submit ---
  // Looks at the path anew, and changes nothing. Leaves out DirectoryFacts::own.
  virtual DirectoryFacts look() = 0;
  // Makes disk() show the directory that look() has seen.
  virtual Status open_directory() = 0;
  // Only before the node runs. Process::on_disk_done gets the completions.
  virtual storage::Disk& disk() = 0;
  // Null if etcdutl has restored nothing here.
  virtual ForeignRestore* foreign_restore() = 0;
  // Returns 0 if the path shows what look() has seen, and otherwise a hash of what it shows now.
  // Notes (core/storage/notes.h) do not count.
  virtual std::uint64_t path_changes() = 0;

  // --- The peers. One request at a time, whose result the Process gets within a bounded time ---
  // Asks for the list of members; see Process::on_answer. Errors: kMismatch (the peer is up, but
  // in no cluster), and any other for a peer that gives no usable answer.
  virtual void ask(const std::string& url) = 0;
  // Sends ReplaceMember, with this node's credentials. `members` is that peer's answer to `ask`.
  virtual void ask_to_replace(const std::string& url, const PeerAnswer& members, NodeId lost) = 0;
  // Opens the port of the node at this URL until the search ends, to learn who calls there. Errors:
  // why no node could run at that address.
  virtual Status listen(const std::string& own_url) = 0;
  // The peer URLs of the members that have called since the last use of this function: while the
  // host listens, or for another id (Node::takes_call_for). Each has a member's credentials.
  virtual raft::Urls take_callers() = 0;
  // Parses a PeerAnswer::record that was saved in a file.
  virtual Result<PeerAnswer> read_record(std::string_view record) const = 0;

  // --- The node, once it has started ---
  virtual NodeStatus node_status() = 0;
  // If a mount hides the node's directory: the cluster of the directory that the path shows
  // instead, or 0 if that has none.
  virtual std::optional<ClusterId> covering_cluster() = 0;
  // Stops the node, and durably creates a marker in its directory, even beneath a mount. Blocks.
  virtual Status mark_own_directory(const char* name) = 0;
  // Durably creates a marker in the directory that the path shows now. Blocks.
  virtual Status mark_path(const char* name) = 0;
};

}  // namespace vesper::node
