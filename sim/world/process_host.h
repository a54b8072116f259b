// Runs a node::Process (core/start/process.h) on a simulated machine. It makes the operator's
// command, and answers the process's questions on behalf of the peers. An initial member is given
// an ip list or a name (named.h). A machine that joins later (a spare) is given --join or a name.
// An answer has the peer's state at the time of the question, and may come late or not at all.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/node/node.h"
#include "core/start/process.h"
#include "sim/world/machine_id.h"

namespace vesper::sim {

class Machine;
class WorldImpl;

// The state that the simulator keeps from one process of a machine to the next.
struct StartHistory {
  raft::Urls peer_urls;
  std::vector<node::PeerAnswer> answers;  // PeerAnswer::record holds an index into this vector
  bool has_printed_command = false;       // the next start uses what `member add` has printed
  bool has_corrected_line = false;        // the node's own line no longer says 0.0.0.0
};

class ProcessHost final : private node::Host {
 public:
  ProcessHost(WorldImpl& world, Machine& machine);
  ProcessHost(const ProcessHost&) = delete;
  ProcessHost& operator=(const ProcessHost&) = delete;

  node::Process& process() { return process_; }
  // Begins a start, for which the machine has a new life. `config` has the node's settings.
  void start(node::NodeConfig config, Random random);
  // Gives the process what has come for it. Call it after other inputs, and at next_deadline().
  void run_turn();
  Instant next_deadline() const { return std::min(answer_at_, process_.next_deadline()); }
  bool awaits_answer() const { return answer_at_ != Instant::never(); }
  // The node's complete configuration, or why it cannot run. Requires: the phase is kRunning.
  Result<node::NodeConfig> node_config() const;
  // The start has completed any restore or forced cluster, and the node is about to open.
  void on_opening();
  // A frame of this machine has made the empty node stop (Node::was_called).
  void on_called(MachineId by) { caller_ = caller_.value_or(by); }
  // Why the process has stopped its node since the last call.
  std::optional<Error> take_stop() { return std::exchange(stop_, std::nullopt); }
  // Whether the cluster has a later member at this machine than the one in its command with --join.
  bool has_outdated_id() const;
  // Whether the empty node cannot find its member, because its own line says 0.0.0.0, and the
  // member with the id of that line is gone. The node then advises to correct the line.
  bool needs_corrected_line() const;

 private:
  node::Intent make_intent();
  bool has_dropped_flag() const;
  bool sees_real_cluster_above() const;
  node::ByName printed_command(node::ByName old) const;
  Status check_choice(const node::Place& place) const;
  raft::Urls urls_of(const raft::Member& listed) const;
  raft::Urls urls_of(MachineId machine) const;
  const Machine* peer_at(const std::string& url) const;
  bool reaches(const Machine& peer) const;
  Result<node::PeerAnswer> answer_of(const Machine& peer);

  void log(Level level, const std::string& text) override;
  const node::Clock& clock() const override;
  Random random() override { return random_; }
  std::int64_t wall_time() const override { return 1; }
  node::DirectoryFacts look() override;
  Status open_directory() override { return {}; }
  storage::Disk& disk() override;
  node::ForeignRestore* foreign_restore() override { return nullptr; }
  std::uint64_t path_changes() override;
  std::optional<ClusterId> covering_cluster() override;
  void stop_disk() override;
  Status run_in_own_directory(std::vector<storage::DiskOp> ops) override;
  void ask(const std::string& url) override;
  void ask_to_replace(const std::string& url, const node::PeerAnswer& members,
                      NodeId lost) override;
  Result<node::PeerAnswer> read_record(std::string_view record) const override;
  node::NodeStatus node_status() override;
  void stop_node(const Error& why) override { stop_ = why; }

  WorldImpl& world_;
  Machine& machine_;
  StartHistory& history_;
  node::Process process_;

  // --- Of the present start ---
  node::NodeConfig config_;
  Random random_{0};
  RandomStream draws_{random_, {Purpose::kPeerAnswer}};
  bool has_heard_ = false;
  bool has_begun_empty_ = false;
  bool has_abandoned_ = false;   // observers have got on_abandoned
  std::int64_t unanswered_ = 0;  // how many of the next questions to peers get no answer
  std::optional<Result<node::PeerAnswer>> answer_;
  // Set while a replacement is requested. The peer's answer may outlive this object.
  std::shared_ptr<std::optional<Status>> replacement_answer_;
  Instant answer_at_ = Instant::never();
  std::optional<MachineId> caller_;
  std::optional<Error> stop_;
};

}  // namespace vesper::sim
