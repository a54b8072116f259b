#include "net/bolt/writer.h"

#include "net/bolt/format.h"

namespace vesper::net::bolt {

namespace {

// Says that the file has no free list. bbolt then treats all unreachable pages as free.
constexpr std::uint64_t kNoFreeList = UINT64_MAX;

std::uint64_t divide_up(std::uint64_t amount, std::uint64_t unit) {
  return (amount + unit - 1) / unit;
}

void write_header(std::uint64_t page, NodeKind kind, std::size_t elements, std::uint64_t pages,
                  ByteWriter& out) {
  VESPER_CHECK(elements < UINT16_MAX);
  out.u64(page);
  out.u16(static_cast<std::uint16_t>(kind));
  out.u16(static_cast<std::uint16_t>(elements));
  out.u32(static_cast<std::uint32_t>(pages - 1));
}

}  // namespace

void Writer::Leaf::add(std::string_view key, std::string_view value) {
  sizes.emplace_back(key.size(), value.size());
  data.append(key).append(value);
}

std::size_t Writer::Leaf::bytes() const {
  return sizes.size() * kElementBytes + data.size();
}

Writer::Writer(const Bounds& bounds, const Layout& layout)
    : layout_(layout), root_page_(kMetaPages) {
  VESPER_CHECK(!bounds.empty() && layout.fan_out >= 3);
  std::uint64_t root_bytes = 0;
  for (const auto& [name, bound] : bounds) {
    buckets_.try_emplace(name);
    root_page_ += pages_for(bound);
    root_bytes += kElementBytes + name.size() + kBucketBytes;
  }
  pages_ = root_page_ + pages_for(root_bytes);
  write_meta(kWriterTransaction - 1);
  write_meta(kWriterTransaction);
}

// The number of pages of a node that has `node_bytes` after its header.
std::uint64_t Writer::pages_for(std::uint64_t node_bytes) const {
  return divide_up(kNodeHeaderBytes + node_bytes, layout_.page_bytes);
}

std::uint64_t Writer::pages_for(const BucketBound& bound) const {
  const std::uint64_t content = bound.bytes + bound.elements * kElementBytes;
  std::uint64_t nodes = std::min(content / layout_.leaf_bytes, bound.elements) + 1;
  // Each leaf wastes less than a page.
  std::uint64_t pages = (content + nodes * kNodeHeaderBytes) / layout_.page_bytes + nodes;
  while (nodes > 1) {
    nodes = divide_up(nodes, layout_.fan_out);
    pages += nodes * pages_for(layout_.fan_out * (kElementBytes + bound.key_bytes));
  }
  return pages;
}

void Writer::add(std::string_view bucket, std::string_view key, std::string_view value) {
  auto& [open, leaves] = buckets_.at(bucket);
  open.add(key, value);
  if (open.bytes() >= layout_.leaf_bytes) leaves.push_back(write_leaf(std::exchange(open, {}), 0));
}

void Writer::finish() {
  for (auto& [name, bucket] : std::exchange(buckets_, {})) {
    auto& [open, leaves] = bucket;
    if (leaves.empty() || open.bytes() > 0) leaves.push_back(write_leaf(open, 0));
    FieldWriter<kBucketBytes> value;
    value.u64(write_branches(std::move(leaves)));
    value.u64(0);
    root_.add(name, as_text(value.view()));
  }
  VESPER_CHECK(next_page_ <= root_page_);
}

SharedBytes Writer::take(std::size_t most) {
  while (root_.bytes() > 0 && ready() < most) {
    if (next_page_ == root_page_) {
      write_leaf(std::exchange(root_, {}), kBucketFlag);
    } else {
      ByteWriter(out_).zeros(layout_.page_bytes);
      ++next_page_;
    }
  }
  const ByteView part = ByteView(out_).subspan(out_taken_, std::min(most, ready()));
  SharedBytes copy = part.empty() ? SharedBytes() : SharedBytes::copy_of(part);
  taken_ += part.size();
  out_taken_ += part.size();
  if (ready() < most) {
    const std::size_t whole_pages = out_taken_ - out_taken_ % layout_.page_bytes;
    out_.erase(out_.begin(), out_.begin() + static_cast<std::ptrdiff_t>(whole_pages));
    out_taken_ -= whole_pages;
  }
  return copy;
}

// --- Nodes ---

void Writer::end_node() {
  out_.resize(divide_up(out_.size(), layout_.page_bytes) * layout_.page_bytes);
  next_page_ = (taken_ + ready()) / layout_.page_bytes;
}

void Writer::write_meta(std::uint64_t transaction) {
  const std::size_t begin = out_.size();
  ByteWriter out(out_);
  write_header(next_page_, NodeKind::kMeta, 0, 1, out);
  for (const std::uint32_t each : {kMagic, kFormatVersion, layout_.page_bytes, 0U}) out.u32(each);
  for (const auto each : {root_page_, std::uint64_t{0}, kNoFreeList, pages_, transaction})
    out.u64(each);
  out.u64(meta_checksum(ByteView(out_).subspan(begin)));
  end_node();
}

Writer::Child Writer::write_leaf(const Leaf& leaf, std::uint32_t flags) {
  Child written{leaf.data.substr(0, leaf.sizes.empty() ? 0 : leaf.sizes[0].first), next_page_};
  const std::uint64_t pages = pages_for(leaf.bytes());
  // Reserves the exact size, because a large value could otherwise double the capacity of out_.
  out_.reserve(out_.size() + pages * layout_.page_bytes);
  ByteWriter out(out_);
  write_header(next_page_, NodeKind::kLeaf, leaf.sizes.size(), pages, out);
  std::size_t offset = leaf.sizes.size() * kElementBytes;
  for (const auto& [key, value] : leaf.sizes) {
    for (const auto each : {flags, static_cast<std::uint32_t>(offset), key, value}) out.u32(each);
    offset = offset + key + value - kElementBytes;
  }
  out.bytes(as_bytes(leaf.data));
  end_node();
  return written;
}

Writer::Child Writer::write_branch(std::span<const Child> children) {
  Child written{children.front().first_key, next_page_};
  std::string keys;
  for (const Child& each : children) keys += each.first_key;
  std::size_t offset = children.size() * kElementBytes;
  ByteWriter out(out_);
  write_header(next_page_, NodeKind::kBranch, children.size(), pages_for(offset + keys.size()),
               out);
  for (const auto& [key, page] : children) {
    out.u32(static_cast<std::uint32_t>(offset));
    out.u32(static_cast<std::uint32_t>(key.size()));
    out.u64(page);
    offset = offset + key.size() - kElementBytes;
  }
  out.bytes(as_bytes(keys));
  end_node();
  return written;
}

// Writes all branch levels above `level`, and returns the root's page. The children are spread
// evenly over the branches, because bbolt fails on a branch with only one child.
std::uint64_t Writer::write_branches(std::vector<Child> level) {
  while (level.size() > 1) {
    std::vector<Child> parents;
    for (std::span<const Child> rest = level; !rest.empty();) {
      const std::size_t count = divide_up(rest.size(), divide_up(rest.size(), layout_.fan_out));
      parents.push_back(write_branch(rest.first(count)));
      rest = rest.subspan(count);
    }
    level = std::move(parents);
  }
  return level.front().page;
}

}  // namespace vesper::net::bolt
