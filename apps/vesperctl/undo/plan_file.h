// Keeps the plan of an unfinished undo in a file that only its owner can read. The next run needs
// the values, because the undo's own writes may get their source compacted. And it needs `until`,
// or it would also take back what other clients have written since.
//
// The file has `until` as a line of text; release 0.3.0 wrote no more. Then follow, for each key,
// u8 Fate, u8 has_existed, u64 the hash of the wanted record or of a tombstone, and that record
// after its length. The byte 0xff and u64 `checked` end it.
#pragma once

#include <filesystem>
#include <optional>

#include "apps/vesperctl/undo/plan.h"

namespace vesper::ctl::undoing {

class PlanFile {
 public:
  // Of the undo of these keys in this cluster. `goal` tells it from others, as a part of a name.
  PlanFile(std::int64_t cluster, kv::KeyRange keys, const std::string& goal);

  // Nullopt: there is none. Errors: kCorruption, kIo.
  Result<std::optional<SavedPlan>> read();
  // Errors: kIo.
  Status write(const Plan& plan);
  void remove() const;
  // Where it was last read or written.
  const std::string& path() const { return path_; }

 private:
  std::vector<std::filesystem::path> places_;  // in the order of preference
  std::string path_;
};

}  // namespace vesper::ctl::undoing
