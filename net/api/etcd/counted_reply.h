// Wraps a LongReply so that the service accounts for the reply's memory until the client has read
// it. When memory is short, the service may drop the reply (core/service/unread_results.h).
#pragma once

#include "core/service/service.h"
#include "net/http/long_reply.h"

namespace vesper::net::etcd {

class CountedReply final : public LongReply, private service::UnreadResults::Result {
 public:
  // `store_bytes`: the memory of all records in the store.
  CountedReply(std::unique_ptr<LongReply> reply, std::shared_ptr<const kv::Outcome> outcome,
               service::Service& service, std::size_t store_bytes)
      : Result(service.results(), service.freed(), std::move(outcome)),
        reply_(std::move(reply)),
        store_bytes_(store_bytes) {
    count();
  }

  bool measure() override {
    if (is_measured_) return true;
    is_measured_ = reply_->measure();
    count();
    return is_measured_;
  }
  const char* content_type() const override { return reply_->content_type(); }
  std::size_t left() const override { return reply_->left(); }
  void write(std::size_t bytes, io::Output out) override {
    reply_->write(bytes, out);
    if ((uncounted_ += bytes) >= kStepBytes) count();
  }
  bool begin_next() override {
    is_measured_ = false;
    return reply_->begin_next();
  }
  std::size_t memory() const override { return sizeof *this; }
  bool is_lost() const override { return reply_ == nullptr; }

 private:
  // The service is told of the client's progress only after this many bytes have been written.
  static constexpr std::size_t kStepBytes = std::size_t{32} * 1024;

  void count() {
    uncounted_ = 0;
    on_progress(reply_->memory(), reply_->shared_memory().value_or(store_bytes_));
  }
  void drop() override { reply_.reset(); }

  std::unique_ptr<LongReply> reply_;
  const std::size_t store_bytes_;
  std::size_t uncounted_ = 0;
  bool is_measured_ = false;
};

}  // namespace vesper::net::etcd
