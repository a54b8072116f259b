// The outcome of an operation as etcd's response, in protobuf or JSON. It is never made whole in
// memory. First the lists of records are measured. Then a frame is written: the response with a gap
// for each list. The records fill the gaps while the client reads, and are released.
#pragma once

#include <memory>

#include "core/store/operation.h"
#include "net/api/etcd/listed_record.h"
#include "net/http/long_reply.h"

namespace vesper::net::etcd {

class Response final : public LongReply {
 public:
  // An outcome of revision 0 gets no header.
  Response(Encoding encoding, Responder responder, std::shared_ptr<kv::Outcome> outcome);

  std::size_t records() const { return records_; }
  bool measure() override;
  std::size_t left() const override { return *left_; }
  void write(std::size_t bytes, io::Output out) override;
  std::size_t memory() const override;
  std::optional<std::size_t> shared_memory() const override {
    return left_ ? std::optional(shared_) : std::nullopt;
  }

 private:
  class FrameWriter;
  struct Gap {
    const Field* field = nullptr;
    std::span<kv::Record> records;  // not empty
    bool keys_only = false;
    std::size_t bytes = 0;
    std::size_t offset = 0;  // in the frame
  };

  ListedRecord current_record() const;
  void next_record();

  Encoding encoding_;
  Responder responder_;
  std::shared_ptr<kv::Outcome> outcome_;
  std::vector<Gap> gaps_;
  std::size_t records_ = 0;
  std::uint64_t shared_ = 0;  // the memory of the records that are measured and not written
  std::string frame_;
  std::optional<std::size_t> left_;
  // The current record, first to be measured and then to be written.
  std::size_t gap_ = 0;
  std::size_t record_ = 0;
  std::string_view value_;  // not written yet
  std::size_t frame_written_ = 0;
};

}  // namespace vesper::net::etcd
