#include "apps/property/trials.h"

#include <fmt/format.h>

#include "apps/property/rapidcheck_scope.h"
#include "core/base/hash.h"

namespace vesper::property {

namespace {

constexpr std::uint64_t kEventsOfSetUp = 300;  // the cost of starting a case, in events
// Shrinking may take this many times the events of the search that has found the failure. A failure
// that was found at once still gets the events of a few seconds.
constexpr std::uint64_t kShrinkingPerSearch = 3;
constexpr std::uint64_t kShrinkingEventsLeast = 600'000;
// A result with more operations may be a local minimum, so other failing cases are worth a try.
constexpr std::uint64_t kFewOperations = 4;
constexpr int kOtherFailuresMax = 3;

// After a success, goes on at the same place among the new candidates. Those before that place have
// just failed on a similar case, and get their next try only once all others have had theirs.
void shrink(Trials& trials, Trial& failed, std::uint64_t events_max) {
  std::size_t first = 0;
  std::size_t end = SIZE_MAX;
  while (true) {
    auto candidates = rc::seq::drop(first, failed.input.shrinks());
    std::optional<Trial> smaller;
    for (std::size_t place = first; place < end && !smaller; ++place) {
      if (trials.events() >= events_max) return;
      const auto candidate = candidates.next();
      if (!candidate) break;
      Replay replay = failed.replay;
      replay.shrinks.push_back(place);
      try {
        Trial trial = trials.run(replay, *candidate);
        if (trial.report.fails_like(failed.report)) smaller = std::move(trial);
      } catch (const rc::GenerationFailure&) {
        continue;  // a filter of the user's generator has found no value
      }
    }
    if (!smaller && first == 0) return;
    end = smaller ? SIZE_MAX : first;
    first = smaller ? smaller->replay.shrinks.back() : 0;
    if (smaller) failed = std::move(*smaller);
  }
}

}  // namespace

std::uint32_t sum_of(const detail::Case& one) {
  return crc32c(as_bytes(one.input));
}

Trial Trials::run(Replay replay, const rc::Shrinkable<detail::Case>& input,
                  const sim::Observers& observers) {
  events_ += kEventsOfSetUp;
  const detail::Case one = input.value();
  show_progress();
  replay.version = this_version();
  replay.input_sum = sum_of(one);
  const std::string lines = fmt::format("replay: {}\n{}", command_for(replay), shrinking_);
  RapidCheckScope scope(replay.seed, replay.size);
  Trial trial{replay, input, guard_.run(name_, one, lines, observers)};
  scope.add_to(trial.report);
  events_ += trial.report.result.counts.events;
  return trial;
}

void Trials::begin_shrinking(const Replay& failed) {
  shrinking_ = fmt::format("while shrinking: {}\n", command_for(failed));
}

// Prints a line to standard error every few seconds, so that a long search does not look stuck.
void Trials::show_progress() {
  ++(shrinking_.empty() ? cases_ : shrinking_runs_);
  const auto now = std::chrono::steady_clock::now();
  if (now - shown_at_ < 5s) return;
  shown_at_ = now;
  fmt::print(
      stderr, "{}: {} random and planned cases{} so far\n", quote(name_), cases_,
      shrinking_.empty() ? "" : fmt::format(" and {} runs to shrink a failure", shrinking_runs_));
}

void shrink_failure(Trials& trials, Trial& failed, const std::function<Trial()>& draw) {
  const std::uint64_t events_max =
      trials.events() + std::max(trials.events() * kShrinkingPerSearch, kShrinkingEventsLeast);
  shrink(trials, failed, events_max);
  for (int found = 0; draw && found < kOtherFailuresMax && trials.events() < events_max &&
                      failed.report.history.operations > kFewOperations;) {
    Trial other = draw();
    if (!other.report.fails_like(failed.report)) continue;
    ++found;
    shrink(trials, other, events_max);
    if (other.report.history.lines.size() < failed.report.history.lines.size())
      failed = std::move(other);
  }
}

}  // namespace vesper::property
