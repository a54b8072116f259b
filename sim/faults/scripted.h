// The named clients of a scenario. Each does what its steps say (sim/faults/by_client.h) through
// the client library, and compares the answers with those that the steps expect. A step is known by
// its place in the scenario.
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

  // Why the step cannot begin yet.
  virtual std::optional<std::string> obstacle(std::size_t step) const = 0;
  // False: it changes nothing. Requires: there is no obstacle.
  virtual bool begin(std::size_t step, std::optional<NodeId> member) = 0;
  // Whether the next step may follow. Requires: it has begun.
  virtual bool is_done(std::size_t step) const = 0;
  virtual void resume(const std::string& client) = 0;
  virtual void resume_all() = 0;
  // Nothing if no required answer or event is missing. Otherwise the latest timeout of such a call,
  // or the start of the run if none has a timeout.
  virtual std::optional<Instant> missing_until() const = 0;
  // All vanish. An answer or an event that is still missing counts as wrong.
  virtual void stop() = 0;

  virtual bool has(const std::string& client) const = 0;
  virtual Injector& faults() = 0;

  // Nothing until its grant has succeeded.
  virtual std::optional<kv::LeaseId> lease(const std::string& name) const = 0;
  // Nothing until the step `snapshot` of this name has succeeded.
  virtual std::optional<SharedBytes> backup(const std::string& name) const = 0;
  // The first one.
  virtual const std::optional<WrongAnswer>& wrong_answer() const = 0;
};

}  // namespace vesper::sim
