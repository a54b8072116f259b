// Writes a bbolt file (format.h) from its first byte to its last, so that it can be a stream.
//
// The first page must name the root and the size of the file. So the caller gives bounds for each
// bucket, the root comes last, and the pages that were not needed stay free. Leaves have many
// pages each, so that little of them is unused and the bound is close. bbolt splits such a leaf
// when it first changes it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/base/bytes.h"

namespace vesper::net::bolt {

// bbolt's own first commit has a higher one.
inline constexpr std::uint64_t kWriterTransaction = 1;

struct Layout {
  std::uint32_t page_bytes = 4096;
  std::size_t leaf_bytes = std::size_t{64} * 1024;  // a leaf ends when it has so many; below 1 MiB
  std::size_t fan_out = 64;                         // at least 3
};

struct BucketBound {
  std::uint64_t elements = 0;
  std::uint64_t bytes = 0;    // of all keys and values
  std::size_t key_bytes = 0;  // of the longest
};

class Writer {
 public:
  using Bounds = std::map<std::string_view, BucketBound>;  // the names must outlive the writer
  Writer(const Bounds& bounds, const Layout& layout);

  // Requires: within each bucket, the keys rise and the bounds hold.
  void add(std::string_view bucket, std::string_view key, std::string_view value);
  // After the last `add`.
  void finish();

  // Removes the next bytes of the file: at most so many, and none if it needs `add` or `finish`.
  SharedBytes take(std::size_t most);
  // How many are ready, not counting the free pages and the root.
  std::size_t ready() const { return out_.size() - out_taken_; }
  // How many are not taken yet, of the whole file.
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
  Leaf root_;  // from `finish` until it is written
  std::uint64_t root_page_ = 0;
  std::uint64_t pages_ = 0;
  std::uint64_t next_page_ = 0;
  std::vector<std::byte> out_;  // whole pages, up to next_page_
  std::size_t out_taken_ = 0;
  std::uint64_t taken_ = 0;
};

}  // namespace vesper::net::bolt
