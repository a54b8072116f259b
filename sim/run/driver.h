// Code that takes part in a run beside the scenario's steps: it may have clients, inject faults and
// check rules of its own. The run owns it. Property tests (sim/property) are drivers.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "sim/check/violation.h"

namespace vesper::sim {

struct Cluster;
struct Scenario;
struct Step;
class StoreModel;

// The scenario of a live run, which takes further steps.
class OpenScenario {
 public:
  static constexpr std::size_t kAddedStepsMax = 4000;

  virtual ~OpenScenario() = default;
  virtual const Scenario& scenario() const = 0;
  // Arms it now. Requires: it is drawn, has no client, and needs no past or stored value.
  virtual void add_step(const Step& step) = 0;
  // Whether a step or the end of one waits for its time.
  virtual bool has_timed_step() const = 0;
};

class Driver {
 public:
  virtual ~Driver() = default;
  virtual void on_live_start(OpenScenario& /*scenario*/) {}
  // Called at the start, and after each event until it is done.
  virtual std::optional<Violation> after_event() = 0;
  // The run then goes to its final checks, whatever its duration is.
  virtual bool is_done() const = 0;
  // Called before each event or step, which is due at `next`. True: instead, it has advanced the
  // time at most so far, and has passed in something from outside.
  virtual bool take_input(Instant /*next*/) { return false; }
  virtual void on_step(std::size_t /*step*/) {}
};

using MakeDriver = std::function<std::unique_ptr<Driver>(Cluster&, const StoreModel&)>;

}  // namespace vesper::sim
