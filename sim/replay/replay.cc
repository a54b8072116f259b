#include "sim/replay/replay.h"

#include <fmt/format.h>

#include "core/node/node.h"
#include "sim/replay/replay_world.h"

namespace vesper::sim {

namespace {

using node::RecordKind;

struct Life {
  std::string sources;
  node::NodeConfig config;
  Random random{0};
};

Result<Life> read_beginning(node::RecordingReader& reader, std::string_view program) {
  if (reader.next() != RecordKind::kBegin) {
    if (reader.damage()) return *reader.damage();
    if (!reader.status().ok()) return reader.status().error();
    return invalid(
        fmt::format("no complete turn from offset {} on: the recording ends in its "
                    "first turn (--unfinished replays that part)",
                    node::kRecordingHeaderBytes));
  }
  ByteReader& in = reader.fields();
  const std::string_view recorded_by = as_text(in.sized());
  const std::string_view sources = as_text(in.sized());
  const std::uint64_t seed = in.u64();
  const ByteView encoded = in.sized();
  if (in.ok() && recorded_by != program) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("at offset {}: recorded by version {}, this program is {}: a replay "
                             "needs the same version",
                             reader.offset(), recorded_by, program)};
  }
  auto config = node::decode_config(encoded);
  if (!in.ok() || !config.ok()) {
    reader.refuse();
    return reader.status().error();
  }
  return Life{std::string(sources), std::move(config.value()), Random(seed)};
}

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

Result<Replayed> replay(ByteView file, const ReplayOptions& options) {
  auto opened = node::RecordingReader::open(file);
  if (!opened.ok()) return opened.error();
  node::RecordingReader& reader = opened.value();
  if (options.unfinished) reader.go_on_unfinished();
  auto life = read_beginning(reader, options.program);
  if (!life.ok()) return life.error();

  Replayed result;
  result.is_cut = reader.is_cut();
  result.sources = life.value().sources;
  Narrator narrator(options.observer, life.value().config.id);
  ReplayWorld world(reader, options, narrator, result);
  node::Node node(std::move(life.value().config), world.environment(life.value().random));
  const Status started = node.open();
  if (started.ok()) narrator.tell<&WorldObserver::on_opened>(node);
  world.opened(started);
  if (started.ok() && !world.is_over()) world.turn_ended(node);
  while (true) {
    narrator.tell<&WorldObserver::on_event_end>(result.events);
    if (world.is_over()) break;
    const RecordKind kind = world.next();
    if (kind != RecordKind::kNone) go_on(kind, node, world);
  }
  if (!reader.status().ok()) return reader.status().error();
  if (!result.is_stopped && !result.difference) result.damage = reader.damage();
  return result;
}

}  // namespace vesper::sim
