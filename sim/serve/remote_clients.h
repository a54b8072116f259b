// Connects real clients to the simulated cluster of `vesper-sim serve`: each real connection gets a
// simulated connection. A derived class supplies the inputs, from sockets or from a recording. The
// same inputs always give the same run.
#pragma once

#include "sim/run/runner.h"
#include "sim/serve/control.h"
#include "sim/serve/recording.h"
#include "sim/service/server.h"

namespace vesper::sim {

// Runs a scenario for RemoteClients. Where the scenario leaves a setting at the simulator's
// default, the run uses vesperd's default instead.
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
  // The number that the inputs have for an open call with this ClientCall::id; 0: there is none.
  std::uint64_t input_number_of(std::uint64_t call) const;
  // Returns an input that arrives before `next`, the time of the next event or step; nothing if
  // none arrives. Called only between the cluster's becoming ready and a Stop. An invalid input
  // counts as a Stop.
  virtual std::optional<recording::Arrival> await(std::uint64_t turn, Instant next) = 0;
  // Reports a call just before the simulated connection gets it.
  virtual void on_open(std::uint64_t /*call*/) {}
  virtual void on_reply(std::uint64_t /*connection*/, std::uint64_t /*call*/,
                        const service::Reply& /*reply*/) {}
  // Reports the end of a call, unless the call ended because its connection broke.
  virtual void on_end(std::uint64_t /*connection*/, std::uint64_t /*call*/,
                      const service::Ending& /*ending*/) {}
  virtual void on_control(const inputs::Control& /*accepted*/) {}
  // Returns nullptr if the connection was refused, or the client has closed it.
  const Connection* find(std::uint64_t connection) const;

  Cluster& cluster_;
  std::optional<Controller> controller_;

 private:
  struct Remote {
    NodeId member;
    std::string name;
    std::shared_ptr<Connection> connection;
    std::map<std::uint64_t, std::uint64_t> calls;  // from Input::call to ClientCall::id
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
