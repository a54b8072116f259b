// Resolves a relative data directory against one of the container image's two working directories
// (apps/working_directories.h).
#pragma once

#include <string>

#include "apps/working_directories.h"
#include "core/base/result.h"

namespace vesper {

// Makes `data_directory` absolute if the former working directory is in use. Chooses the working
// directory under which the data already exists, or else the working directory that is a mounted
// volume. Errors: kMismatch (both working directories have a node's data).
Status locate_data(const app::WorkingDirectories& tops, std::string& data_directory);

}  // namespace vesper
