// The file of `serve --resume`, in which one search tells the next what it has tried. Its first
// line is text: "vesper-sim serve progress", the number of the format, and the CRC-32C of the rest.
// The rest is a SavedSearch in the encoding of sim/serve/codec.h.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "core/base/result.h"
#include "sim/serve/plan.h"

namespace vesper::app {

struct SavedSearch {
  // The simulator's version and the options that limit the faults. With others, the plan differs.
  std::string setting;
  std::uint64_t next_seed = 1;
  bool is_complete = false;
  sim::PlanProgress plan;
};

// Nullopt if the file does not exist or is empty. Errors: kInvalid if it is damaged, has another
// format, or is no such file; kIo.
Result<std::optional<SavedSearch>> read_search(const std::string& path);
// The path of the file itself, if `path` is a symbolic link. The file need not exist.
std::filesystem::path behind_links(std::filesystem::path path);
// Replaces the file at once, so that a job that is killed leaves the earlier one. A file that
// cannot be replaced, such as a mount point, is overwritten. Creates missing folders. Errors: kIo.
Status write_search(const std::string& path, const SavedSearch& search);

}  // namespace vesper::app
