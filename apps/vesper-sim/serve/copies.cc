#include "apps/vesper-sim/serve/copies.h"

#include <fmt/format.h>

#include "apps/vesper-sim/serve/account.h"
#include "apps/vesper-sim/serve/causes.h"

namespace vesper::app {

namespace {

// A real bug may need a certain order of threads, so one pass proves little.
constexpr int kRerunsAlone = 3;

}  // namespace

void Copies::choose_pace(const TrialPlan& calm) const {
  if (command_.port != 0)
    return print_as_text("jobs: 1, because copies of the command cannot share --port\n");
  const double cpu_before = cpu_seconds_of_children();
  int begun = 0;
  int passed = 0;
  std::string failure;
  trials_.with_jobs(2).run([&] { return begun++ < 2 ? std::optional(calm) : std::nullopt; },
                           [&](const TrialResult& result) {
                             if (!result.run.passed) failure = account_of(result);
                             passed += result.run.passed ? 1 : 0;
                             return result.run.passed;
                           });
  if (passed == 2) {
    trials_.pace() = Pace::adapted_to((cpu_seconds_of_children() - cpu_before) / 2);
    print_as_text(fmt::format("jobs: two copies pass together, so up to {} run at once\n",
                              trials_.pace().most()));
  } else if (!failure.empty() && Trials::interruption() == 0) {
    print_as_text(
        "jobs: 1, because the command fails without faults if two copies run at once. They may "
        "share a file, a port or a container:\n" +
        tail_of(failure));
  }
}

bool Copies::is_in_doubt(const TrialResult& result) const {
  const bool has_verdict = !result.run.passed && result.run.violation != kInterrupted &&
                           !is_undecided(result.run) && result.recording.is_open();
  return command_.adapts_jobs && result.copies > 1 && has_verdict &&
         !symptoms_alone_.contains(symptom_of(result));
}

Copies::Verdict Copies::rerun_alone(const TrialResult& failed) {
  const Trials trials = failed.run.violation == kCommandHangs ? trials_.without_grace() : trials_;
  int passes = 0;
  bool fails = false;
  trials.with_jobs(1).run([&] { return std::optional(TrialPlan{failed.scenario}); },
                          [&](const TrialResult& result) {
                            fails = !result.run.passed && result.run.violation != kInterrupted;
                            if (fails) symptoms_alone_.insert(symptom_of(result));
                            return result.run.passed && ++passes < kRerunsAlone;
                          });
  if (fails) return Verdict::kFailsAlone;
  if (passes < kRerunsAlone) {
    if (Trials::interruption() != 0) return Verdict::kUnknown;
    print_as_text(fmt::format(
        "note: seed {} failed among {} copies, and --max-time left no time to rerun it alone\n",
        failed.run.seed, failed.copies));
    return Verdict::kUnknown;
  }
  trials_.pace().slow_down(failed.copies);
  print_as_text(fmt::format(
      "note: seed {} failed among {} copies, but passed {} times alone with the same faults. The "
      "cause may be the load, something that the copies share, or a rare race, so that failure "
      "does "
      "not count. At most {} copies run from now on. The failure was:\n{}",
      failed.run.seed, failed.copies, passes, trials_.pace().most(), tail_of(account_of(failed))));
  return Verdict::kPassesAlone;
}

}  // namespace vesper::app
