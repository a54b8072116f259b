#include "core/record/recorder.h"

namespace vesper::node {

namespace {

// Maps small changes in both directions to small numbers.
constexpr std::uint64_t zigzag(std::uint64_t change) {
  return (change << 1) ^ (change >> 63 != 0 ? ~std::uint64_t{0} : 0);
}

}  // namespace

Recorder::Recorder(RecordingRoom& room, const Life& life) : to_(life.environment), writer_(room) {
  encode_config(life.config, scratch_);
  out_.sized(as_bytes(life.program));
  out_.sized(as_bytes(life.sources));
  out_.u64(to_.random.seed());
  out_.sized(scratch_);
  write(RecordKind::kBegin);
}

void Recorder::write(RecordKind kind) const {
  writer_.write(kind, fields_);
  fields_.clear();
}

Environment Recorder::environment() {
  return {*this, *this, *this, *this, *this, to_.random};
}

// --- Inputs ---

void Recorder::opened(const Status& status) {
  put_status(status, out_);
  write(RecordKind::kOpened);
}

void Recorder::on_message(const SharedBytes& frame) {
  if (!is_recording()) return;
  out_.sized(frame.view());
  write(RecordKind::kFrame);
}

void Recorder::on_request(RequestId id, const Request& request) {
  if (!is_recording()) return;
  scratch_.clear();
  encode_request(request, scratch_);
  out_.varint(id.value());
  out_.sized(scratch_);
  write(RecordKind::kRequest);
}

// Of the batch, only the bytes read are recorded: the replay submits the same batch.
void Recorder::on_disk_done(const storage::DiskDone& done) {
  if (!is_recording()) return;
  out_.varint(static_cast<std::uint64_t>(done.batch.lane));
  out_.varint(done.batch.ticket);
  put_status(done.status, out_);
  for (const storage::DiskOp& op : done.batch.ops) {
    if (const auto* read = std::get_if<storage::ReadFile>(&op)) put_sparse(read->bytes, out_);
    if (const auto* measured = std::get_if<storage::MeasureVolume>(&op))
      put_volume(measured->volume);
  }
  write(RecordKind::kDiskDone);
}

void Recorder::on_pressure(MemoryPressure pressure) {
  out_.varint(pressure.has_unread_replies ? 1 : 0);
  out_.varint(pressure.fragmentation);
  out_.varint(pressure.pinned);
  out_.varint(pressure.has_long_replies ? 1 : 0);
  write(RecordKind::kPressure);
}

Instant Recorder::now() const {
  const Instant now = to_.clock.now();
  // Never negative, because the clock never goes back. If it did, so would the replay.
  out_.varint(static_cast<std::uint64_t>(now.nanoseconds() - read_at_));
  write(RecordKind::kClock);
  read_at_ = now.nanoseconds();
  return now;
}

Result<std::vector<storage::FileInfo>> Recorder::list() {
  auto files = to_.disk.list();
  put_status(files.ok() ? Status() : files.error(), out_);
  out_.varint(files.ok() ? files.value().size() : 0);
  if (files.ok()) {
    for (const storage::FileInfo& file : files.value()) {
      out_.sized(as_bytes(file.name));
      out_.varint(file.size);
    }
  }
  write(RecordKind::kListed);
  return files;
}

storage::Volume Recorder::measure() {
  const storage::Volume volume = to_.disk.measure();
  put_volume(volume);
  write(RecordKind::kVolume);
  return volume;
}

void Recorder::put_volume(const storage::Volume& volume) {
  const auto& [size, free, data] = volume;
  for (const std::uint64_t each : {size, free, data}) out_.varint(each);
}

Result<SharedBytes> Recorder::read(const std::string& name) {
  return was_read(to_.disk.read(name));
}

Result<SharedBytes> Recorder::read_range(const std::string& name, storage::FileRange range) {
  return was_read(to_.disk.read_range(name, range));
}

Result<SharedBytes> Recorder::was_read(Result<SharedBytes> bytes) {
  ByteView rest = bytes.ok() ? bytes.value().view() : ByteView();
  put_status(bytes.ok() ? Status() : bytes.error(), out_);
  out_.varint(rest.size());
  write(RecordKind::kFile);
  while (!rest.empty() && is_recording()) {
    const ByteView part = rest.first(std::min(rest.size(), kRecordingPartBytes));
    put_sparse(part, out_);
    write(RecordKind::kPart);
    rest = rest.subspan(part.size());
  }
  return bytes;
}

// --- Outputs ---

void Recorder::output(RecordKind kind, std::uint64_t hash) {
  out_.u64(hash);
  write(kind);
}

void Recorder::send(NodeId to, ByteView frame) {
  if (is_recording()) output(RecordKind::kSent, hash_of_frame(to, frame));
  to_.network.send(to, frame);
}

void Recorder::meet(const AddressRecord& record) {
  if (is_recording()) output(RecordKind::kMet, hash_of_members(record.members));
  to_.network.meet(record);
}

Dials Recorder::dials() {
  Dials dials = to_.network.dials();
  out_.varint(dials.size());
  for (const auto& [peer, address] : dials) {
    out_.varint(peer.value());
    out_.sized(as_bytes(address));
  }
  write(RecordKind::kDials);
  return dials;
}

void Recorder::submit(storage::DiskBatch batch) {
  if (is_recording()) output(RecordKind::kSubmitted, hash_of_batch(batch));
  to_.disk.submit(std::move(batch));
}

void Recorder::answer(RequestId request, const Answer& answer) {
  if (is_recording()) output(RecordKind::kAnswered, hash_of_answer(request, answer));
  to_.clients.answer(request, answer);
}

void Recorder::on_event(const NodeEvent& event) {
  if (is_recording() && is_recorded(event)) output(RecordKind::kTold, hash_of_event(event));
  to_.observer.on_event(event);
}

void Recorder::begin_turn() {
  write(RecordKind::kTurn);
}

void Recorder::seen(const NodeView& view, Instant deadline) {
  if (!is_recording()) return;
  const Seen now = seen_of(view, deadline);
  std::uint64_t changed = 0;
  for (std::size_t i = 0; i < kSeenFields; ++i) {
    if (now[i] != seen_[i]) changed |= std::uint64_t{1} << i;
  }
  out_.varint(changed);
  for (std::size_t i = 0; i < kSeenFields; ++i) {
    if (now[i] != seen_[i]) out_.varint(zigzag(now[i] - seen_[i]));
  }
  write(RecordKind::kTurnEnd);
  writer_.end_turn();
  seen_ = now;
}

void Recorder::end() {
  write(RecordKind::kEnd);
  writer_.finish();
}

}  // namespace vesper::node
