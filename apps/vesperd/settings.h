// Applies the file for --config to vesperd's options, except those that the command line has set.
// Settings refuses ambiguous values, and remembers each setting's line for later error messages.
#pragma once

#include <CLI/CLI.hpp>
#include <map>
#include <string>

#include "apps/vesperd/config_file.h"
#include "core/base/result.h"

namespace vesper {

class Settings {
 public:
  // Requires: the app has parsed the command line, and outlives this.
  explicit Settings(CLI::App& app) : app_(app) {}

  // Errors: kIo, kLimit, and kInvalid, which names the file, the line and the setting.
  Status apply_file(const std::string& file);
  // Sets the option from an environment variable, unless the command line or the file has set it.
  Status apply_variable(const std::string& name, const std::string& variable);

  // Whether the command line or the file has it. `name`: without dashes, also below.
  bool has(const std::string& name) const;
  // kInvalid. It begins with the file and the line if the option is set there.
  Error error(const std::string& name, const std::string& cause) const;

 private:
  CLI::Option* find(const std::string& name) const;
  Status add(const Setting& setting);

  CLI::App& app_;
  std::string file_;
  std::map<std::string, Setting> of_file_;  // by name; without those that are overridden
};

}  // namespace vesper
