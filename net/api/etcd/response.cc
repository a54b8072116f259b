#include "net/api/etcd/response.h"

#include "core/store/work.h"

namespace vesper::net::etcd {

constexpr std::size_t kMeasuredAtOnce = 512;  // records
constexpr std::size_t kPrefetchedRecords = 8;

namespace {

// In protobuf, this comes before a nested message.
std::string prefix_of(const Field& field, std::size_t length) {
  std::string prefix;
  FieldOutput{false, prefix}.begin_bytes(field, length);
  return prefix;
}

// The processor's own prefetcher needs a few misses in each page before it helps to copy a value.
// Inlined, because g++ may drop the call of a function that only prefetches.
[[gnu::always_inline]] inline void prefetch_first_page(const kv::Record& record) {
  constexpr std::size_t kLineBytes = 64;
  constexpr std::size_t kPageBytes = 4096;
  const ByteView bytes = record.encoded();
  for (std::size_t at = 0; at < std::min(bytes.size(), kPageBytes); at += kLineBytes)
    __builtin_prefetch(&bytes[at]);
}

}  // namespace

// --- The frame ---

class Response::FrameWriter {
 public:
  explicit FrameWriter(Response& response)
      : response_(response), to_{response.encoding_ == Encoding::kJson, response.frame_} {}

  // Returns the length of the whole response.
  std::size_t write() {
    to_.out.reserve(64);
    to_.json("{");
    if (response_.outcome_->revision != 0)
      to_.header(response_.responder_, response_.outcome_->revision);
    std::visit([this](const auto& each) { this->fields(each); }, next_part());
    to_.json("}");
    return size();
  }

 private:
  const kv::Part& next_part() { return response_.outcome_->parts.at(part_++); }
  std::size_t size() const { return to_.out.size() + gap_bytes_; }

  // One message, or one element of a list.
  template <class Content>
  void nest(const Field& field, Content content) {
    if (to_.is_json) return to_.message(field, content);
    const std::size_t offset = to_.out.size();
    const std::size_t begin = size();
    const std::size_t first_gap = gap_;
    content();
    const std::string prefix = prefix_of(field, size() - begin);
    to_.out.insert(offset, prefix);
    for (std::size_t i = first_gap; i < gap_; ++i) response_.gaps_[i].offset += prefix.size();
  }

  void gap() {
    Gap& next = response_.gaps_[gap_++];
    const bool is_list = next.field->type == Type::kList;
    if (to_.is_json) to_.name(*next.field);
    if (is_list) to_.json("[");
    next.offset = to_.out.size();
    gap_bytes_ += next.bytes;
    if (is_list) to_.json("]");
  }

  void fields(const kv::Ranged& part) {
    if (!part.records.empty()) gap();
    to_.number(kRangeResponse["more"], part.has_more);
    to_.number(kRangeResponse["count"], part.count);
  }
  void fields(const kv::Written& part) {
    if (part.previous) gap();
  }
  void fields(const kv::Deleted& part) {
    to_.number(kDeleteResponse["deleted"], part.count);
    if (!part.previous.empty()) gap();
  }
  void fields(const kv::Granted& part) {
    to_.number(kLeaseResponse["ID"], part.lease);
    to_.number(kLeaseResponse["TTL"], part.seconds);
  }
  void fields(const kv::Done&) {}
  void fields(const kv::Decided& part) {
    to_.number(kTxnResponse["succeeded"], part.succeeded);
    if (part.operations == 0) return;
    const Field& list = kTxnResponse["responses"];
    to_.begin_list(list);
    for (std::size_t i = 0; i < part.operations; ++i)
      nest(list, [this] { operation(next_part()); });
    to_.json("]");
  }

  void operation(const kv::Part& part) {
    if (const auto* found = std::get_if<kv::Ranged>(&part)) {
      operation(kResponseOp["response_range"], *found, found->revision);
    } else if (const auto* put = std::get_if<kv::Written>(&part)) {
      operation(kResponseOp["response_put"], *put, put->revision);
    } else if (const auto* gone = std::get_if<kv::Deleted>(&part)) {
      operation(kResponseOp["response_delete_range"], *gone, gone->revision);
    } else {
      operation(kResponseOp["response_txn"], std::get<kv::Decided>(part), 0);
    }
  }
  template <class Part>
  void operation(const Field& field, const Part& part, kv::Revision revision) {
    nest(field, [&] {
      to_.header({}, revision);
      fields(part);
    });
  }

  Response& response_;
  FieldOutput to_;
  std::size_t part_ = 0;
  std::size_t gap_ = 0;
  std::size_t gap_bytes_ = 0;
};

// --- The records ---

Response::Response(Encoding encoding, Responder responder, std::shared_ptr<kv::Outcome> outcome)
    : encoding_(encoding), responder_(responder), outcome_(std::move(outcome)) {
  for (kv::Part& part : outcome_->parts) {
    Gap gap;
    if (auto* found = std::get_if<kv::Ranged>(&part)) {
      gap = {&kRangeResponse["kvs"], found->records, found->keys_only};
    } else if (auto* gone = std::get_if<kv::Deleted>(&part)) {
      gap = {&kDeleteResponse["prev_kvs"], gone->previous};
    } else if (auto* put = std::get_if<kv::Written>(&part); put != nullptr && put->previous) {
      gap = {&kPutResponse["prev_kv"], {&put->previous, 1}};
    }
    if (!gap.records.empty()) gaps_.push_back(gap);
    records_ += gap.records.size();
  }
}

ListedRecord Response::current_record() const {
  const Gap& gap = gaps_[gap_];
  return {*gap.field, gap.records[record_], gap.keys_only, record_ == 0};
}

void Response::next_record() {
  if (++record_ < gaps_[gap_].records.size()) return;
  record_ = 0;
  ++gap_;
}

bool Response::measure() {
  if (left_) return true;
  for (kv::Work work(kMeasuredAtOnce); gap_ < gaps_.size(); next_record(), work.spend()) {
    if (!work.is_left()) return false;
    Gap& gap = gaps_[gap_];
    if (record_ + kPrefetchedRecords < gap.records.size()) {
      // A record's numbers lie behind its value.
      const std::string_view value = gap.records[record_ + kPrefetchedRecords].value();
      __builtin_prefetch(value.data() + value.size());
    }
    gap.bytes += current_record().size(encoding_);
    shared_ += gap.records[record_].memory();
  }
  gap_ = 0;
  left_ = FrameWriter(*this).write();
  return true;
}

std::size_t Response::memory() const {
  // Lists that grow by doubling have unused room.
  return records_ * sizeof(kv::Record) * 3 / 2 + frame_.size();
}

void Response::write(std::size_t bytes, io::Output out) {
  const std::size_t begin = out.size();
  const FieldOutput to{encoding_ == Encoding::kJson, out.text()};
  while (out.size() - begin < bytes) {
    const std::size_t until = gap_ < gaps_.size() ? gaps_[gap_].offset : frame_.size();
    if (until > frame_written_) to.out.append(frame_, frame_written_, until - frame_written_);
    frame_written_ = until;
    if (gap_ == gaps_.size()) break;
    const ListedRecord record = current_record();
    if (value_.empty()) {
      const Gap& gap = gaps_[gap_];
      if (!gap.keys_only && record_ + 1 < gap.records.size())
        prefetch_first_page(gap.records[record_ + 1]);
      record.write_head(to);
      value_ = record.value();
    }
    const std::size_t room = bytes - std::min(bytes, out.size() - begin);
    const std::string_view part = value_.substr(0, (room / 3 + 1) * 3);
    write_value(gaps_[gap_].records[record_], part, to.is_json, out);
    value_.remove_prefix(part.size());
    if (!value_.empty()) continue;
    record.write_tail(to);
    shared_ -= std::exchange(gaps_[gap_].records[record_], {}).memory();
    next_record();
  }
  VESPER_CHECK(out.size() - begin <= *left_);
  *left_ -= out.size() - begin;
  VESPER_CHECK(*left_ == 0 || gap_ < gaps_.size() || frame_written_ < frame_.size());
}

}  // namespace vesper::net::etcd
