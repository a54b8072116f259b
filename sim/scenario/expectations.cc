#include "sim/scenario/expectations.h"

#include <fmt/format.h>

#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

std::string in_words(const Expectation& expect) {
  std::string text(name_in_file(expect.kind));
  if (expect.kind == Expectation::Kind::kWithin) text += " " + format_span(expect.within);
  text += ": " + expect.that.text();
  if (!expect.after.empty()) text += ", after " + expect.after;
  if (!expect.until.empty()) text += ", until " + expect.until;
  return text;
}

bool must_happen(const Expectation& expect) {
  return expect.kind == Expectation::Kind::kWithin || expect.kind == Expectation::Kind::kEventually;
}

}  // namespace

Expectations::Expectations(const Scenario& scenario, const Script& script)
    : scenario_(scenario), script_(script), states_(scenario.expectations.size()) {}

std::optional<Expectations::Failed> Expectations::check(Instant now) {
  for (std::size_t i = 0; i < states_.size(); ++i) {
    auto first = check_one(scenario_.expectations[i], states_[i], now, false);
    if (first) return first;
  }
  return std::nullopt;
}

std::optional<Expectations::Failed> Expectations::check_end(Instant now) {
  for (std::size_t i = 0; i < states_.size(); ++i) {
    const Expectation& expect = scenario_.expectations[i];
    auto first = check_one(expect, states_[i], now, true);
    if (first) return first;
    if (!must_happen(expect) && !states_[i].examined) {
      return failed(expect, ": never checked, because its time never came");
    }
  }
  return std::nullopt;
}

std::optional<Expectations::Failed> Expectations::failed(const Expectation& expect,
                                                         const char* why) const {
  return Failed{in_words(expect) + why, expect.that.values(script_), expect.line};
}

Instant Expectations::deadline_of(const Expectation& expect, Instant since) const {
  if (expect.kind == Expectation::Kind::kEventually) return Instant::never();
  return since + expect.within.fixed +
         scenario_.cluster.election_timeout_max.value() * expect.within.election_timeouts;
}

bool Expectations::has_ended(const Expectation& expect) const {
  return !expect.until.empty() && script_.ran_at(expect.until).has_value();
}

bool Expectations::look(const Expectation& expect, State& state, Instant now) {
  if (!state.since) state.since = expect.after.empty() ? Instant() : script_.ran_at(expect.after);
  if (!state.since || state.closed) return true;
  // The `until` step may itself change what had to hold, so it is not checked any more.
  if (must_happen(expect) ? now > deadline_of(expect, *state.since) : has_ended(expect))
    return true;
  const Condition::Outcome outcome = expect.that.judge(script_);
  if (must_happen(expect)) {
    if (!outcome.holds) return true;
    if (!state.satisfied) state.found = expect.that.values(script_);
    state.satisfied = true;
    state.closed = state.was_certain = outcome.is_certain;
    return true;
  }
  state.was_certain = state.was_certain || outcome.is_certain;
  state.undefined &= outcome.undefined;
  return outcome.holds == (expect.kind == Expectation::Kind::kAlways);
}

void Expectations::glance(Instant now) {
  for (std::size_t i = 0; i < states_.size(); ++i) {
    State& state = states_[i];
    if (look(scenario_.expectations[i], state, now) || state.broken_at) continue;
    state.broken_at = now;
    state.found = scenario_.expectations[i].that.values(script_);
  }
}

std::optional<Expectations::Failed> Expectations::check_one(const Expectation& expect, State& state,
                                                            Instant now, bool is_end) {
  if (state.closed) return std::nullopt;
  if (!look(expect, state, now)) return failed(expect);
  if (state.since && !has_ended(expect)) state.examined = true;
  const bool is_late =
      must_happen(expect) && state.since && now > deadline_of(expect, *state.since);
  if (!is_end && !is_late && !(state.since && has_ended(expect))) return std::nullopt;
  state.closed = true;
  // What triggers the `until` step may break it too.
  if (has_ended(expect) && state.broken_at == now) state.broken_at.reset();
  return must_happen(expect) && !state.satisfied ? failed(expect) : std::nullopt;
}

std::vector<Remark> Expectations::remarks() const {
  std::vector<Remark> all;
  for (std::size_t i = 0; i < states_.size(); ++i) {
    const Expectation& expect = scenario_.expectations[i];
    const State& state = states_[i];
    const auto add = [&](const char* kind, const std::string& what) {
      all.push_back({kind, expect.line.value,
                     fmt::format("the expectation \"{}\" {}", in_words(expect), what)});
    };
    if (must_happen(expect)) {
      if (!state.was_certain)
        add(Remark::kUndefined, "held only on undefined values: " + state.found);
    } else if (state.broken_at) {
      add(Remark::kSameInstant,
          fmt::format("was broken at {}, until a step ran at that instant: {}",
                      format_duration(*state.broken_at - Instant()), state.found));
    } else if (state.undefined != 0) {
      add(Remark::kUndefined,
          "was never evaluated on defined values in " + expect.that.text_of(state.undefined));
    } else if (!state.was_certain) {
      add(Remark::kUndefined, "never had all its values defined at once");
    }
  }
  return all;
}

}  // namespace vesper::sim
