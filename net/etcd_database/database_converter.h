// Turns a backup's records into a database of etcd, for `etcdctl snapshot save`.
#pragma once

#include "core/service/snapshot_converter.h"
#include "net/etcd_database/database_writer.h"

namespace vesper::net::etcd::database {

class Converter final : public service::SnapshotConverter {
 public:
  explicit Converter(const bolt::Layout& layout = {}) : layout_(layout) {}

  void feed(const node::BackupPart& part) override {
    if (part.head) writer_.emplace(*part.head, part.size, layout_);
    for (const kv::Record& each : part.records) writer_->add(each);
    for (const kv::Lease& each : part.leases) writer_->add(each);
    if (part.is_last) writer_->finish();
  }
  SharedBytes take() override { return writer_->file().take(limits::kSnapshotChunkBytes); }
  std::uint64_t left() const override { return writer_->file().left(); }

 private:
  const bolt::Layout layout_;
  std::optional<Writer> writer_;
};

}  // namespace vesper::net::etcd::database
