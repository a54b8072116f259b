#include "sim/replay/alignment.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

namespace vesper::sim {

namespace {

// For so long, the offset between two clocks counts as constant.
constexpr Duration kWindow = Duration::milliseconds(250);
// Two processes on one machine measure nearly the same NodeConfig::clock_origin.
constexpr Duration kSameOrigin = Duration::milliseconds(50);
// How much too early a frame may seem to arrive after the clocks have been aligned.
constexpr Duration kClockError = Duration::milliseconds(10);
// A correction of one life may call for corrections of its peers.
constexpr int kCorrections = 3;

using EqualFrames = std::span<FrameEnd* const>;
using Lives = std::set<const Survey*>;

// --- Frames ---

void join(FrameEnd& sent, FrameEnd& received) {
  sent.other = &received;
  received.other = &sent;
}

// Calls `match` with the ends of all frames that have the same bytes and no other end yet.
void for_equal_frames(std::span<Survey> lives,
                      void (*match)(EqualFrames sent, EqualFrames received)) {
  const auto sorted = [&](std::vector<FrameEnd> Survey::*side) {
    std::vector<FrameEnd*> ends;
    for (Survey& life : lives) {
      for (FrameEnd& end : life.*side) {
        end.life = &life;
        if (end.other == nullptr) ends.push_back(&end);
      }
    }
    std::ranges::stable_sort(ends, [](const FrameEnd* a, const FrameEnd* b) {
      return a->hash != b->hash ? a->hash < b->hash : a->at() < b->at();
    });
    return ends;
  };
  const std::vector<FrameEnd*> sent = sorted(&Survey::sent);
  const std::vector<FrameEnd*> received = sorted(&Survey::received);
  const auto is_equal = [](const FrameEnd* a, const FrameEnd* b) { return a->hash == b->hash; };
  for (const auto equal : received | std::views::chunk_by(is_equal))
    match(std::ranges::equal_range(sent, equal.front()->hash, {}, &FrameEnd::hash), equal);
}

// Needs no clock. A Raft message has a term, so a life without a recording hardly repeats one.
void match_unique(EqualFrames sent, EqualFrames received) {
  if (sent.size() == 1 && received.size() == 1 && sent[0]->is_of_raft) join(*sent[0], *received[0]);
}

// Each arrival selects the nearest frame that is under way, so the others count as lost. The
// selected frames then arrive in the order of sending, as they do over TCP.
void match_by_time(EqualFrames sent, EqualFrames received) {
  std::vector<std::size_t> under_way;
  std::vector<std::size_t> selected;
  std::vector<FrameEnd*> arrivals;
  std::size_t next = 0;
  for (FrameEnd* const arrival : received) {
    const Instant at = arrival->at();
    while (next < sent.size() && sent[next]->at() <= at) under_way.push_back(next++);
    const Duration age = under_way.empty() ? kClockError : at - sent[under_way.back()]->at();
    if (next < sent.size() && sent[next]->at() - at < std::min(age, kClockError))
      under_way.push_back(next++);
    if (under_way.empty()) continue;
    // Long after the sender's end, the frame comes from a later life, unless the receiver stalled.
    const Survey& sender = *sent[under_way.back()]->life;
    if (arrival->life->has_step_between(sender.steps.back(), at - sender.patience())) continue;
    selected.push_back(under_way.back());
    under_way.pop_back();
    arrivals.push_back(arrival);
  }
  std::ranges::sort(selected);
  for (const auto [place, arrival] : std::views::zip(selected, arrivals))
    join(*sent[place], *arrival);
}

// --- Clocks ---

// The shifts of a life's times with which none of its frames arrives before it is sent.
struct ShiftBounds {
  Duration least = Duration::nanoseconds(INT64_MIN / 2);
  Duration most = Duration::nanoseconds(INT64_MAX / 2);
  Duration shift;  // the one that is chosen
};

std::int64_t window_of(Instant at) {
  return at.nanoseconds() / kWindow.nanoseconds();
}

std::map<std::int64_t, ShiftBounds> bounds_of(const Survey& life, const Lives& peers) {
  std::map<std::int64_t, ShiftBounds> windows;
  for (const FrameEnd& end : life.received) {
    if (end.other == nullptr || !peers.contains(end.other->life)) continue;
    Duration& least = windows[window_of(end.at())].least;
    least = std::max(least, end.other->at() - end.at());
  }
  for (const FrameEnd& end : life.sent) {
    if (end.other == nullptr || !peers.contains(end.other->life)) continue;
    Duration& most = windows[window_of(end.at())].most;
    most = std::min(most, end.other->at() - end.at());
  }
  return windows;
}

// Like NTP, assumes that the fastest round trip takes equally long in both directions.
void correct(Survey& life, const Lives& peers) {
  std::map<std::int64_t, ShiftBounds> windows = bounds_of(life, peers);
  bool is_wrong = false;
  Duration round_trip = life.patience();
  for (const auto& [window, bounds] : windows) {
    is_wrong |= bounds.least > Duration() || bounds.most < Duration();
    round_trip = std::clamp(bounds.most - bounds.least, Duration(), round_trip);
  }
  if (!is_wrong) return;
  Duration shift;
  const auto follow = [&](ShiftBounds& bounds) {
    const Duration least = bounds.least + round_trip / 2;
    const Duration most = bounds.most - round_trip / 2;
    bounds.shift = shift = least > most ? (least + most) / 2 : std::clamp(shift, least, most);
  };
  // The first windows may have loose bounds, so the pass backwards finds the shift to begin with.
  std::ranges::for_each(windows | std::views::values | std::views::reverse, follow);
  std::ranges::for_each(windows | std::views::values, follow);
  auto window = windows.begin();
  Instant last = life.steps.front() + window->second.shift;
  for (Instant& step : life.steps) {
    while (std::next(window) != windows.end() && std::next(window)->first <= window_of(step))
      ++window;
    last = step = std::max(last, step + window->second.shift);
  }
}

void shift_by(Survey& life, Duration shift) {
  for (Instant& step : life.steps) step = step + shift;
}

// Begins with the longest life, and always adds the life that shares most frames with those so far.
void align_clocks(std::span<Survey> lives) {
  Lives placed;
  std::map<const Survey*, std::size_t> shared;
  std::map<Duration, Duration> shifts;  // of each machine so far, by its clock_origin
  const auto rank = [&](const Survey& life) {
    return std::tuple(!placed.contains(&life), shared[&life], life.steps.size());
  };
  while (placed.size() < lives.size()) {
    Survey& life = *std::ranges::max_element(lives, {}, rank);
    const Duration origin = life.config.clock_origin;
    const Instant reading = life.steps.back();
    const auto machine = shifts.lower_bound(origin - kSameOrigin);
    if (machine != shifts.end() && machine->first < origin + kSameOrigin) {
      shift_by(life, machine->second);
    } else if (!shifts.empty()) {
      shift_by(life, shifts.begin()->second + (origin - shifts.begin()->first));
    }
    correct(life, placed);
    shifts.emplace(origin, life.steps.back() - reading);
    placed.insert(&life);
    for (const auto* const side : {&life.sent, &life.received}) {
      for (const FrameEnd& end : *side) {
        if (end.other != nullptr) ++shared[end.other->life];
      }
    }
  }
  for (int round = 0; round < kCorrections; ++round) {
    for (Survey& life : lives) correct(life, placed);
  }
}

}  // namespace

void align(std::span<Survey> lives, std::optional<Instant> origin) {
  if (lives.empty()) return;
  for_equal_frames(lives, match_unique);
  if (!origin) {
    align_clocks(lives);
    const auto start = [](const Survey& life) { return life.steps.front(); };
    origin = std::ranges::min(lives | std::views::transform(start));
  }
  for (Survey& life : lives) shift_by(life, Instant() - *origin);
  for_equal_frames(lives, match_by_time);
}

}  // namespace vesper::sim
