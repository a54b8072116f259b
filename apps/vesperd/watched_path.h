// Tells a waiting node that files have appeared at the path of its data directory.
#pragma once

#include <cstdint>
#include <string>

namespace vesper {

// Opens the path anew for each look, and takes no lock. So it sees a volume that was mounted over
// the directory, and does not hinder a restore into the directory.
class WatchedPath {
 public:
  // Takes the first look. Create this object before anything else reads the directory.
  explicit WatchedPath(std::string path) : path_(std::move(path)), first_(look()) {}

  // Returns 0 if the path shows what it showed at the first look, and otherwise a hash.
  std::uint64_t changes() const;

 private:
  std::uint64_t look() const;

  const std::string path_;
  const std::uint64_t first_;
};

}  // namespace vesper
