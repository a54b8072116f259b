// Which of the image's two working directories has the data directory.
#pragma once

#include <string>

#include "apps/working_directories.h"
#include "core/base/result.h"

namespace vesper {

// Puts a relative data directory where its data is, or else on a volume.
// Errors: kMismatch (both have data).
Status locate_data(const app::WorkingDirectories& tops, std::string& data_directory);

}  // namespace vesper
