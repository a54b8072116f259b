// Encodes the result of one range request as the messages of KV.RangeStream, in protobuf. Only the
// last message has the header, `more` and `count`. All keys are read before the stream begins, so a
// later compaction does not end the stream.
#pragma once

#include "net/api/etcd/response.h"

namespace vesper::net::etcd {

class RangeStream final : public LongReply {
 public:
  // Requires: `outcome` is the outcome of a kv::Range.
  RangeStream(Responder responder, std::shared_ptr<kv::Outcome> outcome);

  bool measure() override;
  std::size_t left() const override { return prefix_->size() + message_->left(); }
  void write(std::size_t bytes, io::Output out) override;
  bool begin_next() override;
  std::size_t memory() const override;

 private:
  bool is_last() const { return taken_ == all_.records.size(); }
  void take_message();

  const Responder responder_;
  const std::shared_ptr<kv::Outcome> outcome_;
  kv::Ranged& all_;
  std::size_t taken_ = 0;  // how many of all_.records have been put into messages
  std::size_t sent_ = 0;
  std::optional<Response> message_;
  std::optional<std::string> prefix_;  // the tag and length of message_; set by measure()
};

}  // namespace vesper::net::etcd
