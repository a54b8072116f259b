#include "net/api/etcd/database_converter.h"

namespace vesper::net::etcd::database {

bool Converter::needs_item() const {
  if (has_all_) return false;
  return !writer_ || writer_->file().ready() < limits::kSnapshotChunkBytes;
}

Result<Converter::Output> Converter::step(ByteView wanted_blocks) {
  using node::FlatReader;
  if (!wanted_blocks.empty()) VESPER_TRY(reader_.feed(wanted_blocks));
  Output output;
  while (!output.wanted && needs_item()) {
    const Result<FlatReader::Item> next = reader_.next();
    if (!next.ok()) return next.error();
    const FlatReader::Item& item = next.value();
    if (const auto* needs = std::get_if<FlatReader::NeedsBlocks>(&item)) {
      output.wanted = needs->offset;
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
  if (!writer_) return output;
  output.bytes = writer_->file().take(limits::kSnapshotChunkBytes);
  output.left = writer_->file().left();
  return output;
}

}  // namespace vesper::net::etcd::database
