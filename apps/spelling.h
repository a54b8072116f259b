// Messages about mistyped commands and options, for all three programs. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::app {

// Writes each byte that is not printable ASCII as \xNN. This also reveals a typographic dash.
std::string escape_typed(std::string_view typed);

// Options that are valid only in another place, each with the advice that follows its name.
using MisplacedOptions = std::map<std::string, std::string>;

// Whether it begins with a dash, and is not "-", "--" or a negative number.
bool looks_like_option(std::string_view word);

// The message omits what follows a "=", because that may be a password.
std::string unknown_option(std::string_view word, std::vector<std::string> known,
                           const MisplacedOptions& misplaced);

}  // namespace vesper::app
