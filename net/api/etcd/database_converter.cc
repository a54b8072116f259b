#include "net/api/etcd/database_converter.h"

namespace vesper::net::etcd::database {

Status Converter::feed(ByteView blocks) {
  wanted_.reset();
  return reader_.feed(blocks);
}

bool Converter::needs_item() const {
  if (wanted_ || has_all_) return false;
  return !writer_ || writer_->file().ready() < limits::kSnapshotChunkBytes;
}

Result<SharedBytes> Converter::take() {
  using node::FlatReader;
  for (kv::Work work(limits::kSliceKeys); work.is_left() && needs_item(); work.spend()) {
    const Result<FlatReader::Item> next = reader_.next();
    if (!next.ok()) return next.error();
    const FlatReader::Item& item = next.value();
    if (const auto* needs = std::get_if<FlatReader::NeedsBlocks>(&item)) {
      wanted_ = needs->offset;
    } else if (std::holds_alternative<FlatReader::HasHead>(item)) {
      writer_.emplace(reader_.head(), reader_.size(), layout_);
    } else if (const auto* record = std::get_if<kv::Record>(&item)) {
      writer_->add(*record);
    } else if (const auto* lease = std::get_if<kv::Lease>(&item)) {
      writer_->add(*lease);
    } else {
      writer_->file().finish();
      has_all_ = true;
    }
  }
  return writer_ ? writer_->file().take(limits::kSnapshotChunkBytes) : SharedBytes();
}

}  // namespace vesper::net::etcd::database
