#include "net/bolt/reader.h"

#include <fmt/format.h>

#include "net/bolt/format.h"

namespace vesper::net::bolt {

namespace {

constexpr std::uint32_t kPageBytesMin = 128;
constexpr std::uint32_t kPageBytesMax = 64 * 1024;
constexpr int kDepthMax = 48;  // even a binary tree of this depth would be too large for any disk

Error broken(std::string what) {
  return {ErrorCode::kCorruption, std::move(what)};
}

Error at_page(std::uint64_t page, const Error& why) {
  return {why.code, fmt::format("page {}: {}", page, why.message)};
}

struct NodeHeader {
  std::uint64_t page;
  NodeKind kind;
  std::size_t elements;
  std::uint64_t further_pages;

  static NodeHeader of(ByteView node) {
    ByteReader in(node);
    return {in.u64(), static_cast<NodeKind>(in.u16()), in.u16(), in.u32()};
  }
  std::size_t data_offset() const { return kNodeHeaderBytes + elements * kElementBytes; }
};

std::optional<Meta> meta_at(const storage::FileSource& file, std::uint64_t offset) {
  const auto page = file.read(storage::FileRange{offset, kPageBytesMin}.within(file.size));
  if (!page.ok() || page.value().size() < kPageBytesMin) return std::nullopt;
  ByteReader in(page.value().view().subspan(kNodeHeaderBytes));
  if (in.u32() != kMagic || in.u32() != kFormatVersion) return std::nullopt;
  Meta meta{.page_bytes = in.u32()};
  in.u32();  // flags
  meta.root = in.u64();
  in.u64();  // sequence
  in.u64();  // free list
  meta.pages = in.u64();
  meta.transaction = in.u64();
  const bool is_valid = in.u64() == meta_checksum(page.value().view()) &&
                        meta.page_bytes >= kPageBytesMin && meta.page_bytes <= kPageBytesMax &&
                        (offset == 0 || offset == meta.page_bytes);
  return is_valid ? std::optional(meta) : std::nullopt;
}

std::optional<Meta> newest_meta(const storage::FileSource& file) {
  const std::optional<Meta> first = meta_at(file, 0);
  if (!first) {
    for (std::uint32_t size = kPageBytesMin; size <= kPageBytesMax; size *= 2) {
      if (const auto found = meta_at(file, size)) return found;
    }
    return std::nullopt;
  }
  const std::optional<Meta> second = meta_at(file, first->page_bytes);
  Meta newest = second && second->transaction > first->transaction ? *second : *first;
  newest.has_twin = second.has_value();
  return newest;
}

}  // namespace

bool is_bolt_file(const storage::FileSource& file) {
  const auto magic =
      file.read(storage::FileRange{kNodeHeaderBytes, sizeof kMagic}.within(file.size));
  return (magic.ok() && ByteReader(magic.value().view()).u32() == kMagic) || newest_meta(file);
}

Result<Reader> Reader::open(storage::FileSource file) {
  const std::optional<Meta> found = newest_meta(file);
  if (!found) return broken("neither of its two meta pages is valid");
  if (found->pages > file.size / found->page_bytes) {
    return broken(fmt::format("it is cut short: it has {} of {} pages",
                              file.size / found->page_bytes, found->pages));
  }
  Reader reader(std::move(file), *found);
  const Visit add_bucket = [&](std::string_view name, std::string_view value) -> Status {
    if (value.size() < kBucketBytes) return broken("a bucket's header is cut short");
    reader.buckets_.emplace(name, value);
    return {};
  };
  Walk walk{add_bucket, kBucketFlag};
  VESPER_TRY(reader.walk_tree(found->root, 0, walk));
  return reader;
}

Status Reader::for_each(std::string_view bucket, const Visit& visit) {
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end()) return {};
  const ByteView value = as_bytes(found->second);
  const std::uint64_t root = ByteReader(value).u64();
  Walk walk{visit};
  const Status done =
      root == 0 ? walk_leaf(value.subspan(kBucketBytes), walk) : walk_tree(root, 0, walk);
  if (done.ok()) return {};
  return Error{done.error().code, fmt::format("bucket \"{}\": {}", bucket, done.error().message)};
}

Result<SharedBytes> Reader::read_node(std::uint64_t page) {
  if (page < kMetaPages || page >= meta_.pages) return broken("it is outside the database");
  Result<SharedBytes> first = file_.read({page * meta_.page_bytes, meta_.page_bytes});
  if (!first.ok()) return first;
  const NodeHeader header = NodeHeader::of(first.value().view());
  if (header.page != page) return broken(fmt::format("it has the number {}", header.page));
  if (header.further_pages >= meta_.pages - page) return broken("it overflows the database");
  for (std::uint64_t each = page; each <= page + header.further_pages; ++each) {
    if (is_read_[each]) return broken("it is used twice, or is part of a cycle");
    is_read_[each] = true;
  }
  if (header.further_pages == 0) return first;
  return file_.read({page * meta_.page_bytes, (header.further_pages + 1) * meta_.page_bytes});
}

Status Reader::walk_tree(std::uint64_t page, int depth, Walk& walk) {
  if (depth > kDepthMax) return at_page(page, broken("the tree is too deep"));
  const Result<SharedBytes> read = read_node(page);
  if (!read.ok()) return at_page(page, read.error());
  const ByteView node = read.value().view();
  const NodeHeader header = NodeHeader::of(node);
  if (header.elements == 0 && header.kind == NodeKind::kBranch)
    return at_page(page, broken("it has no elements"));
  if (header.kind != NodeKind::kBranch) {
    const Status done = walk_leaf(node, walk);
    return done.ok() ? done : at_page(page, done.error());
  }
  if (header.data_offset() > node.size()) return at_page(page, broken("too many elements"));
  for (std::size_t at = kNodeHeaderBytes; at < header.data_offset(); at += kElementBytes) {
    const auto child = load_little<std::uint64_t>(node.data() + at + 8);
    VESPER_TRY(walk_tree(child, depth + 1, walk));
  }
  return {};
}

Status Reader::walk_leaf(ByteView node, Walk& walk) {
  const NodeHeader header = NodeHeader::of(node);
  if (header.kind != NodeKind::kLeaf) return broken("it is neither a branch nor a leaf");
  if (header.data_offset() > node.size()) return broken("too many elements");
  std::uint64_t end = header.data_offset();
  for (std::size_t at = kNodeHeaderBytes; at < header.data_offset(); at += kElementBytes) {
    ByteReader in(node.subspan(at));
    if (in.u32() != walk.flags) return broken("an element has invalid flags");
    // bbolt stores each key directly after the previous value. So checking the offset also detects
    // a wrong element count, key size or value size.
    const std::uint64_t begin = at + std::uint64_t{in.u32()};
    if (begin != end) return broken("an element has an invalid offset");
    const std::uint64_t key_bytes = in.u32();
    end = begin + key_bytes + in.u32();
    if (end > node.size()) return broken("an element overflows its page");
    const std::string_view pair = as_text(node.subspan(begin, end - begin));
    if (pair.substr(0, key_bytes) <= walk.last_key) return broken("the keys are not in order");
    walk.last_key = pair.substr(0, key_bytes);
    VESPER_TRY(walk.visit(walk.last_key, pair.substr(key_bytes)));
  }
  return {};
}

}  // namespace vesper::net::bolt
