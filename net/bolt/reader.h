// Reads the buckets of a bbolt file (format.h), which may be corrupt. The reader rejects a page
// that is used twice, and elements that overlap, so its work is linear in the size of the file.
// Blocking.
#pragma once

#include <map>
#include <optional>

#include "core/storage/disk.h"

namespace vesper::net::bolt {

struct Meta {
  std::uint32_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t pages = 0;
  std::uint64_t transaction = 0;
  bool has_twin = false;  // the other meta page is valid too
};

// Whether `file` has bbolt's magic number in its first page, or has a valid second meta page.
bool is_bolt_file(const storage::FileSource& file);

// Every error of Reader is kIo, or kCorruption with the location of the damage.
class Reader {
 public:
  static Result<Reader> open(storage::FileSource file);

  const Meta& meta() const { return meta_; }
  bool has(std::string_view bucket) const { return buckets_.contains(bucket); }
  // Visits the bucket's pairs in key order, and stops at the first error. A missing bucket counts
  // as empty. Call for_each() at most once for each bucket.
  using Visit = std::function<Status(std::string_view key, std::string_view value)>;
  Status for_each(std::string_view bucket, const Visit& visit);

 private:
  struct Walk {
    const Visit& visit;
    std::uint32_t flags = 0;  // the flags that every leaf element must have
    std::string last_key;
  };

  Reader(storage::FileSource file, const Meta& found)
      : file_(std::move(file)), meta_(found), is_read_(found.pages) {}
  Result<SharedBytes> read_node(std::uint64_t page);
  Status walk_tree(std::uint64_t page, int depth, Walk& walk);
  static Status walk_leaf(ByteView node, Walk& walk);

  storage::FileSource file_;
  Meta meta_;
  std::vector<bool> is_read_;                                // by page
  std::map<std::string, std::string, std::less<>> buckets_;  // name -> value in the root tree
};

}  // namespace vesper::net::bolt
