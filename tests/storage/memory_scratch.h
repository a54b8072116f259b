// A scratch file in memory, which counts what is read.
#pragma once

#include <algorithm>

#include "core/offline/external_sort.h"

namespace vesper::node {

struct MemoryScratch final : ScratchFile {
  std::vector<std::byte> content;
  std::size_t capacity = SIZE_MAX;
  std::size_t bytes_read = 0;

  Status write(std::uint64_t offset, ByteView bytes) override {
    if (offset + bytes.size() > capacity) return Error{ErrorCode::kNoSpace, "full"};
    content.resize(std::max(content.size(), offset + bytes.size()));
    std::copy(bytes.begin(), bytes.end(), content.data() + offset);
    return {};
  }
  Status read(std::uint64_t offset, std::span<std::byte> to) override {
    VESPER_CHECK(offset + to.size() <= content.size());
    std::copy_n(content.data() + offset, to.size(), to.begin());
    bytes_read += to.size();
    return {};
  }
};

}  // namespace vesper::node
