// Rewords the errors of CLI11 as plain sentences: which option, what is wrong, and what to do.
#pragma once

#include <string>
#include <string_view>

#include "apps/help.h"

namespace vesper::app {

// `help` describes the command that was parsed, and supplies the values that an option allows.
// Returns any other message unchanged, such as one from our own checks.
std::string plain_error(std::string_view message, const Help& help);

}  // namespace vesper::app
