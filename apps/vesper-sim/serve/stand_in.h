// Provides a substitute `etcd` program (a "stand-in") on the PATH of the user's command, for tests
// that start etcd themselves. A stand-in only sends its flags, environment and working directory to
// the process that runs the cluster. That process then serves one simulated member at the
// stand-in's client URLs, until the stand-in exits.
#pragma once

#include <poll.h>

#include <list>
#include <set>

#include "apps/vesper-sim/serve/served_port.h"

namespace vesper::app {

struct EtcdStart {
  std::string directory;  // the stand-in's working directory
  std::vector<std::string> words;
  std::vector<std::string> environment;
};

class StandIns {
 public:
  // Writes the script `etcd` into the private `folder`, and listens for the stand-ins that the
  // script starts. Errors: kIo.
  Status open(const std::string& folder, std::size_t members);
  void add_files(std::vector<pollfd>& polled) const;
  // Handles the stand-ins that have started or exited, and adds or removes their `ports`. Returns
  // true if the store must be cleared, because the only running stand-in has a new data directory.
  bool update(ServedPorts& ports);

 private:
  struct Process {
    net::FileDescriptor link;
    std::string arrived;
    std::string cluster;  // its --initial-cluster
    ServedPorts ports;
  };
  // Returns the text for the stand-in to print. The stand-in keeps running if it was given ports.
  Result<std::string> start(const EtcdStart& asked, Process& process);
  // Checks that the cluster can serve the data directory, and writes a unique mark into the
  // directory. `is_alone` means that no other stand-in is running.
  // Errors: kMismatch (the cluster does not have the directory's keys), kIo.
  Status take_directory(const std::string& directory, bool is_alone);

  ServedPort entrance_;
  std::size_t members_ = 0;
  std::list<Process> processes_;
  std::uint64_t starts_ = 0;
  std::set<std::string> marks_;  // the marks of the data directories whose keys the cluster has
  bool must_clear_ = false;
};

}  // namespace vesper::app
