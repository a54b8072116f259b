// Turns a node's snapshot into a database of etcd, for `etcdctl snapshot save`.
#pragma once

#include "core/offline/flat_reader.h"
#include "core/service/snapshot_converter.h"
#include "net/api/etcd/database_writer.h"

namespace vesper::net::etcd::database {

class Converter final : public service::SnapshotConverter {
 public:
  Converter(std::uint64_t file_bytes, std::uint64_t memory, const bolt::Layout& layout = {})
      : reader_(file_bytes, memory), layout_(layout) {}

  std::optional<std::uint64_t> wanted() const override { return wanted_; }
  Status feed(ByteView blocks) override;
  Result<SharedBytes> take() override;
  std::uint64_t left() const override { return writer_->file().left(); }

 private:
  bool needs_item() const;

  node::FlatReader reader_;
  const bolt::Layout layout_;
  std::optional<Writer> writer_;  // after the reader's first pass
  std::optional<std::uint64_t> wanted_;
  bool has_all_ = false;
};

}  // namespace vesper::net::etcd::database
