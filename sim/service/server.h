// Runs one member's client API (core/service) in the simulator. Server simulates what vesperd
// provides to the service: connections, access to the node and its peers, a wall clock, and
// password hashing.
#pragma once

#include "core/service/service.h"
#include "sim/service/connection.h"
#include "sim/service/crypto.h"
#include "sim/service/unsent_lists.h"

namespace vesper::sim {

// What real clients must see instead of the simulator's stand-ins.
struct Facade {
  std::vector<std::string> urls;                                   // by the member's id
  std::function<Result<std::string>(std::string_view)> normalize;  // for Peers::normalize()
  service::ChooseConverter choose_converter;
};

// The settings of this node's service. Requires: the ranges of `spec` are drawn.
service::Config service_config_of(const ServiceSpec& spec, const WorldConfig& world, NodeId node);

class Server final : public Frontend,
                     service::Replica,
                     service::Peers,
                     service::WallClock,
                     service::PasswordHasher {
 public:
  Server(Cluster& cluster, NodeId id);

  // Call before the member starts. The facade must outlive this object.
  void set_facade(const Facade& facade) { facade_ = &facade; }
  // Returns nullptr while the process is down.
  const service::Replica* replica() const { return service_ ? this : nullptr; }
  bool is_ready() const { return service_ && service_->is_ready(); }
  bool is_listening() const { return service_ && !service_->is_draining(); }
  // Requires: is_listening().
  std::shared_ptr<Connection> accept();
  // All counts are zero while the process is down.
  service::Service::Usage usage() const {
    return service_ ? service_->usage() : service::Service::Usage();
  }

  // post() runs the input after the delay; a paused process runs it on resuming. The input is
  // dropped if the process ends first.
  using Input = std::function<void(service::Service&)>;
  void post(Duration delay, Input input);

  void on_start() override;
  void on_answer(RequestId id, const node::Answer& answer) override;
  void after_turn() override;
  Instant next_deadline() const override;
  void on_resume() override;
  void on_terminate() override;
  void on_stop() override { stop(false); }
  void on_crash() override;

 private:
  RequestId submit(const node::Request& request) override;
  void report(node::MemoryPressure pressure) override;
  kv::Revision compaction_horizon() const override { return world_.node(id_).compaction_horizon(); }
  const node::NodeView& view() const override { return world_.view(id_); }
  node::MemoryUse memory() const override { return world_.node(id_).memory(); }
  const kv::Store* store() const override;
  ClusterVersion cluster_version() const override;
  const raft::Raft* raft() const override { return world_.node(id_).raft(); }
  std::string address_of(const raft::Member& member) const override;
  Result<std::string> normalize(std::string_view address) const override;
  RequestId relay(NodeId leader, const node::Request& change,
                  const service::Authorization& authorization) override;
  std::uint64_t seconds_since_1970() const override { return wall_seconds(world_, id_); }
  void begin(const std::string& password, const std::string& salt) override;

  void verify_if_due();
  void fragment_later();
  void send_slowly(RequestId id, const std::shared_ptr<const kv::Outcome>& outcome);
  void stop(bool is_graceful);

  Cluster& cluster_;
  World& world_;
  const NodeId id_;
  RandomStream draws_;
  SimCrypto crypto_;
  const Facade* facade_ = nullptr;
  std::optional<service::Service> service_;
  std::optional<UnsentLists> lists_;  // only with a memory limit
  node::MemoryPressure pressure_;     // as the service has reported it
  std::uint64_t gaps_ = 0;            // simulated fragmentation in bytes, added to each report
  std::uint64_t life_ = 0;
  std::size_t unverified_runs_ = 0;
  std::vector<Input> held_;  // inputs that arrived while the process was paused
  std::vector<std::shared_ptr<Connection>> connections_;
};

}  // namespace vesper::sim
