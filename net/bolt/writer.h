// Writes a bbolt file (format.h) strictly from its first byte to its last, so that the file can be
// streamed.
//
// The first page must give the root's page and the file's size, before any data is known. So the
// caller gives upper bounds for each bucket. The writer reserves pages for those bounds, puts the
// root after the reserved pages, and leaves unneeded pages free. Each leaf spans many pages, which
// wastes little space on padding and keeps the reservation tight. bbolt splits such a leaf when it
// first modifies the leaf.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/base/bytes.h"

namespace vesper::net::bolt {

// The transaction id of a newly written file. A higher id shows that bbolt has changed the file.
inline constexpr std::uint64_t kWriterTransaction = 1;

struct Layout {
  std::uint32_t page_bytes = 4096;
  std::size_t leaf_bytes = std::size_t{64} * 1024;  // a leaf is full at this size; below 1 MiB
  std::size_t fan_out = 64;                         // children per branch; at least 3
};

struct BucketBound {
  std::uint64_t elements = 0;
  std::uint64_t bytes = 0;    // the total size of all keys and values
  std::size_t key_bytes = 0;  // the size of the longest key
};

class Writer {
 public:
  using Bounds = std::map<std::string_view, BucketBound>;  // the names must outlive the writer
  Writer(const Bounds& bounds, const Layout& layout);

  // Requires: each bucket gets its keys in ascending order, and stays within its BucketBound.
  void add(std::string_view bucket, std::string_view key, std::string_view value);
  // Call after the last add().
  void finish();

  // Returns the next bytes of the file, at most `most`. The result is empty if no bytes are ready
  // until the next add() or finish().
  SharedBytes take(std::size_t most);
  // The number of bytes ready for take(), not counting the free pages and the root.
  std::size_t ready() const { return out_.size() - out_taken_; }
  // The number of bytes of the whole file that have not been taken yet.
  std::uint64_t left() const { return pages_ * layout_.page_bytes - taken_; }

 private:
  struct Leaf {
    std::vector<std::pair<std::uint32_t, std::uint32_t>> sizes;  // of key and value
    std::string data;

    void add(std::string_view key, std::string_view value);
    std::size_t bytes() const;
  };
  struct Child {
    std::string first_key;
    std::uint64_t page = 0;
  };
  struct Bucket {
    Leaf open;
    std::vector<Child> leaves;
  };

  std::uint64_t pages_for(std::uint64_t node_bytes) const;
  std::uint64_t pages_for(const BucketBound& bound) const;
  void write_meta(std::uint64_t transaction);
  Child write_leaf(const Leaf& leaf, std::uint32_t flags);
  Child write_branch(std::span<const Child> children);
  std::uint64_t write_branches(std::vector<Child> level);
  void end_node();

  Layout layout_;
  std::map<std::string_view, Bucket> buckets_;
  Leaf root_;  // filled by finish(), and emptied when take() writes it
  std::uint64_t root_page_ = 0;
  std::uint64_t pages_ = 0;
  std::uint64_t next_page_ = 0;
  std::vector<std::byte> out_;  // whole pages, up to next_page_
  std::size_t out_taken_ = 0;
  std::uint64_t taken_ = 0;
};

}  // namespace vesper::net::bolt
