#include "core/offline/flat_reader.h"

namespace vesper::node {

Result<FlatReader::Item> FlatReader::next() {
  while (step_ != Step::kEnd) {
    const auto encoded = take_record();
    if (!encoded.ok()) return encoded.error();
    if (encoded.value()) {
      Result<kv::Record> record = kv::Record::decode(*encoded.value());
      if (!record.ok()) return damage(record.error().message);
      if (step_ == Step::kLeases) return Item(kv::lease_in(record.value()));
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
  if (step_ == Step::kSortKeys || step_ == Step::kSortLeases) return sort();
  if (step_ == Step::kHistory) {
    if (at_.left > 0) return false;
    begin_sort(Step::kSortLeases, std::move(*leases_));
  } else {
    sorted_.reset();
    step_ = step_ == Step::kKeys ? Step::kHistory : Step::kEnd;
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
  begin_sort(Step::kSortKeys, std::move(*keys_));
  return true;
}

// --- The second pass ---

void FlatReader::begin_sort(Step step, Position table) {
  step_ = step;
  at_ = std::move(table);
  sorted_.emplace(memory_, scratch_);
}

Result<bool> FlatReader::sort() {
  const bool is_lease = step_ == Step::kSortLeases;
  while (at_.left > 0) {
    const auto outline = peek();
    if (!outline) return false;
    if (!is_lease && outline->revision >= head_.compacted) break;
    const std::uint64_t rank = is_lease ? ByteReader(as_bytes(outline->key)).u64()
                                        : static_cast<std::uint64_t>(outline->revision);
    if (outline->form != kv::Form::kTombstone)
      VESPER_TRY(sorted_->add(rank, at_.decoder.content().first(outline->bytes)));
    pass(outline->bytes);
  }
  VESPER_TRY(sorted_->finish());
  step_ = is_lease ? Step::kLeases : Step::kKeys;
  return true;
}

// Nullopt: this step has no record for the caller now.
Result<std::optional<ByteView>> FlatReader::take_record() {
  if (step_ == Step::kKeys || step_ == Step::kLeases) return sorted_->next();
  const auto outline = step_ == Step::kHistory ? peek() : std::nullopt;
  if (!outline) return std::optional<ByteView>();
  const ByteView encoded = at_.decoder.content().first(outline->bytes);
  pass(outline->bytes);  // the decoder keeps them until it is fed
  return std::optional(encoded);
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

Error FlatReader::damage(const std::string& what) const {
  return {ErrorCode::kCorruption,
          "before offset " + std::to_string(at_.decoder.fed()) + ": " + what};
}

}  // namespace vesper::node
