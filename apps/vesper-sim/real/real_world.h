// A World whose nodes are vesperd processes, and whose time is the machine's. World still owns the
// event queue, the state of the links, and which machines are up, so steps, selectors and clients
// work unchanged. Each machine that is up has an unopened node that stands in for the process.
#pragma once

#include <map>
#include <set>

#include "apps/vesper-sim/real/messages.h"
#include "apps/vesper-sim/real/processes.h"
#include "apps/vesper-sim/real/proxy.h"
#include "sim/check/violation.h"
#include "sim/world/world.h"

namespace vesper::app::real {

// How often a real run asks each node for its state.
inline constexpr Duration kSampleInterval = Duration::milliseconds(10);

class RealWorld final : public sim::World {
 public:
  RealWorld(sim::WorldConfig world_config, sim::Observers world_observers, ProcessSetup setup);

  // Serves the sockets until the world's time `next`, or until a call has ended before that. In the
  // second case, it advances the world's time to the present, and returns true.
  bool take_input(Instant next);
  NodeCalls& calls() { return calls_; }
  // The reading of the machine's clock at the world's time 0.
  Instant origin() const { return origin_; }
  // Whether the node's present process has told its state.
  bool has_answered(NodeId node) const { return is_up(node) && known_[node.value()].has_answered; }
  bool has_lost_files(NodeId node) const { return is_wiped(node) || disk(node).is_unlinked(); }
  // The terms in which a sample has shown a leader.
  std::size_t elections() const { return led_terms_.size(); }
  // How fast the machine has been.
  struct Pace {
    Duration longest_lag;      // of an event, because this process had no CPU or too much work
    Duration longest_silence;  // of a running node that was asked for its state
    Duration longest_disk_wait;
    Duration sync_median;  // in the last minute, at the leader
  };
  const Pace& pace() const { return pace_; }
  // The first node that has stopped without a cause.
  const std::optional<sim::Violation>& violation() const { return violation_; }
  // Why the run cannot go on, if the cause is no fault of the nodes. Otherwise empty.
  std::string problem() const;

  // Returns once the cluster has formed, or there is a problem(). That moment is the time 0.
  void start() override;
  void crash(NodeId node, std::optional<sim::CrashLoss> loss) override;
  void restart(NodeId node, sim::ProcessFault::Kind kind) override;
  void pause(NodeId node) override;
  void resume(NodeId node) override;
  bool terminate(NodeId node, std::optional<Duration> down_for) override;
  void wipe(NodeId node, bool keeps_running, bool keeps_folders) override;
  // The system holds a request for a paused process.
  void receive(NodeId /*at*/, std::function<void()> take) override { take(); }
  void hand_request(NodeId to, RequestId id, const node::Request& request,
                    sim::OperationId operation) override;
  void withdraw_request(RequestId id) override;
  void ask(NodeId to, const node::Request& request,
           std::function<void(const node::Answer&)> then) override;
  const node::NodeView& view(NodeId node) const override { return known_[node.value()].view; }

 private:
  struct Known {
    node::NodeView view;
    std::optional<Sample> sampled;  // waits for the other samples of its round
    std::uint64_t status_call = 0;
    std::optional<Instant> asked_at;  // none: the node has a reason not to answer that call
    bool has_answered = false;
  };

  void serve_until(Instant reading);
  void await_cluster();
  void start_process(NodeId node);
  void forget_process(NodeId node);
  void look_for_end(NodeId node);
  void note_stop(NodeId node, bool may_have_cause, const std::string& how);
  void sample_again();
  void ask_for_views();
  void publish_views();
  void set_view(NodeId node, const node::NodeView& next);
  std::uint64_t send(NodeId to, const node::Request& request,
                     std::function<void(const node::Answer&)> then);

  Sockets sockets_;
  Proxy proxy_{sockets_, links, config()};
  const std::vector<std::uint16_t> ports_ = proxy_.ports();
  NodeCalls calls_{sockets_, ports_};
  Processes processes_;  // after the ports, which no other run may get while a node lives
  std::vector<NodeId> nodes_;
  std::vector<Known> known_;                     // by node
  std::map<RequestId, std::uint64_t> requests_;  // of clients, and their calls
  std::set<Term> led_terms_;
  Instant origin_;
  Instant served_at_;  // a reading of the clock
  Pace pace_;
  std::optional<sim::Violation> violation_;
  std::string failed_start_;
};

}  // namespace vesper::app::real
