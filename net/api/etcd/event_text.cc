#include "net/api/etcd/event_text.h"

#include "net/api/etcd/listed_record.h"

namespace vesper::net::etcd {

void EventText::set(const kv::Event& event, bool is_json) {
  is_json_ = is_json;
  text_.clear();
  const FieldOutput to{is_json, text_};
  to.json(",{");
  to.number(kEvent["type"], event.change.is_deletion());
  gaps_[0] = add(kEvent["kv"], event.record());
  gaps_[1] = event.previous ? add(kEvent["prev_kv"], event.previous) : Gap{text_.size()};
  const std::size_t inserted = close(kWatchResponse["events"], 0, end());
  for (Gap& gap : gaps_) gap.offset += inserted;
}

EventText::Gap EventText::add(const Field& field, const kv::Record& record) {
  const FieldOutput to{is_json_, text_};
  const kv::KeyValue all = record.fields();
  const std::size_t start = text_.size();
  if (is_json_) to.name(field);
  to.json("{");
  to.before_value(all);
  if (!all.value.empty()) to.begin_bytes(kKeyValue["value"], all.value.size());
  Gap gap{text_.size(), is_json_ ? base64_size(all.value.size()) : all.value.size()};
  if (!all.value.empty()) to.end_bytes();
  to.number(kKeyValue["lease"], all.lease);
  gap.offset += close(field, start, text_.size() - start + gap.bytes);
  return gap;
}

// Ends the nested message that begins at `start`. In protobuf, inserts the tag and length there.
// Returns the number of bytes inserted.
std::size_t EventText::close(const Field& field, std::size_t start, std::size_t length) {
  if (is_json_) {
    text_ += '}';
    return 0;
  }
  const ProtobufNumbers prefix(NumberField(field, length));
  text_.insert(start, prefix.text());
  return prefix.text().size();
}

std::size_t EventText::write(const kv::Event& event, std::size_t offset, std::size_t limit,
                             io::Output out) const {
  const std::size_t before = out.size();
  std::size_t skipped = offset;
  // Of the next `length` bytes of the encoding: the first that is due, and how many are.
  const auto due_of = [&](std::size_t length) {
    const std::size_t from = std::min(skipped, length);
    skipped -= from;
    return std::pair(from, std::min(limit - std::min(limit, out.size()), length - from));
  };
  const auto write_text = [&](std::size_t start, std::size_t stop) {
    const auto [from, count] = due_of(stop - start);
    if (count > 0) out.text().append(text_, start + from, count);
  };
  const auto fill = [&](const Gap& gap, const kv::Record& record) {
    const auto [from, count] = due_of(gap.bytes);
    if (count == 0) return;
    const std::string_view value = record.value();
    write_value(
        record,
        is_json_ ? value.substr(from / 4 * 3, (count + 3) / 4 * 3) : value.substr(from, count),
        is_json_, out);
  };
  write_text(0, gaps_[0].offset);
  fill(gaps_[0], event.change.record);
  write_text(gaps_[0].offset, gaps_[1].offset);
  fill(gaps_[1], event.previous);
  write_text(gaps_[1].offset, text_.size());
  return offset + out.size() - before;
}

// Consecutive revisions get consecutive slots, so that the events of one message do not displace
// each other. Further events of a revision, and further encodings of an event, go by their hash.
EventTexts::Slot& EventTexts::slot_for(const kv::Event& event, const EventId& id) {
  constexpr std::size_t kShortKeyBytes = 256;
  if (event.key().size() > kShortKeyBytes) return of_long_key_;
  Slot& first = slots_[static_cast<std::size_t>(event.revision()) % slots_.size()];
  const kv::Revision held = std::max(first.id.record.revision, first.id.deleted_at);
  if (first.id == id || held != event.revision()) return first;
  return slots_[(id.record.hash + id.previous.hash + (id.is_json ? 1 : 0)) % slots_.size()];
}

const EventText& EventTexts::of(const kv::Event& event, bool is_json) {
  const auto id_of = [](const kv::Record& record) {
    return record ? RecordId{record.key().data(), record.revision(), record.hash()} : RecordId();
  };
  const EventId id{id_of(event.change.record), id_of(event.previous), event.change.deleted_at,
                   is_json};
  Slot& slot = slot_for(event, id);
  if (slot.id != id) {
    if (&slot == &of_long_key_) std::exchange(slot, {});  // frees the previous key
    slot.id = id;
    slot.text.set(event, is_json);
  }
  return slot.text;
}

}  // namespace vesper::net::etcd
