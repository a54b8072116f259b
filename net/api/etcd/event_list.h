// Encodes a watcher's messages piece by piece, as the client reads them. Between two writes, an
// EventList keeps only its position in the events (core/service/unread_events.h), and no encoded
// copy of them. That position may be in the middle of a value.
#pragma once

#include "core/service/replies.h"
#include "net/api/etcd/event_text.h"
#include "net/http/long_reply.h"

namespace vesper::net::etcd {

class EventList final : public LongReply {
 public:
  // What the list stores for each message, instead of the events themselves.
  struct Envelope {
    kv::Revision revision = 0;
    std::uint32_t events = 0;
    bool is_fragment = false;
  };

  // Requires: first.unread is not null.
  EventList(bool is_json, const Responder& responder, kv::Revision revision,
            const service::WatchEvents& first, std::shared_ptr<EventTexts> texts);
  // Appends a message. Returns false and adds nothing if `message.unread` differs from the
  // constructor's `first.unread`.
  bool add(kv::Revision revision, const service::WatchEvents& message);

  bool measure() override;
  std::size_t left() const override { return left_; }
  void write(std::size_t bytes, io::Output out) override;
  bool begin_next() override;
  std::size_t memory() const override { return sizeof *this + sizeof *events_ + start_.size(); }
  bool is_lost() const override { return events_->is_lost(); }

 private:
  std::string_view end() const { return is_json_ ? "]}}\n" : ""; }

  const bool is_json_;
  const Responder responder_;
  const node::WatchId id_;
  const std::shared_ptr<EventTexts> texts_;
  const std::shared_ptr<service::UnreadEvents> events_;
  std::vector<Envelope> envelopes_;
  std::size_t begun_ = 0;  // how many of envelopes_ have been started
  // The remaining fields describe the message that is being written.
  std::string start_;  // the text before its events
  std::size_t count_ = 0;
  std::optional<service::UnreadEvents::Position> ahead_;  // at the first unmeasured event
  std::size_t measured_ = 0;
  std::size_t written_ = 0;
  std::size_t offset_ = 0;  // how many bytes of the current event's encoding are written
  std::size_t left_ = 0;
};

}  // namespace vesper::net::etcd
