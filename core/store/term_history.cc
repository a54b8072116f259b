#include "core/store/term_history.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/base/limits.h"

namespace vesper::kv {

namespace {

// 127 days in the ticks of time_of_restore.
constexpr Revision kRevisionGap = Revision{1} << 40;
constexpr std::int64_t kTickNanoseconds = 10'000;
constexpr Duration kStartOf2026 = Duration::seconds(1'767'225'600);

Revision read_revision(ByteReader& in) {
  return static_cast<Revision>(in.varint() & INT64_MAX);
}

// Where the entries that `start` covers end in `log`. Requires: `start` is an element of its list.
CommonEnd end_of(const TermStart& start, LogHistory log) {
  if (&start == &log.starts.back()) return {log.last};
  const TermStart& next = *std::next(&start);
  return {next.first.previous(), next.revision};
}

}  // namespace

void encode_term_starts(TermStarts starts, ByteWriter& out) {
  for (const TermStart& each : starts) {
    out.varint(each.term.value());
    out.varint(each.first.value());
    out.u64(each.id);
    out.varint(static_cast<std::uint64_t>(each.revision));
  }
}

TermStart read_term_start(ByteReader& in) {
  return {Term(in.varint()), Index(in.varint()), in.u64(), read_revision(in)};
}

const TermStart* start_covering(TermStarts starts, Index index) {
  const auto after = std::ranges::upper_bound(starts, index, {}, &TermStart::first);
  return after == starts.begin() ? nullptr : &*std::prev(after);
}

bool differ_at(TermStarts one, TermStarts other, Index index) {
  const TermStart* const in_one = start_covering(one, index);
  const TermStart* const in_other = start_covering(other, index);
  return in_one != nullptr && in_other != nullptr && !in_one->is_same(*in_other);
}

std::optional<CommonEnd> common_end(LogHistory one, LogHistory other) {
  for (std::size_t i = one.starts.size(); i > 0; --i) {
    const TermStart& start = one.starts[i - 1];
    const TermStart* const twin = start_covering(other.starts, start.first);
    if (twin == nullptr || !twin->is_same(start)) continue;
    const CommonEnd in_one = end_of(start, one);
    const CommonEnd in_other = end_of(*twin, other);
    if (in_one.index != in_other.index) return in_one.index < in_other.index ? in_one : in_other;
    return CommonEnd{in_one.index, std::max(in_one.revision, in_other.revision)};
  }
  return std::nullopt;
}

void encode_fork(const Fork& fork, ByteWriter& out) {
  out.u32(fork.member.value());
  out.varint(fork.common.index.value());
  out.varint(static_cast<std::uint64_t>(fork.common.revision));
  out.varint(fork.last.value());
}

Fork read_fork(ByteReader& in) {
  return {NodeId(in.u32()), {Index(in.varint()), read_revision(in)}, Index(in.varint())};
}

std::uint64_t time_of_restore(Revision revision, Duration date) {
  // Release 0.8.0 has raised such a store to its time in microseconds since 1970, and may have
  // restored the same backup before.
  if (revision >= kExactRevisions) return static_cast<std::uint64_t>(date.nanoseconds() / 1'000);
  const std::int64_t ticks = (date - kStartOf2026).nanoseconds() / kTickNanoseconds;
  // A date before 2026 or far ahead counts as a clock that is not set.
  const bool is_set = ticks >= 0 && ticks < kExactRevisions - kRevisionGap;
  return static_cast<std::uint64_t>(is_set ? ticks : ticks & (kRevisionGap - 1));
}

Revision revision_after_restore(Revision revision, std::uint64_t now) {
  const auto clock = static_cast<Revision>(now & INT64_MAX);
  if (clock > std::max(revision, kRevisionGap)) return clock;
  // The clock is not set, or an operator has raised the revision beyond the clock. The clock still
  // makes two restores of this backup begin far apart.
  return revision + kRevisionGap + clock % kRevisionGap;
}

void TermHistory::add(const TermStart& start) {
  VESPER_CHECK(start.first > starts_.back().first);
  if (starts_.size() == limits::kTermStarts) starts_.erase(starts_.begin());
  starts_.push_back(start);
  awaits_new_revision_ = false;
  update_hash();
}

void TermHistory::on_restored(const TermStart& start, bool awaits_new_revision) {
  add(start);
  awaits_new_revision_ = awaits_new_revision;
  forks_.clear();
  update_hash();
}

void TermHistory::add(const Fork& fork) {
  forks_[fork.member] = fork;
  if (forks_.size() > limits::kAlarms) forks_.erase(forks_.begin());
  update_hash();
}

void TermHistory::update_hash() {
  std::vector<std::byte> bytes;
  encode(bytes);
  std::vector<std::byte> of_new_state;
  TermHistory().encode(of_new_state);
  hash_ = bytes == of_new_state ? 0 : hash64(bytes);
}

void TermHistory::encode(std::vector<std::byte>& out) const {
  ByteWriter writer(out);
  writer.u8(awaits_new_revision_ ? 1 : 0);
  writer.varint(starts_.size());
  encode_term_starts(starts_, writer);
  writer.varint(forks_.size());
  for (const auto& [member, fork] : forks_) encode_fork(fork, writer);
}

bool TermHistory::load(ByteView& bytes) {
  ByteReader in(bytes);
  TermHistory loaded;
  const std::uint8_t awaits = in.u8();
  loaded.awaits_new_revision_ = awaits == 1;
  const std::uint64_t starts = in.varint();
  if (awaits > 1 || starts == 0 || starts > limits::kTermStarts) return false;
  loaded.starts_.resize(starts);
  for (TermStart& each : loaded.starts_) each = read_term_start(in);
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const Fork fork = read_fork(in);
    loaded.forks_[fork.member] = fork;
  }
  if (!in.ok() || !std::ranges::is_sorted(loaded.starts_, {}, &TermStart::first)) return false;
  loaded.update_hash();
  *this = std::move(loaded);
  bytes = bytes.subspan(in.offset());
  return true;
}

void TermHistory::verify(Index newest) const {
  VESPER_CHECK(!starts_.empty() && starts_.size() <= limits::kTermStarts);
  VESPER_CHECK(std::ranges::is_sorted(starts_, {}, &TermStart::first));
  VESPER_CHECK(starts_.back().first <= newest);
  VESPER_CHECK(!awaits_new_revision_ || starts_.back().id == 0);
}

}  // namespace vesper::kv
