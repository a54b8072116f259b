#include "net/api/rest/event_text.h"

#include <fmt/format.h>

#include "net/api/rest/item_text.h"

namespace vesper::net::api {

namespace {

class EventWriter {
 public:
  // Appends the next part of the change. False: call append() again with the same change.
  bool append(const kv::Event& event, kv::Work& work, std::string& out) {
    if (!std::exchange(has_begun_, true)) begin_change(event, out);
    if (!item_.append(event.change.record, event.change.is_deletion(), work, out)) return false;
    has_begun_ = false;
    out += '}';
    return true;
  }
  void end_event(std::string& out) {
    if (std::exchange(revision_, 0) != 0) out += "]}\n\n";
  }

 private:
  void begin_change(const kv::Event& event, std::string& out) {
    if (event.revision() == revision_) {
      out += ',';
    } else {
      end_event(out);
      revision_ = event.revision();
      out.append("id: ")
          .append(fmt::format_int(revision_).c_str())
          .append("\ndata: {\"changes\":[");
    }
    out += '{';
  }

  kv::Revision revision_ = 0;  // of the event that has begun; 0: none
  bool has_begun_ = false;     // a change
  ItemText item_;
};

// Each piece is a message of its own for the stream, so no length has to be computed in advance.
class EventPieces final : public LongReply {
 public:
  explicit EventPieces(const service::WatchEvents& message)
      : events_(message.unread), unwritten_(message.events.size()) {}

  bool measure() override {
    kv::Work work(kStepWork - std::min<std::uint64_t>(kStepWork, piece_.size()));
    const auto take = [&](const kv::Event& event) {
      if (unwritten_ == 0 || !work.is_left() || !writer_.append(event, work, piece_)) return false;
      if (--unwritten_ == 0) writer_.end_event(piece_);
      return true;
    };
    events_->read(events_->next(), std::cref(take));
    return !piece_.empty();
  }
  std::size_t left() const override { return piece_.size(); }
  void write(std::size_t /*bytes*/, io::Output out) override {
    events_->count_progress(piece_.size());
    out.text() += std::exchange(piece_, {});
  }
  bool begin_next() override { return unwritten_ > 0; }
  std::size_t memory() const override { return sizeof *this + sizeof *events_; }
  bool is_lost() const override { return events_->is_lost(); }

 private:
  const std::shared_ptr<service::UnreadEvents> events_;
  std::size_t unwritten_;
  EventWriter writer_;
  std::string piece_;
};

}  // namespace

std::string short_events(const service::WatchEvents& message) {
  std::string text;
  text.reserve(message.memory);
  EventWriter writer;
  kv::Work work = kv::Work::unlimited();
  for (const kv::Event& event : message.events) writer.append(event, work, text);
  writer.end_event(text);
  return text;
}

std::unique_ptr<LongReply> long_events(const service::WatchEvents& message) {
  return std::make_unique<EventPieces>(message);
}

}  // namespace vesper::net::api
