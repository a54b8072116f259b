// What each violation means, for users. This one table feeds `vesper-sim words`, the explanation of
// a failure, and the lists in apps/manual/reference/invariants.md and sim/CHECKERS.md. tests/house
// fails if a violation is missing here.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace vesper::sim {

struct Meaning {
  // Each area has its own list in the manual or in sim/CHECKERS.md.
  enum class Area : std::uint8_t {
    kScenario,
    kProcess,
    kLiveness,
    kLoad,
    kRaft,
    kClients,
    kCauses,
    kDisaster,
    kService,
    kProperty,
    kServe,
  };
  Area area;
  std::string_view violation;  // as a FAIL line names it
  std::string_view text;       // what must hold, and what it means if that is broken
};

std::span<const Meaning> all_meanings();
// Nullptr: no violation has this name.
const Meaning* meaning_of(std::string_view violation);
// Returns the first line of a failure's explanation, with its newline. Returns an empty text if no
// violation has this name.
std::string rule_line(std::string_view violation);

}  // namespace vesper::sim
