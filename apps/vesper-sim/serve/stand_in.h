// The `etcd` on the PATH of a served command. That process only sends its flags to the cluster's
// process, which then listens for it as one member, until it ends.
#pragma once

#include <poll.h>

#include <list>
#include <set>

#include "apps/vesper-sim/serve/served_port.h"

namespace vesper::app {

struct EtcdStart {
  std::string directory;  // the current one
  std::vector<std::string> words;
  std::vector<std::string> environment;
};

class StandIns {
 public:
  // Writes the script `etcd` into this private folder, and awaits its starts. Errors: kIo.
  Status open(const std::string& folder, std::size_t members);
  void add_files(std::vector<pollfd>& polled) const;
  // Takes starts and ends. True: one has a new data directory, so the store must be cleared.
  bool update(ServedPorts& ports);

 private:
  struct Process {
    net::FileDescriptor link;
    std::string arrived;
    std::string cluster;  // its --initial-cluster
    ServedPorts ports;
  };
  // Returns what it prints. It goes on if it has ports.
  Result<std::string> start(const EtcdStart& asked, Process& process);
  // `is_alone`: no other stand-in runs. Errors: kMismatch (the cluster lacks its keys), kIo.
  Status take_directory(const std::string& directory, bool is_alone);

  ServedPort entrance_;
  std::size_t members_ = 0;
  std::list<Process> processes_;
  std::uint64_t starts_ = 0;
  std::set<std::string> marks_;  // of the data directories whose keys the cluster has
  bool must_clear_ = false;
};

}  // namespace vesper::app
