#include "core/store/alarms.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/base/limits.h"

namespace vesper::kv {

constexpr std::uint32_t kAlarmsMark = UINT32_MAX;
static_assert(limits::kAlarms <= UINT8_MAX);

std::optional<Failure> Alarms::refusal(const Operation& operation) const {
  if (raised_.empty() || access_of(operation) != Access::kWrite) return std::nullopt;
  const auto& what = operation.what;
  if (std::holds_alternative<SetAlarm>(what) || std::holds_alternative<ChangeRules>(what))
    return std::nullopt;
  if (std::ranges::count(raised_, AlarmKind::kCorrupt, &Alarm::kind) > 0) return Failure::kCorrupt;
  if (has_put(operation) || std::holds_alternative<Grant>(what)) return Failure::kNoSpace;
  return std::nullopt;
}

std::optional<Failure> Alarms::check(const SetAlarm& set) const {
  if (set.is_raised && !raised_.contains(set.alarm) && raised_.size() >= limits::kAlarms)
    return Failure::kTooManyAlarms;
  return std::nullopt;
}

void Alarms::apply(const SetAlarm& set) {
  if (set.is_raised) {
    raised_.insert(set.alarm);
  } else {
    raised_.erase(set.alarm);
  }
}

std::vector<std::byte> Alarms::encode() const {
  std::vector<std::byte> bytes;
  if (raised_.empty()) return bytes;
  ByteWriter out(bytes);
  out.u32(kAlarmsMark);
  out.u8(static_cast<std::uint8_t>(raised_.size()));
  for (const Alarm& each : raised_) {
    out.u64(each.member);
    out.u8(static_cast<std::uint8_t>(each.kind));
  }
  return bytes;
}

bool Alarms::is_at_start_of(ByteView bytes) {
  return ByteReader(bytes).u32() == kAlarmsMark;
}

Status Alarms::load(ByteView& bytes) {
  ByteReader in(bytes.subspan(sizeof kAlarmsMark));
  std::vector<Alarm> found(in.u8());
  for (Alarm& each : found) each = {in.u64(), static_cast<AlarmKind>(in.u8())};
  if (!in.ok()) return {};
  const auto is_known = [](const Alarm& each) {
    return each.kind == AlarmKind::kNoSpace || each.kind == AlarmKind::kCorrupt;
  };
  if (!raised_.empty() || found.empty() || !std::ranges::all_of(found, is_known))
    return Error{ErrorCode::kInvalid, "the alarms are invalid"};
  raised_.insert(found.begin(), found.end());
  bytes = bytes.last(in.remaining());
  return {};
}

std::uint64_t Alarms::state_hash() const {
  return raised_.empty() ? 0 : hash64(encode());
}

}  // namespace vesper::kv
