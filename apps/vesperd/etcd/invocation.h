// Detects whether vesperd was started with etcd's flags or with a node id, and reads etcd's
// settings from flags, ETCD_* variables and --config-file. As in etcd, the file replaces both flags
// and variables. Without a file, a flag and its variable must not have different values.
#pragma once

#include "apps/vesperd/etcd/values.h"

namespace vesper::etcd_start {

struct Invocation {
  std::string program;
  std::vector<std::string> words;
  std::vector<std::string> environment;  // NAME=VALUE
  // The options of vesperd that may stand beside etcd's; kBool or kText.
  std::map<std::string, Type> own_options;
  std::vector<std::string> excluded_options;  // vesperd's options that may not stand beside etcd's
};

// Never true for a valid start with an id or --config, unless the program is named etcd.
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
