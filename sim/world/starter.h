// Runs node::Bootstrap for one start of a simulated machine, and answers the bootstrap's questions
// on behalf of the peers. An initial member is given an ip list or a name (named.h). A machine that
// joins later (a spare) is given --join or a name. An answer has the peer's state at the time of
// the question, and may come late or not at all.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/bootstrap/bootstrap.h"
#include "core/node/node.h"
#include "sim/world/machine_id.h"

namespace vesper::sim {

class Machine;
class WorldImpl;

// The state that the simulator keeps from one start of a machine to the next.
struct StartHistory {
  raft::Urls peer_urls;
  std::optional<MachineId> caller;        // the peer that contacted the empty node (was_called())
  std::vector<node::PeerAnswer> answers;  // PeerAnswer::record holds an index into this vector
  bool has_printed_command = false;       // the next start uses what `member add` has printed
};

class Starter final : private node::BootstrapPeers,
                      private node::BootstrapLog,
                      private node::DataPath {
 public:
  // `config` has the node's settings. run_turn() adds those that depend on the bootstrap's result.
  Starter(WorldImpl& world, Machine& machine, node::NodeConfig config, Random random);
  Starter(const Starter&) = delete;
  Starter& operator=(const Starter&) = delete;

  void on_disk_done(const Status& status) { bootstrap_->on_disk_done(status); }
  // Returns the node's complete configuration, or the error that ends this start. Returns nullopt
  // while the bootstrap is running; then call again after on_disk_done() or at next_deadline().
  std::optional<Result<node::NodeConfig>> run_turn();
  Instant next_deadline() const;

 private:
  void begin();
  void use_printed_command();
  Status check_choice(const node::Place& place) const;
  raft::Urls urls_of(const raft::Member& listed) const;
  bool use_later_id();
  Result<node::NodeConfig> outcome(const Result<node::Place>& found) const;
  raft::Urls urls_of(MachineId machine) const;
  const Machine* peer_at(const std::string& url) const;
  bool reaches(const Machine& peer) const;
  void pass_on_answers();
  Result<node::PeerAnswer> answer_of(const Machine& peer);

  void ask(const std::string& url) override;
  void ask_to_replace(const std::string& url, const node::PeerAnswer& members,
                      NodeId lost) override;
  Result<node::PeerAnswer> read_record(std::string_view record) const override;
  std::uint64_t changes() override;
  void inform(const std::string& text) override;
  void warn(const std::string& text) override { inform(text); }

  WorldImpl& world_;
  Machine& machine_;
  StartHistory& history_;
  const node::NodeConfig config_;
  const Random random_;
  RandomStream draws_;
  node::BootstrapOptions options_;
  std::unique_ptr<node::Bootstrap> bootstrap_;
  bool has_heard_ = false;
  bool has_asked_to_replace_ = false;
  std::int64_t unanswered_ = 0;  // how many of the next questions to peers get no answer
  std::optional<Result<node::PeerAnswer>> answer_;
  // Set while a replacement is requested. The peer's answer may outlive this object.
  std::shared_ptr<std::optional<Status>> replacement_answer_;
  Instant answer_at_ = Instant::never();
};

}  // namespace vesper::sim
