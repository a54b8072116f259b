// What an operator should do, in order: a remedy of the doctor, or the steps after a restore.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::ctl {

struct Step {
  // The instruction. If the step has a command, only what the operator must know before running
  // that command, such as a condition.
  std::string text;
  std::vector<std::string> lines = {};  // commands or table rows, which are never wrapped
  std::string detail = {};              // explains the command
  bool operator==(const Step&) const = default;
};

class Steps {
 public:
  Steps() = default;
  // One step without a command of its own. Most remedies are that simple.
  Steps(std::string text) : steps_{Step{std::move(text)}} {}  // NOLINT(*-explicit-*)
  Steps(const char* text) : Steps(std::string(text)) {}       // NOLINT(*-explicit-*)

  // Appends a step that begins with its command.
  Steps& run(std::string command, std::string detail = {});
  // Appends a step that begins with an instruction or a condition.
  Steps& then(std::string text, std::string command = {}, std::string detail = {});
  Steps& add(Step step);
  Steps& add(const Steps& more);

  // All steps as one line of prose.
  std::string paragraph() const;
  // Returns `label` and the steps, each on new lines that are wrapped as by lay_out_paragraph().
  // Several steps are numbered.
  std::string lay_out(std::string_view label, std::size_t width) const;

  bool operator==(const Steps&) const = default;

 private:
  std::vector<Step> steps_;
};

// The step that looks for a data directory that is not where the operator expects it. `why` ends
// with a colon.
Step search_for_directories(std::string why);

}  // namespace vesper::ctl
