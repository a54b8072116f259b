// Collects results for a file in JUnit's XML format, which servers for continuous integration show.
#pragma once

#include <string>
#include <string_view>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"

namespace vesper::app {

class Junit {
 public:
  void add_passed(std::string_view name, double seconds, std::string_view output);
  // The first line of `text` is the summary.
  void add_failed(std::string_view name, double seconds, std::string_view text);
  // The same, for a test without a verdict. JUnit calls that an error.
  void add_undecided(std::string_view name, double seconds, std::string_view text);
  // For a test that neither passed nor failed. The first line of `text` says why.
  void add_skipped(std::string_view name, std::string_view text);
  // Writes the file, unless its name is empty. Returns the command's exit status: `status`, or that
  // for bad input if the file cannot be written.
  int finish(const std::string& file, int status) const;

 private:
  void add(std::string_view name, double seconds, std::string_view content);

  std::string cases_;
  std::size_t tests_ = 0;
  std::size_t failures_ = 0;
  std::size_t errors_ = 0;
  std::size_t skipped_ = 0;
  double start_ = wall_seconds();
};

}  // namespace vesper::app
