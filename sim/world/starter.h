// Runs node::Bootstrap for one start of a simulated machine, and answers its questions to peers. An
// initial member is given an ip list or a name (named.h). A machine that joins later (a spare) is
// given --join or a name. An answer has the peer's state at the time of the question, and may come
// late or not at all.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/bootstrap/bootstrap.h"
#include "core/node/node.h"

namespace vesper::sim {

class Member;
class WorldImpl;

// What a machine's next start needs to know of its earlier ones.
struct StartHistory {
  raft::Urls peer_urls;
  std::optional<NodeId> caller;           // see Node::was_called
  std::vector<node::PeerAnswer> answers;  // the record of each is its position
  std::optional<node::Place> place;  // found on another machine, so the next start skips Bootstrap
};

class Starter final : private node::BootstrapPeers, private node::BootstrapLog {
 public:
  // `config`: of the node, as far as it does not depend on its place.
  Starter(WorldImpl& world, Member& member, node::NodeConfig config, Random random);
  Starter(const Starter&) = delete;
  Starter& operator=(const Starter&) = delete;

  void on_disk_done(const Status& status) { bootstrap_->on_disk_done(status); }
  // Nullopt: the bootstrap is not over, and continues after the disk's next completion or at
  // next_deadline().
  std::optional<Result<node::NodeConfig>> run_turn();
  Instant next_deadline() const;
  // Set if run_turn has failed because the node must continue under an id that this machine cannot
  // run (world_replacements.cc).
  const std::optional<node::Place>& other_place() const { return other_place_; }

 private:
  void begin();
  void use_printed_command();
  Result<node::NodeConfig> outcome(const Result<node::Place>& place) const;
  raft::Urls urls_of(NodeId machine) const;
  const Member* peer_at(const std::string& url) const;
  bool reaches(const Member& peer) const;
  void pass_on_answers();
  Result<node::PeerAnswer> answer_of(const Member& peer);

  void ask(const std::string& url) override;
  void ask_to_replace(const std::string& url, const node::PeerAnswer& members,
                      NodeId lost) override;
  Result<node::PeerAnswer> read_record(std::string_view record) const override;
  void inform(const std::string& text) override;
  void warn(const std::string& text) override { inform(text); }

  WorldImpl& world_;
  Member& member_;
  StartHistory& history_;
  const node::NodeConfig config_;
  const Random random_;
  RandomStream draws_;
  node::BootstrapOptions options_;
  std::unique_ptr<node::Bootstrap> bootstrap_;
  bool has_heard_ = false;
  std::int64_t unanswered_ = 0;  // so many more questions are lost
  std::optional<Result<node::PeerAnswer>> answer_;
  // Set while a replacement is requested. The peer's answer may outlive this object.
  std::shared_ptr<std::optional<Status>> replacement_answer_;
  std::optional<node::Place> other_place_;
  Instant answer_at_ = Instant::never();
};

}  // namespace vesper::sim
