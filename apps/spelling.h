// Builds the messages about mistyped commands and options for vesperd, vesperctl and vesper-sim.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::app {

// Maps each option that is valid only in another place to the advice to print after its name.
using MisplacedOptions = std::map<std::string, std::string>;

// Whether `word` begins with a dash, and is not "-", "--" or a negative number.
bool looks_like_option(std::string_view word);

// Returns the error message for the unknown or misplaced option `word`. The message omits any value
// after "=", because the value may be a password.
std::string unknown_option(std::string_view word, std::vector<std::string> known,
                           const MisplacedOptions& misplaced);

}  // namespace vesper::app
