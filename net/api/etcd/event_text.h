// Encodes an event once for all its watchers. An EventText has gaps where the new and the previous
// value belong, so the cache keeps no value in memory. Calls owns the cache.
#pragma once

#include "core/store/change_reader.h"
#include "net/etcd_messages/fields.h"
#include "net/io/output.h"

namespace vesper::net::etcd {

// One element of WatchResponse.events.
class EventText {
 public:
  void set(const kv::Event& event, bool is_json);

  // The offset at which the element begins. In JSON, the first element of a list skips the comma.
  std::size_t begin(bool is_first) const { return is_json_ && is_first ? 1 : 0; }
  std::size_t end() const { return text_.size() + gaps_[0].bytes + gaps_[1].bytes; }
  // Appends the encoding from its byte `offset` on, until `out` has about `limit` bytes. Returns
  // the offset at which to continue. Requires: `event` is the one that was set.
  std::size_t write(const kv::Event& event, std::size_t offset, std::size_t limit,
                    io::Output out) const;

 private:
  struct Gap {
    std::size_t offset = 0;
    std::size_t bytes = 0;  // of the encoded value
  };

  Gap add(const Field& field, const kv::Record& record);
  std::size_t close(const Field& field, std::size_t start, std::size_t length);

  bool is_json_ = false;
  std::string text_;
  std::array<Gap, 2> gaps_;
};

// Caches the encodings of recent events.
class EventTexts {
 public:
  // The result is valid until the next call.
  const EventText& of(const kv::Event& event, bool is_json);

 private:
  // Recognizes a record without keeping it alive. Its address alone could be used again.
  struct RecordId {
    const void* address = nullptr;
    kv::Revision revision = 0;
    std::uint64_t hash = 0;
    bool operator==(const RecordId&) const = default;
  };
  struct EventId {
    RecordId record;
    RecordId previous;
    kv::Revision deleted_at = 0;
    bool is_json = false;
    bool operator==(const EventId&) const = default;
  };
  struct Slot {
    EventId id;
    EventText text;
  };

  Slot& slot_for(const kv::Event& event, const EventId& id);

  // Watchers that lag get their messages in turn, so there is room for two messages.
  std::array<Slot, 2048> slots_;
  Slot of_long_key_;  // so that the other slots stay small
};

}  // namespace vesper::net::etcd
