// The flags of etcd 3.4 to 3.7, and what vesperd does with each. apps/manual/etcd/flags.md lists
// them for users.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::etcd_start {

enum class Type : std::uint8_t { kText, kBool, kNumber, kDuration, kNames };

enum class Treatment : std::uint8_t {
  kHonoured,
  kProtects,  // an honoured security flag; it is an error if --config-file would discard it
  kIgnored,
  kRefused,  // an error, unless the value is empty, false or off
};

struct Flag {
  std::string name;
  Type type;
  Treatment treatment;
  const char* reason;  // why it is ignored or refused
};

// Looks up a flag, ignoring any prefix "experimental-". Returns nullptr if etcd has no such flag.
const Flag* find_flag(std::string_view name);
// The names of all flags, each with the leading "--".
std::vector<std::string> flag_names();
std::string help_text();

}  // namespace vesper::etcd_start
