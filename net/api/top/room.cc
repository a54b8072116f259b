#include "net/api/top/room.h"

#include "core/base/hash.h"
#include "net/api/top/prefix.h"

namespace vesper::net::top {

namespace {

constexpr std::chrono::milliseconds kSliceInterval{1};
constexpr std::chrono::seconds kRoomFreshTime{2};  // the minimum time for which a result is cached
constexpr int kRestsPerWalk = 10;
// A key can have millions of versions, so the size of its history is estimated from this many.
constexpr std::size_t kSampledVersions = 64;

PrefixRoom room_of_key(const kv::Versions& key, const kv::Table& table, kv::Work& work) {
  const std::span<const kv::Record> older = key.older();
  const std::size_t samples = std::min(older.size(), kSampledVersions);
  work.spend(1 + samples);
  std::uint64_t history = 0;
  for (std::size_t i = 0; i < samples; ++i) history += older[i * older.size() / samples].memory();
  if (samples > 0) history = history * older.size() / samples;
  const std::uint64_t newest = key.newest().memory();
  if (!key.is_live() || table.is_swept(key.key())) return {.history_bytes = history + newest};
  return {.keys = 1, .bytes = newest, .history_bytes = history};
}

}  // namespace

void PrefixRoom::add(const PrefixRoom& other) {
  keys += other.keys;
  bytes += other.bytes;
  history_bytes += other.history_bytes;
}

const Room* RoomMeter::ask(LoopTime now) {
  if (now < fresh_until_) return &result_;
  if (!walk_) walk_ = Walk{.began = now, .next_slice = now};
  return nullptr;
}

void RoomMeter::take_slice(const kv::Table& table, LoopTime now) {
  kv::KeyTree::Place place = table.tree().find(walk_->next_key);
  for (kv::Work work(kSliceRecords); place.get() != nullptr && work.is_left(); place.advance()) {
    const PrefixRoom room = room_of_key(*place.get(), table, work);
    const std::string_view prefix = prefix_of(place.get()->key());
    const auto make = [&] { return PrefixRoom{std::string(prefix)}; };
    walk_->prefixes.add(hash64(as_bytes(prefix)), room.all_bytes(), make).add(room);
    walk_->total.add(room);
  }
  if (place.get() != nullptr) {
    walk_->next_key = place.get()->key();
    walk_->next_slice = now + kSliceInterval;
    return;
  }
  result_ = {walk_->total, walk_->prefixes.rows()};
  std::ranges::sort(result_.prefixes, std::greater(), &PrefixRoom::all_bytes);
  fresh_until_ = now + kRoomFreshTime + kRestsPerWalk * (now - walk_->began);
  walk_.reset();
}

}  // namespace vesper::net::top
