#include "core/offline/flat_reader.h"

namespace vesper::node {

// A reader that is given up frees them in one turn.
constexpr std::size_t kSelectedRecordsMax = std::size_t{256} * 1024;
// Beyond Record::memory, for its node in the map.
constexpr std::uint64_t kSelectedOverhead = 32;

Result<FlatReader::Item> FlatReader::next() {
  while (step_ != Step::kEnd) {
    if (is_pass_over_ && !selected_.empty()) {
      kv::Record record = std::move(selected_.extract(selected_.begin()).mapped());
      return step_ == Step::kSelectKeys ? Item(std::move(record)) : Item(kv::lease_in(record));
    }
    if (step_ == Step::kHistory && peek()) {
      Result<kv::Record> record = decode();
      if (!record.ok()) return record.error();
      pass(record.value().encoded().size());
      return Item(std::move(record.value()));
    }
    const Step before = step_;
    const Result<bool> has_advanced = advance();
    if (!has_advanced.ok()) return has_advanced.error();
    if (!has_advanced.value()) {
      if (at_.decoder.is_complete()) return damage("the store is incomplete");
      return Item(NeedsBlocks{at_.decoder.fed()});
    }
    if (before == Step::kUsers) return Item(HasHead());
  }
  return Item(End());
}

Result<bool> FlatReader::advance() {
  if (step_ == Step::kSessions) return read_sessions();
  if (step_ == Step::kCountKeys || step_ == Step::kCountLeases) return count();
  if (step_ == Step::kUsers) return read_users();
  if (step_ == Step::kHistory) {
    if (at_.left > 0) return false;
    at_ = *leases_;
    step_ = Step::kSelectLeases;
    return true;
  }
  if (!std::exchange(is_pass_over_, false)) return select();
  memory_ = 0;
  lowest_ = deferred_.value_or(Rank());
  if (std::exchange(deferred_, std::nullopt)) {
    at_ = step_ == Step::kSelectKeys ? *keys_ : *leases_;
  } else {
    step_ = step_ == Step::kSelectKeys ? Step::kHistory : Step::kEnd;
  }
  return true;
}

// --- The first pass ---

bool FlatReader::read_sessions() {
  if (at_.decoder.fed() == 0) return false;
  head_.source = at_.decoder.header();
  const ByteView content = at_.decoder.content();
  ByteReader in(content);
  in.bytes(static_cast<std::size_t>(head_.source.configuration_bytes));
  const ByteView sessions = in.bytes(static_cast<std::size_t>(head_.source.session_bytes));
  ByteView rest = content.last(in.remaining());
  if (!in.ok() || !kv::Origins().load(rest) || rest.size() < kv::Table::kHeadBytes) return false;
  head_.sessions.assign(sessions.begin(), sessions.end());
  ByteReader table(rest);
  head_.revision = static_cast<kv::Revision>(table.u64());
  head_.compacted = static_cast<kv::Revision>(table.u64());
  open_table(content.size() - rest.size());
  keys_ = at_;
  step_ = Step::kCountKeys;
  return true;
}

bool FlatReader::count() {
  while (const auto record = peek()) {
    if (step_ == Step::kCountKeys) size_.add_record(record->bytes, record->form);
    if (step_ == Step::kCountLeases && record->form != kv::Form::kTombstone) ++size_.leases;
    pass(record->bytes);
  }
  if (at_.left > 0) return false;
  if (step_ == Step::kCountLeases) {
    step_ = Step::kUsers;
    return true;
  }
  if (at_.decoder.content().size() < kv::Table::kHeadBytes) return false;
  open_table(0);
  leases_ = at_;
  step_ = Step::kCountLeases;
  return true;
}

// A store with two empty tables reads what follows them.
Result<bool> FlatReader::read_users() {
  if (!at_.decoder.is_complete()) return false;
  const std::vector<std::byte> empty = kv::Table::head_of(1, 0, 0);
  kv::Store store;
  for (ByteView part : {ByteView(empty), ByteView(empty), at_.decoder.content()}) {
    if (!store.load(part).ok() || !part.empty()) return damage("the users and roles are invalid");
  }
  head_.users = std::move(store.users());
  at_ = *keys_;
  step_ = Step::kSelectKeys;
  return true;
}

// --- Further passes ---

Result<bool> FlatReader::select() {
  const bool is_lease = step_ == Step::kSelectLeases;
  while (at_.left > 0) {
    const auto outline = peek();
    if (!outline) return false;
    if (!is_lease && outline->revision >= head_.compacted) break;
    const Rank rank(is_lease ? ByteReader(as_bytes(outline->key)).u64()
                             : static_cast<std::uint64_t>(outline->revision),
                    UINT64_MAX - at_.left);
    const bool is_next = rank >= lowest_ && (!deferred_ || rank < *deferred_);
    if (is_next && outline->form != kv::Form::kTombstone) {
      Result<kv::Record> record = decode();
      if (!record.ok()) return record.error();
      keep(rank, std::move(record.value()));
    }
    pass(outline->bytes);
  }
  is_pass_over_ = true;
  return true;
}

void FlatReader::keep(Rank rank, kv::Record record) {
  memory_ += record.memory() + kSelectedOverhead;
  selected_.emplace(rank, std::move(record));
  while (selected_.size() > (memory_ > memory_max_ ? 1 : kSelectedRecordsMax)) {
    const auto last = selected_.extract(std::prev(selected_.end()));
    memory_ -= last.mapped().memory() + kSelectedOverhead;
    deferred_ = last.key();
  }
}

// --- Records ---

// The table's head follows after so many bytes, and ends with the size of its records.
void FlatReader::open_table(std::size_t skipped) {
  const ByteView passed = at_.decoder.content().first(skipped + kv::Table::kHeadBytes);
  at_.left = ByteReader(passed.last(sizeof at_.left)).u64();
  at_.decoder.take(passed.size());
  VESPER_CHECK(at_.decoder.feed({}).ok());  // frees what was taken, before a bookmark copies it
}

// Nullopt: the table has ended, or its next record is not complete.
std::optional<kv::Record::Outline> FlatReader::peek() const {
  const auto outline = kv::Record::outline(at_.decoder.content());
  return outline && outline->bytes <= at_.left ? outline : std::nullopt;
}

void FlatReader::pass(std::size_t bytes) {
  at_.decoder.take(bytes);
  at_.left -= bytes;
}

Result<kv::Record> FlatReader::decode() const {
  Result<kv::Record> record = kv::Record::decode(at_.decoder.content());
  if (!record.ok()) return damage(record.error().message);
  return record;
}

Error FlatReader::damage(const std::string& what) const {
  return {ErrorCode::kCorruption,
          "before offset " + std::to_string(at_.decoder.fed()) + ": " + what};
}

}  // namespace vesper::node
