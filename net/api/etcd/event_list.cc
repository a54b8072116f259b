#include "net/api/etcd/event_list.h"

namespace vesper::net::etcd {

// Limits on the work of one call to measure() or write(): the number of events measured, and the
// number of calls to UnreadEvents::read.
constexpr std::size_t kEventsAtOnce = 512;
constexpr int kReadsAtOnce = 32;

EventList::EventList(bool is_json, const Responder& responder, kv::Revision revision,
                     const service::WatchEvents& first, std::shared_ptr<EventTexts> texts)
    : is_json_(is_json),
      responder_(responder),
      id_(first.id),
      texts_(std::move(texts)),
      events_(first.unread) {
  add(revision, first);
  begin_next();
}

bool EventList::add(kv::Revision revision, const service::WatchEvents& message) {
  if (message.unread != events_) return false;
  envelopes_.push_back(
      {revision, static_cast<std::uint32_t>(message.events.size()), message.is_fragment});
  return true;
}

bool EventList::begin_next() {
  if (begun_ == envelopes_.size()) return false;
  const Envelope& next = envelopes_[begun_++];
  const FieldOutput to{is_json_, start_};
  to.json(R"({"result":{)");
  to.header(responder_, next.revision);
  to.number(kWatchResponse["watch_id"], id_);
  to.number(kWatchResponse["fragment"], next.is_fragment);
  to.begin_list(kWatchResponse["events"]);
  count_ = next.events;
  measured_ = written_ = 0;
  ahead_.reset();
  left_ = start_.size() + end().size();
  return true;
}

bool EventList::measure() {
  if (!ahead_) ahead_ = events_->next();
  kv::Work work(kEventsAtOnce);
  for (int i = 0; i < kReadsAtOnce && measured_ < count_ && work.is_left(); ++i) {
    const auto take = [&](const kv::Event& event) {
      if (measured_ == count_ || !work.is_left()) return false;
      const EventText& text = texts_->of(event, is_json_);
      left_ += text.end() - text.begin(measured_++ == 0);
      events_->count_progress(event.memory());
      work.spend();
      work.spend_bytes(event.key().size());
      return true;
    };
    events_->read(*ahead_, std::cref(take));  // std::cref avoids an allocation
  }
  return measured_ == count_;
}

void EventList::write(std::size_t bytes, io::Output out) {
  const std::size_t before = out.size();
  const auto wants_more = [&] { return written_ < count_ && out.size() < before + bytes; };
  out.text() += start_;
  start_.clear();
  for (int i = 0; i < kReadsAtOnce && wants_more(); ++i) {
    const auto take = [&](const kv::Event& event) {
      if (!wants_more()) return false;
      const EventText& text = texts_->of(event, is_json_);
      offset_ =
          text.write(event, std::max(offset_, text.begin(written_ == 0)), before + bytes, out);
      if (offset_ < text.end()) return false;
      offset_ = 0;
      ++written_;
      return true;
    };
    events_->read(events_->next(), std::cref(take));
  }
  if (written_ == count_) out.text() += end();
  VESPER_CHECK(out.size() - before <= left_);
  left_ -= out.size() - before;
  events_->count_progress(out.size() - before);
}

}  // namespace vesper::net::etcd
