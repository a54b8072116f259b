// Saves the plan of an unfinished undo, so that the next run can resume the undo. Only the file's
// owner can read the file. The next run needs the saved values, because the undo's own writes may
// trigger a compaction that removes these values from the history. The next run also needs the
// revision `until`. Otherwise it would take back what other clients have written since the first
// run.
//
// The file begins with `until` as a line of text. Then follow, for each key: u8 Fate, u8
// has_existed, u64 the record's hash, the record's length, and the record. The record is the
// version of the key that the undo restores, or a tombstone if the key is to be deleted. The byte
// 0xff and u64 `checked` end the file.
#pragma once

#include <filesystem>
#include <optional>

#include "apps/vesperctl/undo/plan.h"

namespace vesper::ctl::undoing {

class PlanFile {
 public:
  // The plan file for an undo of `keys` in `cluster`. `goal` becomes a part of the file's name, to
  // distinguish different undos of the same keys.
  PlanFile(std::int64_t cluster, kv::KeyRange keys, const std::string& goal);

  // Nullopt: no plan is saved. Errors: kCorruption, kIo.
  Result<std::optional<SavedPlan>> read();
  // Errors: kIo.
  Status write(const Plan& plan);
  void remove() const;
  // The path that read() last opened, or that write() last wrote. Empty if there is none.
  const std::string& path() const { return path_; }

 private:
  std::vector<std::filesystem::path> places_;  // in the order of preference
  std::string path_;
};

}  // namespace vesper::ctl::undoing
