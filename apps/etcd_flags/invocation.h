// Detects whether vesperd was started with etcd's flags or with a node id, and reads etcd's
// settings from flags, ETCD_* variables and --config-file. As in etcd, the file replaces both flags
// and variables. Without a file, a flag and its variable must not have different values.
#pragma once

#include "apps/etcd_flags/values.h"

namespace vesper::etcd_start {

struct Invocation {
  std::string program;
  std::vector<std::string> words;
  std::vector<std::string> environment;  // NAME=VALUE
  // vesperd's own options that can be combined with etcd's flags. Each type is kBool or kText.
  std::map<std::string, Type> own_options;
  // vesperd's own options that cannot be combined with etcd's flags.
  std::vector<std::string> excluded_options;
};

// Whether to read the invocation as etcd's flags. Always true if the program is named etcd.
// Otherwise false for any valid command line with a node id or --config.
bool is_meant_for_etcd(const Invocation& invocation);

struct Input {
  enum class Action : std::uint8_t { kRun, kHelp, kVersion };
  Action action = Action::kRun;
  Values values;
  std::vector<std::string> own_words;
};
// Errors: kInvalid, and those of reading the file.
Result<Input> read_input(const Invocation& invocation);

}  // namespace vesper::etcd_start
