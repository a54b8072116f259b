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

// As real::check_limits. `name` is the scenario's name as the user has given it.
Status check_for_real_run(const sim::Scenario& varied, const std::string& name);
// What a verdict of a real run covers, as lines.
std::string real_verdict_lines();
// The same as the member "real".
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
