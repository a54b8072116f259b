// What a node needs in every phase: its environment and identity, the frames and answers of the
// current turn, and the reason why it has stopped. Node owns the context. Forming, Running and
// their parts reach the outside only through the context, and do not know the class Node.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/node/api/counts.h"
#include "core/node/api/ports.h"
#include "core/node/config.h"
#include "core/node/log/divergence_note.h"
#include "core/node/log/outbox.h"
#include "core/storage/counting_disk.h"

namespace vesper::node {

// The facts in a node's events and frames that only its current phase knows: Forming or Running.
class CurrentPhase {
 public:
  virtual ~CurrentPhase() = default;
  // Updates the fields of the view that this phase owns.
  virtual void look(NodeView& view) const = 0;
  // Sets the frame's cluster and version.
  // Requires: the node's incarnation is durable, because the receiver of a frame may bind the
  // node's id to that incarnation for good.
  virtual void stamp(Frame& frame) const = 0;
};

class Context final : public FrameSink, public Reporter {
 public:
  // Requires: `config` outlives the context.
  Context(const NodeConfig& config, Environment environment);
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  // Call it before the first event, frame or view, and again when the phase changes.
  void enter(const CurrentPhase& phase) { phase_ = &phase; }
  // Sends the frames that are due, and all answers.
  void end_turn(Instant now);

  const NodeConfig& config() const { return config_; }
  Environment& environment() { return environment_; }
  storage::CountingDisk& disk() { return disk_; }
  Instant now() const { return environment_.clock.now(); }
  // The data directory's identity; Forming creates it.
  storage::Identity& identity() { return identity_; }
  Answers& answers() { return answers_; }
  Outbox& outbox() { return outbox_; }
  const ReasonCounts& reasons() const { return reasons_; }
  // The last leadership transfer that this node has begun.
  const std::optional<HandsOver>& handover() const { return handover_; }
  bool stopped() const { return stop_reason_.has_value(); }
  // Requires: stopped().
  const Error& stop_reason() const { return *stop_reason_; }
  // Brings the view up to date.
  const NodeView& view();
  // The last result of view().
  NodeView& last_view() { return view_; }

  void emit(EventBody body) override;
  void emit_configuration(Index index, const raft::Configuration& configuration) override;
  void ignore(std::string why) override;
  void stop(Error error) override;
  void stop_for_good(const std::string& why) override;
  void leave_note(const DivergenceNote& note);
  // For all frames except Raft messages, which are too many to copy (Replication::send).
  void send_frame(NodeId to, FrameBody body) override;

 private:
  void count_refusal(Overload why, Instant now);

  const NodeConfig& config_;
  storage::CountingDisk disk_;
  Environment environment_;
  const CurrentPhase* phase_ = nullptr;
  storage::Identity identity_;
  Answers answers_;
  Outbox outbox_{environment_.network};
  std::optional<Error> stop_reason_;
  ReasonCounts reasons_;
  std::optional<HandsOver> handover_;
  Instant refusal_reported_at_;
  std::optional<Instant> last_ignored_;
  std::uint64_t ignored_ = 0;
  std::vector<std::byte> scratch_;
  NodeView view_;  // kept, because observers get it with every call
};

}  // namespace vesper::node
