// Encodes a long watch response piece by piece, as the client reads it. Between two writes, an
// EventList keeps only its position in the events (core/service/unread_events.h), and no encoded
// copy of them. That position may be in the middle of a value.
#pragma once

#include "core/service/replies.h"
#include "net/api/etcd/fields.h"
#include "net/http/long_reply.h"

namespace vesper::net::etcd {

// Appends a whole element of WatchResponse.events.
void write_event(const kv::Event& event, const FieldOutput& to);

// Lets all watchers of an event share its encoding.
class EventTexts;
std::shared_ptr<EventTexts> make_event_texts();

class EventList final : public LongReply {
 public:
  // `start` and `end`: the text around the events. Requires: message.unread.
  EventList(bool is_json, std::string start, const service::WatchEvents& message, std::string end,
            std::shared_ptr<EventTexts> texts);

  bool measure() override;
  std::size_t left() const override { return left_; }
  void write(std::size_t bytes, std::string& out) override;
  std::size_t memory() const override { return sizeof *this + sizeof *events_ + start_.size(); }
  bool is_lost() const override { return events_->is_lost(); }

 private:
  const bool is_json_;
  std::string start_;
  const std::string end_;
  const std::shared_ptr<EventTexts> texts_;  // may be null
  const std::shared_ptr<service::UnreadEvents> events_;
  const std::size_t count_;
  std::optional<service::UnreadEvents::Position> ahead_;  // at the first unmeasured event
  std::size_t measured_ = 0;
  std::size_t written_ = 0;
  std::size_t offset_ = 0;  // in the text of the next event
  std::size_t left_;
};

}  // namespace vesper::net::etcd
