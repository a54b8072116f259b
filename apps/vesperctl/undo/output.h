// Formats keys, values and errors for `vesperctl history` and `vesperctl undo`.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "core/base/json_object.h"
#include "core/base/result.h"

namespace vesper::ctl::undoing {

// Returns the bytes in quotes, with line breaks and other control characters escaped.
std::string printable(std::string_view bytes);
// Like printable(), but shortens a long value to the part where it begins to differ from `other`.
std::string excerpt(std::string_view value, std::string_view other = {});
// Returns the bytes as a JSON string in base64.
RawJson base64_json(std::string_view bytes);

// Errors: kIo, if any of the standard output was lost.
Status flush_output();

// Runs `command`, prints its error if it fails, and returns the exit status.
int exit_status_of(const std::function<Result<int>()>& command);

}  // namespace vesper::ctl::undoing
