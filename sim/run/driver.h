// A Driver is code that takes part in a run alongside the scenario's steps. It may have clients,
// inject faults and check rules of its own. The run owns its driver. Property tests (sim/property)
// are drivers.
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

// Lets a driver add steps to the scenario of a live run (`vesper-sim serve`).
class OpenScenario {
 public:
  static constexpr std::size_t kAddedStepsMax = 4000;

  virtual ~OpenScenario() = default;
  virtual const Scenario& scenario() const = 0;
  // Adds the step and activates its trigger now. Requires: the step has no random choice left, is
  // not by a named client, and has no condition on past values or on the store's contents.
  virtual void add_step(const Step& step) = 0;
  // Whether a step, or the end of a step's fault, is scheduled for a fixed time.
  virtual bool has_timed_step() const = 0;
};

class Driver {
 public:
  virtual ~Driver() = default;
  virtual void on_live_start(OpenScenario& /*scenario*/) {}
  // Called at the start of the run, and after each event until is_done() is true.
  virtual std::optional<Violation> after_event() = 0;
  // Once this returns true, the run goes to its final checks, whatever the scenario's duration is.
  virtual bool is_done() const = 0;
  // Called before each event or step, with the time `next` at which that event or step is due. The
  // driver may first deliver an input from outside the simulation, and advance the time up to
  // `next` to do so. Returns whether the driver has delivered an input.
  virtual bool take_input(Instant /*next*/) { return false; }
  virtual void on_step(std::size_t /*step*/) {}
};

using MakeDriver = std::function<std::unique_ptr<Driver>(Cluster&, const StoreModel&)>;

}  // namespace vesper::sim
