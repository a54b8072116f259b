// The interface to the named clients of a scenario. Each client carries out its steps
// (sim/faults/verbs/by_client.h) through the client library, and compares each answer with the
// answer that the step expects. `step` is always the index of a step in the scenario.
#pragma once

#include <optional>
#include <string>

#include "core/node/api/requests.h"

namespace vesper::sim {

class Injector;

struct WrongAnswer {
  std::size_t step = 0;
  std::uint64_t call = 0;  // ClientCall::id
  std::string expected;
  std::string found;
};

class ScriptedClients {
 public:
  virtual ~ScriptedClients() = default;

  // Returns why the step cannot begin yet, or nullopt if it can.
  virtual std::optional<std::string> obstacle(std::size_t step) const = 0;
  // Begins the step. Returns false if the step changes nothing. Requires: there is no obstacle.
  virtual bool begin(std::size_t step, std::optional<NodeId> member) = 0;
  // Whether the scenario may go on to the next step. Requires: `step` has begun.
  virtual bool is_done(std::size_t step) const = 0;
  virtual void resume(const std::string& client) = 0;
  virtual void resume_all() = 0;
  // Returns the latest deadline among the calls that still lack a required answer or event. A call
  // without a deadline contributes Instant(), the start of the run. Returns nullopt if no call
  // lacks anything.
  virtual std::optional<Instant> missing_until() const = 0;
  // Stops all clients. An answer or an event that is still missing counts as a wrong answer.
  virtual void stop() = 0;

  virtual bool has(const std::string& client) const = 0;
  virtual Injector& faults() = 0;

  // Returns the id of the named lease, or nullopt until its grant has succeeded.
  virtual std::optional<kv::LeaseId> lease(const std::string& name) const = 0;
  // Returns the backup of the `snapshot` step with this name, or nullopt until that step succeeds.
  virtual std::optional<SharedBytes> backup(const std::string& name) const = 0;
  // The first answer that differed from what its step expected, if any.
  virtual const std::optional<WrongAnswer>& wrong_answer() const = 0;
};

}  // namespace vesper::sim
