// The flags of etcd 3.4 to 3.7, and what vesperd does with each. apps/manual/ETCD_FLAGS.md lists
// them for users. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::etcd_start {

enum class Type : std::uint8_t { kText, kBool, kNumber, kDuration, kNames };

enum class Treatment : std::uint8_t {
  kHonoured,
  kProtects,  // honoured, and never dropped in favour of a file
  kIgnored,
  kRefused,  // unless it is empty, false or off
};

struct Flag {
  std::string name;
  Type type;
  Treatment treatment;
  const char* reason;  // why it is ignored or refused
};

// Also with "experimental-" before the name. Nullptr: etcd has no such flag.
const Flag* find_flag(std::string_view name);
// With their dashes.
std::vector<std::string> flag_names();
std::string help_text();

}  // namespace vesper::etcd_start
