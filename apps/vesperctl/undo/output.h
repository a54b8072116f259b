// How history and undo show keys, values and errors.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace vesper::ctl::undoing {

// In quotes, on one line, and without anything that a terminal would act on.
std::string printable(std::string_view bytes);
// The same for a part of a value: where it begins to differ from `other`.
std::string excerpt(std::string_view value, std::string_view other = {});

// Errors: kIo, if any of the standard output was lost.
Status flush_output();

// Returns the exit status of the command, and prints its error.
int exit_status_of(const std::function<Result<int>()>& command);

}  // namespace vesper::ctl::undoing
