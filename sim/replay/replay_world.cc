#include "sim/replay/replay_world.h"

#include <fmt/format.h>

#include "core/base/limits.h"
#include "core/base/text.h"
#include "core/node/node.h"

extern "C" [[gnu::noinline]] void vesper_replay_stop(std::uint64_t event) {
  asm volatile("" : : "r"(event) : "memory");  // the compiler must not remove the call
}

namespace vesper::sim {

namespace {

using node::RecordKind;

constexpr std::uint64_t unzigzag(std::uint64_t value) {
  return (value >> 1) ^ (~(value & 1) + 1);
}

// Unsigned, because the sum may overflow, as it did in the recorder.
Instant next_reading(Instant last, std::uint64_t change) {
  const auto before = static_cast<std::uint64_t>(last.nanoseconds());
  return Instant::from_nanoseconds(static_cast<std::int64_t>(before + change));
}

std::string seen_text(std::size_t field, std::uint64_t value) {
  const std::string_view name = node::seen_name(field);
  const bool is_drawn = name == "state hash" || name == "cluster" || name == "incarnation";
  return is_drawn ? fmt::format("{:016x}", value) : std::to_string(value);
}

// Text from clients, on one line: shortened, and without control characters.
std::string one_line(std::string_view text) {
  constexpr std::size_t kShown = 120;
  std::string shown = escape_unprintable(text.substr(0, kShown));
  if (text.size() > kShown) shown += fmt::format("... ({} bytes)", text.size());
  return shown;
}

std::string text_of(const Status& status) {
  return status.ok() ? "success" : status.error().message;
}

storage::Volume load_volume(ByteReader& in) {
  return {in.varint(), in.varint(), in.varint()};
}

struct OpText {
  std::string operator()(const storage::CreateFile& op) const {
    return fmt::format(" create {} of {}", op.name, op.size);
  }
  std::string operator()(const storage::WriteFile& op) const {
    return fmt::format(" write {} at {} bytes {}", op.name, op.offset, op.bytes.size());
  }
  std::string operator()(const storage::ReadFile& op) const {
    return fmt::format(" read {} at {} bytes {}", op.name, op.offset, op.bytes.size());
  }
  std::string operator()(const storage::RenameFile& op) const {
    return fmt::format(" rename {} to {}", op.from, op.to);
  }
  std::string operator()(const storage::RemoveFile& op) const { return " remove " + op.name; }
  std::string operator()(const storage::SyncFile& op) const { return " sync " + op.name; }
  std::string operator()(const storage::SyncDirectory&) const { return " sync the directory"; }
  std::string operator()(const storage::MeasureVolume&) const { return " measure the volume"; }
};

std::string text_of(const storage::DiskBatch& batch) {
  std::string text =
      fmt::format("batch {} of lane {}:", batch.ticket, static_cast<int>(batch.lane));
  for (const storage::DiskOp& op : batch.ops) text += std::visit(OpText{}, op);
  return text;
}

std::string text_of(const raft::Configuration& members) {
  std::string text = "members:";
  for (const raft::Member& member : members.members()) {
    text += fmt::format(" n{}{}", member.id.value(), members.is_voter(member.id) ? "" : "?");
  }
  return text;
}

}  // namespace

ReplayWorld::ReplayWorld(node::RecordingReader& reader, const ReplayOptions& options,
                         Narrator& narrator, Replayed& result)
    : reader_(reader), options_(options), narrator_(narrator), result_(result) {}

// --- Records ---

RecordKind ReplayWorld::next() {
  if (stops_) {
    result_.is_stopped = true;
    is_over_ = true;
  }
  if (is_over_) return RecordKind::kNone;
  const RecordKind kind = reader_.next();
  if (kind == RecordKind::kNone) {
    is_over_ = true;
    return kind;
  }
  result_.events = reader_.number();
  if (options_.until_event == reader_.number()) {
    stops_ = true;
    vesper_replay_stop(reader_.number());
  }
  return kind;
}

void ReplayWorld::refuse() {
  is_over_ = true;
  reader_.refuse();
}

void ReplayWorld::differ(std::string what) {
  is_over_ = true;
  if (result_.difference) return;
  result_.difference = ReplayDifference{turn_, reader_.number(), reader_.offset(), std::move(what)};
}

bool ReplayWorld::expect(RecordKind kind, const char* does) {
  const RecordKind found = next();
  if (found == RecordKind::kNone) return false;
  if (found == kind) return true;
  differ(
      fmt::format("the recording has {} here, but the replay {}", node::record_name(found), does));
  return false;
}

void ReplayWorld::line(const char* direction, std::string_view what) {
  while (what.ends_with(' ')) what.remove_suffix(1);
  buffer_.clear();
  fmt::format_to(std::back_inserter(buffer_), "{:>8} turn {:>6} {} {} {}\n", reader_.number(),
                 turn_, format_instant(read_at_), direction, what);
  options_.trace->write(buffer_);
}

// --- Inputs ---

void ReplayWorld::opened(const Status& status) {
  if (!expect(RecordKind::kOpened, "has started")) return;
  Status recorded;
  if (!node::decode_status(reader_.fields(), recorded).ok()) return refuse();
  if (recorded.ok() != status.ok() ||
      (!status.ok() && recorded.error().code != status.error().code)) {
    return differ(
        fmt::format("the start: recorded {}, replayed {}", text_of(recorded), text_of(status)));
  }
  if (options_.trace != nullptr) line(">", "started: " + text_of(status));
}

void ReplayWorld::take_frame(node::Node& node) {
  ByteReader& in = reader_.fields();
  const SharedBytes frame = SharedBytes::copy_of(in.sized());
  if (!in.ok()) return refuse();
  ++result_.frames;
  const auto decoded = node::decode_frame(frame);
  if (decoded.ok() && decoded.value().from.value() < limits::kNodeIds)
    narrator_.received(decoded.value().from, frame.view());
  if (options_.trace != nullptr) {
    const std::string from =
        decoded.ok() ? fmt::format("from n{} ", decoded.value().from.value()) : std::string();
    line("<", from + describe_frame(frame.view()));
  }
  node.on_message(frame);
}

void ReplayWorld::take_request(node::Node& node) {
  ByteReader& in = reader_.fields();
  const RequestId id(in.varint());
  const std::optional<node::Request> request = node::decode_request(in.sized());
  if (!in.ok() || !request) return refuse();
  ++result_.requests;
  narrator_.asked(id, *request);
  if (options_.trace != nullptr) {
    line("<", one_line(fmt::format("request {}: {}", id.value(), describe(*request))));
  }
  node.on_request(id, *request);
}

void ReplayWorld::take_pressure(node::Node& node) {
  ByteReader& in = reader_.fields();
  const node::MemoryPressure pressure{in.varint() != 0, in.varint(), in.varint(), in.varint() != 0};
  if (!in.ok()) return refuse();
  if (options_.trace != nullptr) line("<", node::record_name(node::RecordKind::kPressure));
  node.on_pressure(pressure);
}

void ReplayWorld::take_done(node::Node& node) {
  ByteReader& in = reader_.fields();
  const std::uint64_t lane = in.varint();
  const std::uint64_t ticket = in.varint();
  storage::DiskDone done;
  if (!node::decode_status(in, done.status).ok() || lane >= submitted_.size()) return refuse();
  auto& waiting = submitted_[lane];
  if (waiting.empty() || waiting.front().ticket != ticket) {
    return differ(fmt::format("batch {} of lane {} is done, but the replay has not submitted it",
                              ticket, lane));
  }
  done.batch = std::move(waiting.front());
  waiting.pop_front();
  for (storage::DiskOp& op : done.batch.ops) {
    auto* read = std::get_if<storage::ReadFile>(&op);
    if (read != nullptr && !node::load_sparse(in, read->bytes)) return refuse();
    if (auto* measured = std::get_if<storage::MeasureVolume>(&op))
      measured->volume = load_volume(in);
  }
  if (!in.ok()) return refuse();
  ++result_.completions;
  if (done.status.ok() && done.batch.lane == storage::DiskLane::kLog)
    narrator_.tell<&WorldObserver::on_log_durable>(result_.view.id, ticket);
  if (options_.trace != nullptr) {
    line("<", fmt::format("batch {} of lane {} is done: {}", ticket, lane, text_of(done.status)));
  }
  node.on_disk_done(std::move(done));
}

Instant ReplayWorld::read_clock() {
  if (!expect(RecordKind::kClock, "reads the clock")) return read_at_;
  const std::uint64_t change = reader_.fields().varint();
  if (!reader_.fields().ok()) {
    refuse();
    return read_at_;
  }
  read_at_ = next_reading(read_at_, change);
  ++result_.readings;
  narrator_.read_clock(read_at_);
  if (options_.trace != nullptr) line("<", "clock");
  return read_at_;
}

Result<std::vector<storage::FileInfo>> ReplayWorld::list() {
  const Error over{ErrorCode::kUnavailable, "the recording does not go on"};
  if (!expect(RecordKind::kListed, "lists the files")) return over;
  ByteReader& in = reader_.fields();
  Status status;
  if (!node::decode_status(in, status).ok()) return refuse(), over;
  const std::uint64_t count = in.varint();
  std::vector<storage::FileInfo> files;
  for (std::uint64_t i = 0; i < count && in.ok(); ++i) {
    std::string name(as_text(in.sized()));
    files.push_back({std::move(name), in.varint()});
  }
  if (!in.ok()) return refuse(), over;
  if (options_.trace != nullptr) line("<", fmt::format("{} files", files.size()));
  if (!status.ok()) return status.error();
  return files;
}

storage::Volume ReplayWorld::measure() {
  if (!expect(RecordKind::kVolume, "measures the volume")) return {};
  const storage::Volume volume = load_volume(reader_.fields());
  if (!reader_.fields().ok()) refuse();
  if (options_.trace != nullptr) line("<", fmt::format("{} bytes are free", volume.free));
  return volume;
}

Result<SharedBytes> ReplayWorld::read(const std::string& name) {
  const Error over{ErrorCode::kUnavailable, "the recording does not go on"};
  if (!expect(RecordKind::kFile, "reads a file")) return over;
  Status status;
  if (!node::decode_status(reader_.fields(), status).ok()) return refuse(), over;
  const std::uint64_t size = reader_.fields().varint();
  if (options_.trace != nullptr) {
    line("<", fmt::format("file {} of {} bytes: {}", name, size, text_of(status)));
  }
  if (!status.ok()) return status.error();
  // Each part takes at least one byte.
  if (size / node::kRecordingPartBytes > reader_.bytes_left()) return refuse(), over;
  auto fill = [&](std::span<std::byte> to) {
    while (!to.empty() && expect(RecordKind::kPart, "reads a file")) {
      const auto part = to.first(std::min(to.size(), node::kRecordingPartBytes));
      if (!node::load_sparse(reader_.fields(), part)) return refuse();
      to = to.subspan(part.size());
    }
  };
  SharedBytes bytes = SharedBytes::make(size, fill);
  if (is_over_) return over;
  return bytes;
}

// --- Outputs ---

template <class Words>
void ReplayWorld::output(RecordKind kind, std::uint64_t hash, Words words) {
  if (is_over_) return;
  const RecordKind found = next();
  if (found == RecordKind::kNone) return;
  if (found != kind) {
    return differ(fmt::format("the recording has {} here, but the replay has {}: {}",
                              node::record_name(found), node::record_name(kind), words()));
  }
  const std::uint64_t recorded = reader_.fields().u64();
  if (!reader_.fields().ok()) return refuse();
  ++result_.outputs;
  if (options_.trace != nullptr) line(">", words());
  if (recorded == hash) return;
  differ(fmt::format("{} differs in the replay: {} (hash recorded {:016x}, replayed {:016x})",
                     node::record_name(kind), words(), recorded, hash));
}

void ReplayWorld::send(NodeId to, ByteView frame) {
  if (to.value() < limits::kNodeIds) narrator_.sent(to, frame);
  output(RecordKind::kSent, node::hash_of_frame(to, frame),
         [&] { return fmt::format("to n{} {}", to.value(), describe_frame(frame)); });
}

void ReplayWorld::meet(const node::AddressRecord& record) {
  const raft::Configuration& members = record.members;
  output(RecordKind::kMet, node::hash_of_members(members), [&] { return text_of(members); });
}

node::Dials ReplayWorld::dials() {
  if (!expect(RecordKind::kDials, "asks which addresses its peers dial")) return {};
  ByteReader& in = reader_.fields();
  node::Dials dials;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const NodeId peer(static_cast<std::uint32_t>(in.varint()));
    dials[peer] = as_text(in.sized());
  }
  if (!in.ok()) refuse();
  if (options_.trace != nullptr) line("<", fmt::format("{} peers have dialled", dials.size()));
  return dials;
}

void ReplayWorld::submit(storage::DiskBatch batch) {
  output(RecordKind::kSubmitted, node::hash_of_batch(batch), [&] { return text_of(batch); });
  submitted_[static_cast<std::size_t>(batch.lane)].push_back(std::move(batch));
}

void ReplayWorld::answer(RequestId request, const node::Answer& answer) {
  narrator_.answered(request, answer);
  output(RecordKind::kAnswered, node::hash_of_answer(request, answer), [&] {
    return one_line(fmt::format("answer to {}: {}", request.value(), describe(answer)));
  });
}

void ReplayWorld::on_event(const node::NodeEvent& event) {
  narrator_.tell<&WorldObserver::on_node_event>(event);
  if (!node::is_recorded(event)) return;
  output(RecordKind::kTold, node::hash_of_event(event), [&] { return describe(event); });
}

// --- Turns ---

void ReplayWorld::turn_begins() {
  if (options_.until_turn == turn_) vesper_replay_stop(reader_.number());
  if (options_.trace != nullptr) line("<", "turn");
}

void ReplayWorld::turn_ended(const node::Node& node) {
  result_.view = node.view();
  result_.deadline = node.next_deadline();
  if (!expect(RecordKind::kTurnEnd, "has ended its turn")) return;
  ByteReader& in = reader_.fields();
  const std::uint64_t changed = in.varint();
  for (std::size_t i = 0; i < node::kSeenFields; ++i) {
    if ((changed >> i & 1) != 0) seen_[i] += unzigzag(in.varint());
  }
  if (!in.ok() || changed >> node::kSeenFields != 0) return refuse();
  compare_seen(seen_, node::seen_of(result_.view, result_.deadline), changed);
  if (is_over_) return;
  result_.turns = turn_;
  if (options_.until_turn == turn_) stops_ = true;
  ++turn_;
}

void ReplayWorld::compare_seen(const node::Seen& recorded, const node::Seen& replayed,
                               std::uint64_t changed) {
  std::string differences;
  std::string changes;
  for (std::size_t i = 0; i < node::kSeenFields; ++i) {
    if (recorded[i] != replayed[i]) {
      differences +=
          fmt::format("{}{}: recorded {}, replayed {}", differences.empty() ? "" : "; ",
                      node::seen_name(i), seen_text(i, recorded[i]), seen_text(i, replayed[i]));
    }
    if (options_.trace != nullptr && (changed >> i & 1) != 0) {
      changes += fmt::format(" {} {}", node::seen_name(i), seen_text(i, recorded[i]));
    }
  }
  if (options_.trace != nullptr) line(">", "turn ends:" + changes);
  if (!differences.empty()) differ("after the turn, " + differences);
}

void ReplayWorld::ended() {
  result_.has_ended = true;
  if (options_.trace != nullptr) line("<", "the process ends");
}

}  // namespace vesper::sim
