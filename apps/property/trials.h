// Runs single cases of one property, for the search and for the shrinking of a failure.
#pragma once

#include <chrono>
#include <string>

#include "apps/property/guard.h"
#include "apps/property/replay.h"

namespace vesper::property {

// A case that has run.
struct Trial {
  Replay replay;
  rc::Shrinkable<detail::Case> input;
  CaseReport report;
};

// The checksum of a case's input, by which a replay notices that the generators have changed.
std::uint32_t sum_of(const detail::Case& one);

class Trials {
 public:
  // `name` must outlive this object.
  explicit Trials(const std::string& name) : name_(name) {}

  const std::string& name() const { return name_; }
  Trial run(Replay replay, const rc::Shrinkable<detail::Case>& input,
            const sim::Observers& observers = {});
  // The work of all cases so far, in simulator events. Unlike time, this number is the same on
  // every machine.
  std::uint64_t events() const { return events_; }
  // From now on, a case that never returns is reported with the command for `failed` too.
  void begin_shrinking(const Replay& failed);

 private:
  void show_progress();

  const std::string& name_;
  const Guard guard_{};
  std::string shrinking_;  // a line with that command
  std::chrono::steady_clock::time_point shown_at_ = std::chrono::steady_clock::now();
  std::uint64_t cases_ = 0;
  std::uint64_t shrinking_runs_ = 0;
  std::uint64_t events_ = 0;
};

// Replaces `failed` by the smallest case that fails in the same way. `draw` runs a new random case,
// and may be empty.
void shrink_failure(Trials& trials, Trial& failed, const std::function<Trial()>& draw);

}  // namespace vesper::property
