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
  // Requires: `app` has parsed the command line, and outlives this object.
  explicit Settings(CLI::App& app) : app_(app) {}

  // Errors: kIo, kLimit, and kInvalid, which names the file, the line and the setting.
  Status apply_file(const std::string& file);
  // Sets the option from an environment variable, unless the command line or the file has set it.
  Status apply_variable(const std::string& name, const std::string& variable);

  // Whether the option has been set. Here and below, `name` has no leading dashes.
  bool has(const std::string& name) const;
  // Builds a kInvalid error about the option. If the file set the option, the message begins with
  // the file's name and the line number.
  Error error(const std::string& name, const std::string& cause) const;

 private:
  CLI::Option* find(const std::string& name) const;
  Status add(const Setting& setting);

  CLI::App& app_;
  std::string file_;
  // The file's settings by name, except those that the command line overrides.
  std::map<std::string, Setting> of_file_;
};

}  // namespace vesper
