// Turns a node's snapshot into a database of etcd, for `etcdctl snapshot save`. Blocking.
#pragma once

#include <memory>

#include "core/offline/flat_reader.h"
#include "net/api/etcd/database_writer.h"

namespace vesper::net::etcd::database {

class Converter {
 public:
  Converter(std::uint64_t file_bytes, std::size_t memory,
            std::unique_ptr<node::ScratchFile> scratch, const bolt::Layout& layout = {})
      : scratch_(std::move(scratch)), reader_(file_bytes, memory, *scratch_), layout_(layout) {}

  struct Output {
    SharedBytes bytes;                    // the next of the database; perhaps none
    std::uint64_t left = UINT64_MAX;      // after them; the highest number while it is unknown
    std::optional<std::uint64_t> wanted;  // the offset of the blocks for the next step
  };
  // Works until it has a chunk, or needs blocks of the snapshot. Errors: as FlatReader.
  Result<Output> step(ByteView wanted_blocks);

 private:
  bool needs_item() const;

  const std::unique_ptr<node::ScratchFile> scratch_;
  node::FlatReader reader_;
  const bolt::Layout layout_;
  std::optional<Writer> writer_;  // after the reader's first pass
  bool has_all_ = false;
};

}  // namespace vesper::net::etcd::database
