#include "sim/replay/replay.h"

#include <fmt/format.h>

#include "core/node/node.h"
#include "sim/replay/replay_world.h"

namespace vesper::sim {

namespace {

using node::RecordKind;

// Drives the node between two records, as its owner does in production (net/runtime.cc).
void go_on(RecordKind kind, node::Node& node, ReplayWorld& world) {
  switch (kind) {
    case RecordKind::kFrame:
      return world.take_frame(node);
    case RecordKind::kRequest:
      return world.take_request(node);
    case RecordKind::kDiskDone:
      return world.take_done(node);
    case RecordKind::kPressure:
      return world.take_pressure(node);
    case RecordKind::kTurn:
      world.turn_begins();
      node.run_turn();
      return world.turn_ended(node);
    case RecordKind::kEnd:
      return world.ended();
    default:
      return world.differ(fmt::format("the recording has {} here, but the replay has nothing more",
                                      node::record_name(kind)));
  }
}

}  // namespace

NodeReplay::NodeReplay(node::RecordingReader reader, const ReplayOptions& options,
                       Narrator& narrator)
    : reader_(std::move(reader)),
      options_(options),
      narrator_(narrator),
      world_(std::make_unique<ReplayWorld>(reader_, options_, narrator, result_)) {
  if (options.unfinished) reader_.go_on_unfinished();
  result_.is_cut = reader_.is_cut();
}

NodeReplay::~NodeReplay() = default;

Result<std::unique_ptr<NodeReplay>> NodeReplay::open(ByteView file, const ReplayOptions& options,
                                                     Narrator& narrator) {
  auto reader = node::RecordingReader::open(file);
  if (!reader.ok()) return reader.error();
  std::unique_ptr<NodeReplay> replay(new NodeReplay(std::move(reader.value()), options, narrator));
  VESPER_TRY(replay->read_beginning());
  return replay;
}

Status NodeReplay::read_beginning() {
  if (reader_.next() != RecordKind::kBegin) {
    if (reader_.damage()) return *reader_.damage();
    if (!reader_.status().ok()) return reader_.status().error();
    return invalid(
        fmt::format("no complete turn from offset {} on: the recording ends in its "
                    "first turn (--unfinished replays that part)",
                    node::kRecordingHeaderBytes));
  }
  ByteReader& in = reader_.fields();
  const std::string_view recorded_by = as_text(in.sized());
  result_.sources = as_text(in.sized());
  result_.seed = in.u64();
  const ByteView encoded = in.sized();
  if (in.ok() && recorded_by != options_.program) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("at offset {}: recorded by version {}, this program is {}: a replay "
                             "needs the same version",
                             reader_.offset(), recorded_by, options_.program)};
  }
  auto config = node::decode_config(encoded);
  if (!in.ok() || !config.ok()) {
    reader_.refuse();
    return reader_.status().error();
  }
  config_ = std::move(config.value());
  return {};
}

bool NodeReplay::step() {
  if (node_ != nullptr) {
    const RecordKind kind = world_->next();
    if (kind != RecordKind::kNone) go_on(kind, *node_, *world_);
    return kind != RecordKind::kNone;
  }
  node_ = std::make_unique<node::Node>(config_, world_->environment(Random(result_.seed)));
  const Status started = node_->open();
  if (started.ok()) narrator_.tell<&WorldObserver::on_opened>(*node_);
  world_->opened(started);
  if (started.ok() && !world_->is_over()) world_->turn_ended(*node_);
  return true;
}

Result<Replayed> NodeReplay::result() const {
  if (!reader_.status().ok()) return reader_.status().error();
  Replayed result = result_;
  if (!result.is_stopped && !result.difference) result.damage = reader_.damage();
  return result;
}

Result<Replayed> replay(ByteView file, const ReplayOptions& options) {
  Narrator silent;
  const auto opened = NodeReplay::open(file, options, silent);
  if (!opened.ok()) return opened.error();
  while (opened.value()->step()) {
  }
  return opened.value()->result();
}

}  // namespace vesper::sim
