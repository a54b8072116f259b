#include "net/api/etcd/range_stream.h"

namespace vesper::net::etcd {

// The target size of a message, well below the 4 MiB that most clients accept. A longer record gets
// a message of its own.
constexpr std::uint64_t kRangeMessageBytes = std::uint64_t{1536} * 1024;

RangeStream::RangeStream(Responder responder, std::shared_ptr<kv::Outcome> outcome)
    : responder_(responder),
      outcome_(std::move(outcome)),
      all_(std::get<kv::Ranged>(outcome_->parts.front())) {
  take_message();
}

void RangeStream::take_message() {
  // The previous message's records are released only now that they are sent, because the service
  // measures the memory of an unsent reply by the records that remain in outcome_.
  for (; sent_ < taken_; ++sent_) all_.records[sent_] = {};
  kv::Ranged part{.keys_only = all_.keys_only};
  for (std::uint64_t bytes = 0; !is_last(); ++taken_) {
    const kv::Record& record = all_.records[taken_];
    bytes += record.memory() - (all_.keys_only ? record.value().size() : 0);
    if (bytes > kRangeMessageBytes && !part.records.empty()) break;
    part.records.push_back(record);
  }
  auto outcome = std::make_shared<kv::Outcome>();
  if (is_last()) {
    outcome->revision = outcome_->revision;
    part.count = all_.count;
    part.has_more = all_.has_more;
  }
  outcome->parts.emplace_back(std::move(part));
  message_.emplace(Encoding::kProtobuf, responder_, std::move(outcome));
  prefix_.reset();
}

bool RangeStream::measure() {
  if (!message_->measure()) return false;
  if (!prefix_)
    FieldOutput{false, prefix_.emplace()}.begin_bytes(kRangeStreamField, message_->left());
  return true;
}

void RangeStream::write(std::size_t bytes, io::Output out) {
  out.text() += std::exchange(*prefix_, {});
  message_->write(bytes, out);
}

bool RangeStream::begin_next() {
  if (is_last()) return false;
  take_message();
  return true;
}

std::size_t RangeStream::memory() const {
  return all_.records.capacity() * sizeof(kv::Record) + message_->memory();
}

}  // namespace vesper::net::etcd
