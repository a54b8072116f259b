// The file format of bbolt, the database of etcd: named buckets, each a B+ tree of keys and values.
// Numbers are little-endian. Page N begins at N times the page size.
//
//   node     a header (u64 number of its first page, u16 kind, u16 count of elements, u32 count of
//            further pages), then the elements, then their keys and values
//   branch   a node whose elements are: u32 offset, u32 key size, u64 page of the child
//   leaf     a node whose elements are: u32 flags, u32 offset, u32 key size, u32 value size
//   bucket   a value in the root tree: u64 root page, u64 sequence. If the root page is 0, the
//            bucket's only leaf follows inline
//   meta     pages 0 and 1. A node's header, then u32 magic, u32 version, u32 page size, u32 flags,
//            the root tree as a bucket, u64 page of the free list, u64 count of pages,
//            u64 transaction id, u64 checksum
//
// An element's offset is the distance from the element to its key. A reader uses the valid meta
// page with the higher transaction id.
#pragma once

#include "core/base/bytes.h"

namespace vesper::net::bolt {

inline constexpr std::uint32_t kMagic = 0xed0cdaed;
inline constexpr std::uint32_t kFormatVersion = 2;
inline constexpr std::uint64_t kMetaPages = 2;
inline constexpr std::size_t kNodeHeaderBytes = 16;
inline constexpr std::size_t kElementBytes = 16;
inline constexpr std::size_t kBucketBytes = 16;
inline constexpr std::size_t kMetaSummedBytes = 56;
inline constexpr std::uint32_t kBucketFlag = 1;

enum class NodeKind : std::uint16_t { kBranch = 1, kLeaf = 2, kMeta = 4 };

// The checksum is the 64-bit FNV-1a hash of the meta page's other fields, without the node header.
inline std::uint64_t meta_checksum(ByteView page) {
  std::uint64_t sum = 0xcbf29ce484222325ULL;
  for (const std::byte each : page.subspan(kNodeHeaderBytes, kMetaSummedBytes))
    sum = (sum ^ static_cast<std::uint64_t>(each)) * 0x100000001b3ULL;
  return sum;
}

}  // namespace vesper::net::bolt
