#include "net/api/etcd/event_list.h"

namespace vesper::net::etcd {

// Limits on the work of one call to measure() or write(): the number of events measured, and the
// number of calls to UnreadEvents::read.
constexpr std::size_t kEventsAtOnce = 512;
constexpr int kReadsAtOnce = 32;

// The encoding of one event, with gaps where the new and the previous value belong. The values are
// not copied until write() outputs them.
class EventText {
 public:
  explicit EventText(bool is_json) : to_{is_json, text_} {}
  EventText(const EventText&) = delete;
  EventText& operator=(const EventText&) = delete;

  void set(const kv::Event& event, bool is_first) {
    text_.clear();
    gaps_ = {};
    to_.json(is_first ? "{" : ",{");
    to_.number(kEvent["type"], event.change.is_deletion());
    add(kEvent["kv"], event.record(), gaps_[0]);
    gaps_[1].offset = text_.size();
    if (event.previous) add(kEvent["prev_kv"], event.previous, gaps_[1]);
    const std::size_t inserted = close(kWatchResponse["events"], 0, size());
    for (Gap& gap : gaps_) gap.offset += inserted;
  }

  std::size_t size() const {
    return text_.size() + size_of(gaps_[0].value) + size_of(gaps_[1].value);
  }

  // Appends the encoding from its byte `offset` on, until `out` has about `end` bytes. Returns the
  // offset at which to continue.
  std::size_t write(std::size_t offset, std::size_t end, std::string& out) const {
    const std::size_t before = out.size();
    std::size_t skipped = offset;
    const auto append = [&](std::string_view part, bool is_base64) {
      const std::size_t length = is_base64 ? base64_size(part.size()) : part.size();
      const std::size_t from = std::min(skipped, length);
      skipped -= from;
      if (from == length || out.size() >= end) return;
      const std::size_t room = std::min(end - out.size(), length);
      if (is_base64) return append_base64(part.substr(from / 4 * 3, (room + 3) / 4 * 3), out);
      out += part.substr(from, room);
    };
    const std::string_view text = text_;
    std::size_t at = 0;
    for (const Gap& gap : gaps_) {
      append(text.substr(at, gap.offset - at), false);
      append(gap.value, to_.is_json);
      at = gap.offset;
    }
    append(text.substr(at), false);
    return offset + out.size() - before;
  }

 private:
  struct Gap {
    std::size_t offset = 0;
    std::string_view value;
  };

  std::size_t size_of(std::string_view value) const {
    return to_.is_json ? base64_size(value.size()) : value.size();
  }

  void add(const Field& field, const kv::Record& record, Gap& gap) {
    const kv::KeyValue all = record.fields();
    const std::size_t start = text_.size();
    if (to_.is_json) to_.name(field);
    to_.json("{");
    to_.before_value(all);
    if (!all.value.empty()) to_.begin_bytes(kKeyValue["value"], all.value.size());
    gap = {text_.size(), all.value.empty() ? std::string_view() : all.value};
    if (!all.value.empty()) to_.end_bytes();
    to_.number(kKeyValue["lease"], all.lease);
    gap.offset += close(field, start, text_.size() - start + all.value.size());
  }

  // Ends the nested message that begins at `start`. In protobuf, inserts the tag and length there.
  // Returns the number of bytes inserted.
  std::size_t close(const Field& field, std::size_t start, std::size_t length) {
    std::string prefix;
    to_.is_json ? to_.json("}") : FieldOutput{false, prefix}.begin_bytes(field, length);
    text_.insert(start, prefix);
    return prefix.size();
  }

  std::string text_;
  const FieldOutput to_;
  std::array<Gap, 2> gaps_;
};

namespace {

bool is_same(const kv::Record& one, const kv::Record& other) {
  return one && other ? one.key().data() == other.key().data() : !one && !other;
}

}  // namespace

// Caches the protobuf encodings of recent events. Only short events are cached, because the cache
// keeps their records in memory.
class EventTexts {
 public:
  // Valid until the next call. Nullptr: the event is too long.
  const EventText* of(const kv::Event& event) {
    if (std::max(event.memory(), event.change.record.memory()) > kEventBytes) return nullptr;
    Slot& slot = slots_[event.change.record.hash() % slots_.size()];
    if (!is_same(slot.event.change.record, event.change.record) ||
        slot.event.change.deleted_at != event.change.deleted_at ||
        !is_same(slot.event.previous, event.previous)) {
      slot.event = event;
      slot.text.set(event, false);
    }
    return &slot.text;
  }

 private:
  static constexpr std::size_t kEventBytes = 4096;
  struct Slot {
    kv::Event event;
    EventText text{false};
  };
  std::array<Slot, 256> slots_;
};

std::shared_ptr<EventTexts> make_event_texts() {
  return std::make_shared<EventTexts>();
}

namespace {

const EventText& text_of(const kv::Event& event, bool is_first, EventTexts* shared,
                         EventText& own) {
  if (const EventText* const known = shared ? shared->of(event) : nullptr) return *known;
  own.set(event, is_first);
  return own;
}

}  // namespace

void write_event(const kv::Event& event, const FieldOutput& to) {
  EventText text(to.is_json);
  text.set(event, to.out.ends_with('['));
  text.write(0, SIZE_MAX, to.out);
}

EventList::EventList(bool is_json, const Responder& responder, kv::Revision revision,
                     const service::WatchEvents& first, std::shared_ptr<EventTexts> texts)
    : is_json_(is_json),
      responder_(responder),
      id_(first.id),
      texts_(is_json ? nullptr : std::move(texts)),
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
  EventText own(is_json_);
  kv::Work work(kEventsAtOnce);
  for (int i = 0; i < kReadsAtOnce && measured_ < count_ && work.is_left(); ++i) {
    const auto take = [&](const kv::Event& event) {
      if (measured_ == count_ || !work.is_left()) return false;
      left_ += text_of(event, measured_++ == 0, texts_.get(), own).size();
      events_->count_progress(event.memory());
      work.spend();
      work.spend_bytes(event.key().size());
      return true;
    };
    events_->read(*ahead_, std::cref(take));  // std::cref avoids an allocation
  }
  return measured_ == count_;
}

void EventList::write(std::size_t bytes, std::string& out) {
  const std::size_t before = out.size();
  const auto wants_more = [&] { return written_ < count_ && out.size() < before + bytes; };
  out += start_;
  start_.clear();
  EventText own(is_json_);
  for (int i = 0; i < kReadsAtOnce && wants_more(); ++i) {
    const auto take = [&](const kv::Event& event) {
      if (!wants_more()) return false;
      const EventText& text = text_of(event, written_ == 0, texts_.get(), own);
      offset_ = text.write(offset_, before + bytes, out);
      if (offset_ < text.size()) return false;
      offset_ = 0;
      ++written_;
      return true;
    };
    events_->read(events_->next(), std::cref(take));
  }
  if (written_ == count_) out += end();
  VESPER_CHECK(out.size() - before <= left_);
  left_ -= out.size() - before;
  events_->count_progress(out.size() - before);
}

}  // namespace vesper::net::etcd
