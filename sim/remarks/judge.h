// Looks for mistakes in the calls of the user's program, under `vesper-sim serve` and in property
// tests, and reports them as remarks (listed in apps/manual/simulate/serve.md). The judge observes
// the clients' requests and replies, the store and the faults, and never changes a run. A correct
// program must get no remark. So the judge gives the program kFairTime (facts.h) without faults to
// react, and says nothing if the calls do not prove a mistake. The judge's memory use is bounded.
#pragma once

#include <memory>

#include "sim/remarks/call_remark.h"
#include "sim/remarks/http_call.h"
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

  // Returns the remarks and the suspicions (uncertain remarks), ordered by time. A remark is
  // withdrawn if the program repairs its mistake later.
  CallRemarks remarks() const;
  // Whether more time may turn a suspicion into a remark.
  bool has_suspicion() const;
  // Whether the run should go on: has_suspicion() is true, or the program may still be about to
  // react to a fault.
  bool needs_time() const;

  // Describes the call that a real program opens next. A call without a description uses gRPC.
  void on_http_call(const HttpCall& call);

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
