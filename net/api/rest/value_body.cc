#include "net/api/rest/value_body.h"

namespace vesper::net::api {

namespace {

class ScannedValue final : public LongReply {
 public:
  ScannedValue(kv::Record record, ValueTypes& types) : record_(std::move(record)), types_(types) {}

  bool measure() override {
    if (type_ == nullptr) type_ = types_.find(record_, scan_);
    return type_ != nullptr;
  }
  const char* content_type() const override { return type_; }
  std::size_t left() const override { return unwritten_.size(); }
  void write(std::size_t bytes, io::Output out) override {
    const std::string_view piece = unwritten_.substr(0, bytes);
    out.text() += piece;
    unwritten_.remove_prefix(piece.size());
  }
  std::size_t memory() const override { return sizeof *this; }
  std::optional<std::size_t> shared_memory() const override { return record_.memory(); }

 private:
  const kv::Record record_;
  ValueTypes& types_;
  Utf8Scan scan_;
  const char* type_ = nullptr;
  std::string_view unwritten_ = record_.value();
};

}  // namespace

// Each reader has a scan of its own, so that two values which compete for a slot both get on.
const char* ValueTypes::find(const kv::Record& record, Utf8Scan& scan) {
  constexpr std::size_t kSlots = 4096;
  constexpr std::size_t kShortBytes = 1024;  // a scan of these costs no more than a look-up
  if (record.form() == kv::Form::kJson) return "application/json";
  Slot* slot = nullptr;
  if (record.value().size() > kShortBytes) {
    slots_.resize(kSlots);
    slot = &slots_[record.hash() % kSlots];
    if (slot->hash == record.hash() && slot->scan.passed() > scan.passed()) scan = slot->scan;
  }
  kv::Work work(kStepWork);
  const bool is_known = scan.advance(record.value(), work);
  if (slot != nullptr) *slot = {record.hash(), scan};
  if (!is_known) return nullptr;
  return scan.is_text() ? "text/plain; charset=utf-8" : "application/octet-stream";
}

std::unique_ptr<LongReply> value_of_unknown_type(kv::Record record, ValueTypes& types) {
  return std::make_unique<ScannedValue>(std::move(record), types);
}

}  // namespace vesper::net::api
