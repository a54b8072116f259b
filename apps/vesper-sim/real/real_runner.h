// What `--real` gives the commands run, hunt and diff. A command makes one RealRunner, and calls
// run() in a child process (watch.h). The nodes of a run die with that child.
#pragma once

#include <array>
#include <filesystem>
#include <memory>
#include <string>

#include "core/base/json_object.h"
#include "sim/run/runner.h"

namespace vesper::app {

// Errors: kInvalid, with each line of the scenario that a real run cannot carry out. `name` is the
// scenario's name as the user has given it.
Status check_for_real_run(const sim::Scenario& varied, const std::string& name);
// Returns the lines "checked:" and "not checked:" of a real run's verdict.
std::string real_verdict_lines();
// Adds what a real run has checked, and what it has not, as the JSON member "real".
void add_real_verdict(JsonObject& json);

class RealRunner {
 public:
  // Finds vesperd beside this program, and creates a temporary folder. Errors: kIo.
  // Nullptr if `is_wanted` is false.
  static Result<std::shared_ptr<const RealRunner>> make(bool is_wanted);
  // Waits until all nodes have ended, and deletes the folder.
  ~RealRunner();
  RealRunner(const RealRunner&) = delete;
  RealRunner& operator=(const RealRunner&) = delete;

  struct WantedPicture {
    std::string file;
    bool is_written = false;
  };
  // The result's explanation says how fast the machine was, also if the run has passed. A run that
  // does not pass leaves its files in a new folder, which the explanation names.
  // Requires: check_for_real_run has passed.
  sim::RunResult run(const sim::Scenario& scenario, sim::RunOptions options,
                     WantedPicture* picture = nullptr) const;

 private:
  RealRunner(std::string program, std::filesystem::path folder);

  const std::string program_;
  const std::filesystem::path folder_;
  // A pipe. Each node holds its writing end, also after the child that started the node was killed.
  std::array<int, 2> life_sign_{};
};

}  // namespace vesper::app
