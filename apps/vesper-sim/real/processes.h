// The vesperd processes of a real run, and their files in the run's folder. The system kills each
// of them when this process ends, in whatever way.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "core/base/types.h"

namespace vesper::app::real {

struct ProcessSetup {
  std::string program;
  std::filesystem::path folder;  // absolute, empty, and only for this run
  std::vector<std::string> options;
  int standard_input = -1;  // a descriptor that stays open as long as any node lives
};

class Processes {
 public:
  // `ports`: by node.
  Processes(ProcessSetup setup, const std::vector<std::uint16_t>& ports);
  // Kills all nodes, waits for their end, and deletes their data directories.
  ~Processes();
  Processes(const Processes&) = delete;
  Processes& operator=(const Processes&) = delete;

  // Requires: the node's last process has ended, or has got SIGKILL. So does wipe(), unless the
  // node is to lose its files while it runs.
  void start(NodeId node);
  void signal(NodeId node, int number);
  void wipe(NodeId node, bool keeps_running);
  // If the node's process has ended since the last call: its status, as waitpid gives it.
  std::optional<int> poll_end(NodeId node);
  // A sentence with the last line of the node's log.
  std::string log_end(NodeId node) const;
  // Such as "n1 exited with status 1", and log_end().
  std::string describe_end(NodeId node, int status) const;
  // The first refusal by the system. Empty: there was none.
  const std::string& problem() const { return problem_; }

 private:
  std::filesystem::path file_of(NodeId node, const char* extension) const;
  void await_end(NodeId node);
  [[noreturn]] void become_node(NodeId node, pid_t parent) const;

  const ProcessSetup setup_;
  std::vector<pid_t> pids_;  // by node; 0: no process is left to wait for
  // By node: earlier processes that have got SIGKILL. One that is in an fsync ends only after that.
  std::vector<std::vector<pid_t>> killed_;
  std::string problem_;
};

// The nodes' recordings in the folder of a run.
std::vector<std::string> recordings_in(const std::filesystem::path& folder);

}  // namespace vesper::app::real
