// Remembers in a file at which revision an unfinished undo began. Without it, the next run would
// also take back what other clients have written since.
#pragma once

#include <filesystem>
#include <optional>

#include "core/store/operation.h"

namespace vesper::ctl::undoing {

class Bookmark {
 public:
  // Of the undo that returns these keys of this cluster to this revision.
  Bookmark(std::int64_t cluster, kv::KeyRange keys, kv::Revision to);

  std::optional<kv::Revision> read() const;
  // Errors: kIo.
  Status write(kv::Revision until) const;
  void remove() const;
  std::string path() const { return path_; }

 private:
  std::filesystem::path path_;
};

}  // namespace vesper::ctl::undoing
