// Replays a recording (core/record/format.h) that a node made in production. It gives the
// same core each recorded input, turn, clock reading and disk read, and compares everything that
// the node does with the recording. For `vesper-sim replay` and tests.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/record/reader.h"
#include "sim/replay/narrator.h"
#include "sim/run/trace.h"

namespace vesper::sim {

struct ReplayOptions {
  // The version of this program. Recordings of another version are refused.
  std::string_view program;
  // Stops after this record or turn; nullopt: replays all. Calls vesper_replay_stop directly before
  // it: outside the node for an input or a turn, inside the node's call for an output.
  std::optional<std::uint64_t> until_event;
  std::optional<std::uint64_t> until_turn;
  // Also replays the records of a last turn that is incomplete.
  bool unfinished = false;
  // Gets a line for each input and output; nullptr: no trace.
  TraceSink* trace = nullptr;
};

struct ReplayDifference {
  std::uint64_t turn = 0;   // 0: the start
  std::uint64_t event = 0;  // the record's number
  std::uint64_t offset = 0;
  std::string what;
};

struct Replayed {
  std::string sources;       // identifies the source code of the program that recorded
  std::uint64_t seed = 0;    // is drawn for each life of a node
  std::uint64_t events = 0;  // records
  std::uint64_t turns = 0;   // completed turns without a difference
  std::uint64_t frames = 0;
  std::uint64_t requests = 0;
  std::uint64_t completions = 0;
  std::uint64_t readings = 0;
  std::uint64_t outputs = 0;
  node::NodeView view;  // at the end
  Instant deadline;     // for the node's next turn, likewise
  std::optional<ReplayDifference> difference;
  bool is_stopped = false;  // at until_event or until_turn
  bool has_ended = false;   // the recording contains the end of the node's life
  bool is_cut = false;      // an incomplete turn follows
  // Damage after the last complete turn. Everything before it was replayed.
  std::optional<Error> damage;
};

class ReplayWorld;

// A replay that its owner drives step by step, so that several can run side by side.
class NodeReplay {
 public:
  // The file's bytes and the narrator must outlive the replay. Errors: as replay().
  static Result<std::unique_ptr<NodeReplay>> open(ByteView file, const ReplayOptions& options,
                                                  Narrator& narrator);
  ~NodeReplay();

  // Replays the start of the node, one input or one turn. False: nothing was left.
  bool step();
  const node::NodeConfig& config() const { return config_; }
  // Requires: a step has been replayed. A call that reads the node's clock makes the replay differ.
  const node::Node& node() const { return *node_; }
  const Replayed& so_far() const { return result_; }
  // Requires: step() has returned false.
  Result<Replayed> result() const;

 private:
  NodeReplay(node::RecordingReader reader, const ReplayOptions& options, Narrator& narrator);
  Status read_beginning();

  node::RecordingReader reader_;
  ReplayOptions options_;
  Narrator& narrator_;
  Replayed result_;
  node::NodeConfig config_;
  std::unique_ptr<ReplayWorld> world_;
  std::unique_ptr<node::Node> node_;
};

// Replays a whole recording.
// Errors: kInvalid (not a recording, or not what a recorder writes), kCorruption, kMismatch
// (another version of the format or the program). The messages contain the offset.
Result<Replayed> replay(ByteView file, const ReplayOptions& options);

}  // namespace vesper::sim

// Does nothing. A place for a debugger's breakpoint (ReplayOptions::until_event).
extern "C" void vesper_replay_stop(std::uint64_t event);
