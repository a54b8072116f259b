// Measures which key prefixes take the most memory. RoomMeter scans the keys in short slices, and
// starts a scan only when ask() is called.
#pragma once

#include <string>

#include "core/store/table.h"
#include "net/api/top/heaviest.h"
#include "net/loop/event_loop.h"

namespace vesper::net::top {

struct PrefixRoom {
  std::string prefix;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;  // live records' memory, as counted against the store's limit
  std::uint64_t history_bytes = 0;

  std::uint64_t all_bytes() const { return bytes + history_bytes; }
  void add(const PrefixRoom& other);
};

struct Room {
  PrefixRoom total;
  std::vector<PrefixRoom> prefixes;  // the largest first
};

class RoomMeter {
 public:
  static constexpr std::uint64_t kSliceRecords = 2048;

  // Returns nullptr while a scan is in progress; ask again later. A result is cached for much
  // longer than its scan took.
  const Room* ask(LoopTime now);
  LoopTime next_slice() const { return walk_ ? walk_->next_slice : kNever; }
  // Requires: next_slice() <= now. The table may change or be replaced between two slices.
  void take_slice(const kv::Table& table, LoopTime now);

 private:
  struct Walk {
    LoopTime began;
    LoopTime next_slice;
    std::string next_key;
    PrefixRoom total;
    Heaviest<PrefixRoom> prefixes;
  };

  std::optional<Walk> walk_;
  Room result_;
  LoopTime fresh_until_;
};

}  // namespace vesper::net::top
