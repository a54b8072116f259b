#include "core/store/store.h"

#include "core/base/hash.h"

namespace vesper::kv {

namespace {

// In a snapshot, a lease clock that is not zero is this u32, and then u64 nanoseconds.
constexpr std::uint32_t kLeaseClockMark = UINT32_MAX - 1;

Duration read_lease_clock(ByteReader& in) {
  constexpr auto kMost = static_cast<std::uint64_t>(kLeaseClockMax.nanoseconds());
  return Duration::nanoseconds(static_cast<std::int64_t>(std::min(in.u64(), kMost)));
}

std::string key_of_lease(LeaseId id) {
  FieldWriter<sizeof id> key;
  key.u64(static_cast<std::uint64_t>(id));
  return std::string(as_text(key.view()));
}

// A lease without a serial gets `revision` as its serial.
Record record_of(const Lease& lease, Revision revision) {
  FieldWriter<sizeof lease.deadline + 1> value;
  if (lease.deadline != Duration())
    value.u64(static_cast<std::uint64_t>(lease.deadline.nanoseconds()));
  if (lease.is_own) value.u8(1);
  return Record({.key = key_of_lease(lease.id),
                 .value = as_text(value.view()),
                 .created = lease.serial,
                 .revision = revision,
                 .version = lease.seconds,
                 .lease = lease.id});
}

}  // namespace

Lease lease_in(const Record& record) {
  const KeyValue fields = record.fields();
  ByteReader value(as_bytes(fields.value));
  return {.id = fields.lease,
          .seconds = fields.version,
          .serial = fields.created != 0 ? fields.created : fields.revision,
          .deadline = read_lease_clock(value),
          .is_own = fields.value.size() % 2 == 1};
}

// The id is above 2^62, so that the search for a free one never reaches 0. Successive ids differ in
// only one byte, so that they are neighbours both as numbers and as keys of the table of leases.
LeaseId own_lease_id(Revision serial, Revision revision) {
  constexpr unsigned kCounterShift = 24;
  const auto count = static_cast<std::uint64_t>(serial);
  const std::uint64_t hash = mix64(count >> 8U, static_cast<std::uint64_t>(revision) >> 12U);
  const std::uint64_t rest = hash >> 2U & ~(std::uint64_t{255} << kCounterShift);
  return static_cast<LeaseId>(std::uint64_t{1} << 62U | rest | (count & 255U) << kCounterShift);
}

// --- Keys ---

std::uint64_t Store::growth(std::string_view key, std::size_t value_bytes) const {
  const Record* const current = get(key);
  if (current == nullptr) return kRecordOverhead + key.size() + value_bytes;
  return value_bytes - std::min(value_bytes, current->value().size());
}

Record Store::put(KeyValue fields, std::int64_t least_version, std::int64_t ttl) {
  ++counts_.puts;
  const KeyTree::Place place = keys_.tree().find(fields.key);
  fields.created = fields.revision = keys_.revision() + 1;
  fields.version = 1;
  Record replaced;
  if (const Versions* known = place.get(fields.key); known && known->is_live()) {
    replaced = known->newest();
    const KeyValue before = replaced.fields();
    fields.created = before.created;
    fields.version = std::max(before.version + 1, least_version);
    end_own_lease(replaced);
  }
  if (ttl != 0) fields.lease = begin_own_lease(ttl);
  Record record(fields);
  if (ttl != 0) owners_.insert(record.key());
  if (fields.lease != 0 || !attached_.empty()) attach(place, record);
  keys_.add(place, std::move(record));
  return replaced;
}

void Store::erase(KeyTree::Place place) {
  end_own_lease(place.get()->newest());
  detach(place.get()->newest());
  keys_.erase(place);
}

void Store::begin_sweep(KeyRange keys, std::int64_t count) {
  VESPER_CHECK(!has_own_lease(keys));
  keys_.begin_sweep(keys, count);
}

void Store::sweep(Work& work) {
  keys_.sweep(work, [this](const Record& record) { detach(record); });
}

void Store::detach(const Record& record) {
  if (!attached_.empty()) attached_.erase({record.fields().lease, record.key()});
}

// The record is about to be added: its key leaves its old lease, and joins its new one.
void Store::attach(KeyTree::Place place, const Record& record) {
  if (place.get() != nullptr) attached_.erase({place.get()->newest().fields().lease, record.key()});
  if (const LeaseId id = record.fields().lease; id != 0) attached_.emplace(id, record.key());
}

// --- Leases ---

std::optional<Lease> Store::lease(LeaseId id) const {
  const Record* const record = leases_.get(key_of_lease(id), leases_.revision());
  return record == nullptr ? std::nullopt : std::optional(lease_in(*record));
}

bool Store::list_leases(Record& passed, Work& work, std::vector<Record>& out) const {
  for (auto place = leases_.resume(passed); place.get() != nullptr; place.advance(), work.spend()) {
    if (!work.is_left()) return true;
    passed = place.get()->newest();
    if (place.get()->is_live()) out.push_back(passed);
  }
  return false;
}

std::vector<Record> Store::all_leases() const {
  std::vector<Record> all;
  Record passed;
  Work work = Work::unlimited();
  list_leases(passed, work, all);
  return all;
}

Store::Attached::const_iterator Store::key_of(LeaseId id, Attached::const_iterator from) const {
  if (from == attached_.end() || from->first != id) return attached_.end();
  if (!keys_.is_swept(from->second)) return from;
  if (keys_.sweep_end() == kNoEnd) return attached_.end();
  return key_of(id, attached_.lower_bound({id, keys_.sweep_end()}));
}

bool Store::list_keys(LeaseId id, Work& work, std::vector<Record>& out) const {
  auto each = attached_.upper_bound({id, out.empty() ? std::string_view() : out.back().key()});
  for (; (each = key_of(id, each)) != attached_.end(); ++each, work.spend()) {
    if (!work.is_left()) return true;
    out.push_back(keys_.tree().find(each->second).get()->newest());
  }
  return false;
}

void Store::add_lease(const Lease& lease) {
  Record record = record_of(lease, leases_.revision() + 1);
  const KeyTree::Place place = leases_.tree().find(record.key());
  leases_.add(place, std::move(record));
  commit_leases();
}

void Store::end_lease(LeaseId id) {
  leases_.erase(leases_.tree().find(key_of_lease(id)));
  commit_leases();
}

LeaseId Store::begin_own_lease(std::int64_t seconds) {
  LeaseId id = own_lease_id(leases_.revision() + 1, keys_.revision() + 1);
  while (lease(id)) --id;
  add_lease({.id = id, .seconds = seconds, .is_own = true});
  own_lease_changes_.begun.push_back(id);
  return id;
}

// The record is about to be replaced or deleted.
void Store::end_own_lease(const Record& record) {
  if (owners_.erase(record.key()) == 0) return;
  const LeaseId id = record.fields().lease;
  end_lease(id);
  own_lease_changes_.ended.push_back(id);
}

bool Store::has_own_lease(KeyRange keys) const {
  const auto first = owners_.lower_bound(keys.key);
  return first != owners_.end() && keys.reaches(*first);
}

bool Store::revoke(LeaseId id, Work& work) {
  for (; work.is_left(); work.spend()) {
    const auto first = attached_.lower_bound({id, {}});
    if (first == attached_.end() || first->first != id) {
      end_lease(id);
      return true;
    }
    const bool is_own = owners_.contains(first->second);
    work.spend_bytes(first->second.size());
    erase(keys_.tree().find(first->second));
    if (is_own) return true;  // the lease has ended with its key
  }
  return false;
}

bool Store::is_within(LeaseId id, const KeySet& keys) const {
  for (std::string_view from; from != kNoEnd;) {
    const auto next = key_of(id, attached_.lower_bound({id, from}));
    if (next == attached_.end()) break;
    from = keys.reach(next->second);
    if (from.empty()) return false;
  }
  return true;
}

void Store::apply(const LeaseCheckpoint& checkpoint) {
  lease_clock_ = std::max(lease_clock_, checkpoint.clock);
  for (const LeaseDeadline& each : checkpoint.deadlines) {
    std::optional<Lease> known = lease(each.lease);
    if (!known || known->serial != each.serial) continue;
    known->deadline = each.at;
    leases_.add(leases_.tree().find(key_of_lease(each.lease)),
                record_of(*known, leases_.revision() + 1));
  }
  if (leases_.newest() != leases_.revision()) commit_leases();
}

void Store::forget_lease_checkpoints() {
  for (const Record& record : all_leases()) {
    const Lease each = lease_in(record);
    if (each.deadline != Duration()) apply({.deadlines = {{each.id, each.serial, {}}}});
  }
  lease_clock_ = {};
}

// Nobody reads the history of the leases.
void Store::commit_leases() {
  leases_.commit();
  leases_.compact(leases_.revision());
}

// --- Snapshots ---

bool Store::discard(Work& work) {
  for (; work.is_left() && !attached_.empty(); work.spend()) attached_.erase(attached_.begin());
  for (; work.is_left() && !owners_.empty(); work.spend()) owners_.erase(owners_.begin());
  return keys_.discard(work) || leases_.discard(work);
}

Store Store::take_records() {
  Store taken;
  taken.keys_ = keys_.take_records();
  taken.leases_ = leases_.take_records();
  taken.attached_.swap(attached_);
  taken.owners_.swap(owners_);
  return taken;
}

std::vector<std::byte> Store::encode_lease_clock() const {
  std::vector<std::byte> bytes;
  if (lease_clock_ == Duration()) return bytes;
  ByteWriter out(bytes);
  out.u32(kLeaseClockMark);
  out.u64(static_cast<std::uint64_t>(lease_clock_.nanoseconds()));
  return bytes;
}

std::uint64_t Store::capture_bytes() const {
  const std::uint64_t clock =
      lease_clock_ == Duration() ? 0 : sizeof(kLeaseClockMark) + sizeof(std::uint64_t);
  return keys_.capture_bytes() + leases_.capture_bytes() + clock + alarms_.encode().size() +
         users_.encoded_size();
}

void Store::begin_capture() {
  keys_.begin_capture();
  leases_.begin_capture();
  captured_rest_ = encode_lease_clock();
  ByteWriter(captured_rest_).bytes(alarms_.encode());
  ByteWriter(captured_rest_).bytes(users_.encoded());
}

bool Store::capture_next(std::size_t bytes, std::vector<std::byte>& out) {
  if (keys_.capture_next(bytes, out) || leases_.capture_next(bytes, out)) return true;
  ByteWriter(out).bytes(std::exchange(captured_rest_, {}));
  return false;
}

void Store::end_capture() {
  keys_.end_capture();
  leases_.end_capture();
  captured_rest_.clear();
}

Status Store::load(ByteView& bytes) {
  VESPER_TRY(keys_.load(bytes, [this](auto place, const Record& next) { attach(place, next); }));
  if (!keys_.is_loaded()) return {};
  VESPER_TRY(leases_.load(bytes, [this](auto /*place*/, const Record& next) {
    const Lease lease = lease_in(next);
    if (!lease.is_own) return;
    const auto owner = key_of(lease.id, attached_.lower_bound({lease.id, {}}));
    if (owner != attached_.end()) owners_.insert(owner->second);
  }));
  if (!leases_.is_loaded()) return {};
  if (ByteReader in(bytes); in.u32() == kLeaseClockMark) {
    lease_clock_ = read_lease_clock(in);
    if (!in.ok()) return {};
    bytes = bytes.last(in.remaining());
  }
  if (Alarms::is_at_start_of(bytes)) VESPER_TRY(alarms_.load(bytes));
  return Alarms::is_at_start_of(bytes) ? Status() : users_.load(bytes);
}

}  // namespace vesper::kv
