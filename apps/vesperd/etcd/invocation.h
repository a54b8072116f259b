// Tells a start in etcd's way from one with an id, and collects its flags, variables and file in
// etcd's order: a file replaces the other two, and a flag must not have its variable beside it.
#pragma once

#include "apps/vesperd/etcd/values.h"

namespace vesper::etcd_start {

struct Invocation {
  std::string program;
  std::vector<std::string> words;
  std::vector<std::string> environment;  // NAME=VALUE
  // The options of vesperd that may stand beside etcd's; kBool or kText.
  std::map<std::string, Type> own_options;
  std::vector<std::string> excluded_options;  // the others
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
