// Resolves a relative data directory against one of the container image's two working directories
// (apps/working_directories.h).
#pragma once

#include <string>

#include "apps/working_directories.h"
#include "core/base/result.h"

namespace vesper {

// Prefers the working directory that already has the data, and otherwise one that is a volume.
// Errors: kMismatch (both have data).
Status locate_data(const app::WorkingDirectories& tops, std::string& data_directory);

}  // namespace vesper
