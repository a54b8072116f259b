// Writes a run as readable text: messages, state changes, faults and client operations. Each line
// begins with the number of its event, such as "512 12.345678901s n2 > n0 #37 VoteRequest term 3".
// #37 is the number of the frame; the line where it arrives has it too. An observer, like the
// checkers. It writes to a sink because sim opens no files.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "sim/world/observer.h"

namespace vesper::sim {

class TraceSink {
 public:
  virtual ~TraceSink() = default;
  // One line, with its newline.
  virtual void write(std::string_view line) = 0;
};

class Trace : public WorldObserver {
 public:
  // The sink must outlive the trace.
  explicit Trace(TraceSink& sink) : sink_(sink) {}

  bool follows_machines() const override { return true; }
  void on_swapped(Instant at, NodeId former, NodeId node) override;
  void on_namesake(std::optional<NodeId> machine) override { namesake_ = machine; }
  void on_world(const WorldConfig& config) override;
  void on_busy(Instant at, NodeId node, Duration lasts) override;
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;
  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_opened(Instant at, const node::Node& node) override;
  void on_crash(Instant at, NodeId node) override;
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_log_durable(Instant at, NodeId node, std::uint64_t ticket) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t state_hash) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_frame(Instant at, const FrameStep& step) override;
  void on_corrupted(Instant at, NodeId from, NodeId to, ByteView frame, bool left_trace) override;
  void on_invoke(Instant at, const Operation& operation) override;
  void on_retry(Instant at, OperationId id, NodeId node) override;
  void on_redirect(Instant at, OperationId id, NodeId node) override;
  void on_register(Instant at, ClientId client, NodeId node) override;
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override;
  void on_give_up(Instant at, OperationId id) override;
  void on_note(Instant at, NodeId node, const std::string& text) override {
    line(at, name_of(node), text);
  }
  void on_fault(Instant at, const Fault& fault) override;
  void on_event_end(Instant /*at*/, std::uint64_t event) override { event_ = event; }

 private:
  void line(Instant at, std::string_view who, std::string_view what);

  TraceSink& sink_;
  std::uint64_t event_ = 0;  // the last one that is over
  std::string buffer_;
  std::optional<NodeId> namesake_;
  std::map<NodeId, std::uint64_t> disk_used_;  // as last written
};

// "AppendRequest term 3 previous 2/7 commit 6 entries 2".
std::string describe(const raft::Message& message);
// The same for a frame of any kind.
std::string describe_frame(ByteView frame);
// "lost: the link is cut"; empty if the frame was not lost.
std::string_view describe_loss(FrameStep::Kind kind);
// "is leader in term 3: won the election".
std::string describe(const node::NodeEvent& event);
// "success 1.5", "redirect ".
std::string describe(const node::Answer& answer);
std::string describe(const node::Request& request);
// "links: 10Mbit/s; disk of n1: 300MiB"; empty if the world is unlimited.
std::string describe_limits(const WorldConfig& config);
// "12.345678901s".
std::string format_instant(Instant at);

}  // namespace vesper::sim
