// The body of a page of /kv, or of the results of /txn: a JSON text with items in its gaps. A long
// body is never whole in memory. It is written twice, in steps: first to learn its length, and then
// as fast as the client reads, which releases the records.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "core/store/operation.h"
#include "net/api/rest/item_text.h"
#include "net/http/long_reply.h"

namespace vesper::net::api {

class ItemList final : public LongReply {
 public:
  // The items of a gap are separated by commas.
  struct Gap {
    std::size_t offset = 0;         // in the frame
    std::span<kv::Record> records;  // of the outcome
  };
  // Requires: the gaps are in the order of their offsets.
  ItemList(std::string frame, std::vector<Gap> gaps, std::shared_ptr<kv::Outcome> outcome);

  // Takes the first step of measuring. Returns the whole text if that step has reached its end.
  std::optional<std::string> short_text();

  bool measure() override;
  std::size_t left() const override { return left_; }
  void write(std::size_t bytes, io::Output out) override;
  std::size_t memory() const override { return memory_; }
  std::optional<std::size_t> shared_memory() const override {
    return is_measured_ ? std::optional(shared_) : std::nullopt;
  }

 private:
  struct Place {
    std::size_t frame = 0;  // the bytes of the frame that are written
    std::size_t gap = 0;
    std::size_t record = 0;
    std::optional<ItemText> item;  // that has begun
  };

  // Appends the text from place_ on. True: the text is complete.
  bool append(kv::Work work, std::string& out);
  bool append_item(kv::Record& record, kv::Work& work, std::string& out);
  bool append_frame(std::size_t end, kv::Work& work, std::string& out);

  std::string frame_;
  std::vector<Gap> gaps_;
  std::shared_ptr<kv::Outcome> outcome_;
  std::size_t memory_;
  Place place_;
  bool is_measured_ = false;
  std::size_t left_ = 0;
  std::size_t shared_ = 0;  // the memory of the records that are measured and not written
};

}  // namespace vesper::net::api
