// Judges the calls of the user's program, under `vesper-sim serve` and in property tests. It sees
// what the clients send, what reaches them, the store and the faults, and never changes a run.
// sim/SERVE.md lists its remarks. A correct program must get none, so the judge waits for
// kFairTime without faults, and keeps silent where calls cannot prove a mistake. Its memory is
// bounded.
#pragma once

#include <memory>

#include "sim/remarks/call_remark.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class CallJudge final : public WorldObserver {
 public:
  enum class Subject : std::uint8_t {
    kRealProgram,       // all connections from outside count as one program
    kSimulatedClients,  // each client is a program of its own
  };
  explicit CallJudge(Subject subject);
  ~CallJudge() override;

  // By time, with the suspicions. A remark goes again if the program repairs its mistake after all.
  CallRemarks remarks() const;
  // Whether more time may turn a suspicion into a remark.
  bool has_suspicion() const;
  // Also whether the program may still be about to react to a fault.
  bool needs_time() const;

  void on_world(const WorldConfig& config) override;
  void on_client_step(Instant at, const ClientStep& step) override;
  void on_call_step(Instant at, const CallStep& step) override;
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;
  void on_fault(Instant at, const Fault& fault) override;
  void on_directory_restored(Instant at, const storage::Identity& identity,
                             const StoreContents& promised) override;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace vesper::sim
