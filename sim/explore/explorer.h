// Explores systematically all that can happen to a cluster within bounds: every order of arrivals,
// losses, timeouts, writes and crashes. It visits each state once and checks all invariants there.
// It complements the random search: its runs are short, but it misses nothing within the bounds.
//
// A visited state is remembered by a 64-bit hash. If two states have the same hash, the second one
// is wrongly skipped. The probability that this happens among n states is about n * n / 2^65: one
// in four thousand for a hundred million states.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/explore/id_table.h"
#include "sim/explore/state.h"

namespace vesper::sim::explore {

enum class Strategy : std::uint8_t {
  kBreadthFirst,  // the first violation found has the fewest steps
  kDepthFirst,    // needs little memory in addition to the visited states
};

struct Coverage {
  std::uint64_t states = 0;
  std::uint64_t transitions = 0;  // steps from visited states to a known or new state
  std::uint64_t expanded = 0;     // states whose next steps were all taken
  std::uint64_t depth = 0;        // the largest number of steps to a state
  std::uint64_t network_max = 0;  // the most messages in flight at once
  std::uint64_t machines = 0;     // distinct states of one node
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;  // approximate memory of visited and waiting states
  bool exhausted = false;
};

// The steps from the start to a violation.
struct Path {
  std::vector<Action> actions;
  Finding finding;
};

class Explorer {
 public:
  Explorer(const Bounds& bounds, Strategy strategy) : system_(bounds), strategy_(strategy) {}

  // Stops at a violation, after all states, or if `go_on` (called now and then) returns false.
  void run(const std::function<bool(const Coverage&)>& go_on);
  // `on_state` is called for each new state, except the initial one.
  void watch(std::function<void(const State&)> on_state) { on_state_ = std::move(on_state); }

  Coverage coverage() const;
  const std::optional<Path>& violation() const { return violation_; }
  // One line per step.
  std::vector<std::string> describe(const Path& path);
  System& system() { return system_; }

 private:
  // How a state was first reached.
  struct Record {
    std::uint32_t parent = 0;
    std::uint32_t action_high = 0;
    std::uint32_t action_low = 0;
  };
  // A stack of states whose next steps still have to be taken, packed into numbers.
  class Waiting {
   public:
    struct Place {
      std::uint32_t record = 0;
      std::uint32_t depth = 0;
    };
    void push(const State& state, Place place, std::uint32_t nodes);
    // Requires: !empty().
    Place pop(State& state, std::uint32_t nodes);
    std::size_t bytes() const { return numbers_.capacity() * sizeof(numbers_[0]); }
    bool empty() const { return numbers_.empty(); }

   private:
    std::vector<std::uint32_t> numbers_;
  };

  void expand(const State& state, Waiting::Place place);
  void visit(const State& state, Waiting::Place parent, const Action& action);
  void note_violation(std::uint32_t record, const Action& action, Finding finding);

  System system_;
  Strategy strategy_;
  IdTable visited_;
  std::vector<Record> records_;
  Waiting now_;
  Waiting next_;  // kBreadthFirst: the next layer
  Coverage coverage_;
  std::optional<Path> violation_;
  std::vector<Action> actions_;
  State after_;
  std::function<void(const State&)> on_state_;
};

}  // namespace vesper::sim::explore
