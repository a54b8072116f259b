// The cluster's side of a live run: a simulated connection for each real one. A derived class
// brings the inputs, from sockets or from a recording. Equal inputs give an equal run.
#pragma once

#include "sim/run/runner.h"
#include "sim/serve/control.h"
#include "sim/serve/recording.h"
#include "sim/service/server.h"

namespace vesper::sim {

// Runs a scenario for RemoteClients. Settings that have the simulator's default get vesperd's.
RunResult run_for_remote_clients(Scenario scenario, const RunOptions& options);

class RemoteClients : public Driver {
 public:
  // The facade must outlive the run.
  RemoteClients(Cluster& cluster, const Facade& facade);

  void on_live_start(OpenScenario& run) final { controller_.emplace(cluster_, run); }
  void on_step(std::size_t step) override { controller_->on_step(step); }
  std::optional<Violation> after_event() final;
  bool is_done() const final { return is_done_; }
  bool take_input(Instant next) final;

 protected:
  // What comes before the event or step of this turn, which is due at `next`. Not asked until the
  // cluster is ready, or after a Stop. An arrival that is not valid is a Stop.
  virtual std::optional<recording::Arrival> await(std::uint64_t turn, Instant next) = 0;
  virtual void on_reply(std::uint64_t /*connection*/, std::uint64_t /*call*/,
                        const service::Reply& /*reply*/) {}
  // Not for the calls of a broken connection.
  virtual void on_end(std::uint64_t /*connection*/, std::uint64_t /*call*/,
                      const service::Ending& /*ending*/) {}
  virtual void on_control(const inputs::Control& /*accepted*/) {}
  // Nullptr: it is refused or closed.
  const Connection* find(std::uint64_t connection) const;

  Cluster& cluster_;
  std::optional<Controller> controller_;

 private:
  struct Remote {
    NodeId member;
    std::string name;
    std::shared_ptr<Connection> connection;
    std::map<std::uint64_t, std::uint64_t> calls;  // the cluster's ids, by the client's
  };

  void apply(Input input, const std::shared_ptr<const std::string>& bytes);
  void control(const Input& input);
  void connect(std::uint64_t id, NodeId member);
  void open(Remote& remote, Input input, const std::shared_ptr<const std::string>& bytes);
  void finish(Remote& remote, std::uint64_t call, const std::optional<service::RpcError>& error);
  void stop();
  void tick();

  enum class Phase : std::uint8_t { kNew, kElecting, kServing, kStopping };
  Phase phase_ = Phase::kNew;
  bool is_done_ = false;
  std::uint64_t turn_ = 0;
  std::map<std::uint64_t, Remote> remotes_;
};

}  // namespace vesper::sim
