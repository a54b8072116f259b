// The limits of all numbers, durations and sizes in a scenario file, each with its reason. The
// reader rejects values outside them, so that no file makes a run abort or hang. A valid file can
// still need more memory than the machine has; vesper-sim reports such a run as undecided.
// Those of [cluster] are in cluster_spec.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/base/limits.h"
#include "core/base/time.h"
#include "sim/faults/values.h"

namespace vesper::sim::bounds {

// The whole file is read at once, and the TOML library needs time and memory to parse it.
inline constexpr std::size_t kTextBytes = 64 * 1024 * 1024;
// Parts of one key (a.b.c has three). The library descends one table for each part, by recursion.
inline constexpr std::size_t kKeyParts = 16;
// Entries in a node's preset log. They are written as one group, which must fit in any segment.
inline constexpr std::size_t kPresetEntries = 100;
// Clients of all groups together. Each one needs memory, and an event for each of its turns.
inline constexpr std::uint64_t kClients = 10'000;
// The expected number of steps in all rounds of repeated steps and of [nemesis].
inline constexpr std::uint64_t kUnrolledSteps = 6'000;
// For that limit, an episode of [nemesis] counts as this many steps, which is about the average.
inline constexpr std::uint64_t kEpisodeSteps = 6;
// The ids of named clients lie between those of other clients of the service.
inline constexpr std::size_t kNamedClients = 64;
inline constexpr Rate kRate{100'000'000};  // 100000/s: one turn every 10 us of virtual time
// The longest frame passes within a day.
inline constexpr Bandwidth kLeastBandwidth{8'000};
// Every amount up to these can be written in its smallest unit.
inline constexpr Bandwidth kBandwidth{1'000'000'000'000};
inline constexpr Size kSize{1'000'000'000'000};
// In both directions: every clock still runs at half speed or more.
inline constexpr std::int64_t kDriftPpm = 500'000;

template <class T>
struct Bound {
  std::string_view table;  // the name of its TableReader; empty: any
  std::string_view key;
  T least;
  T most;
};

inline constexpr std::uint64_t kBillion = 1'000'000'000;

// A number that is not listed here can be any that TOML allows, except a negative one.
inline constexpr std::array<Bound<std::uint64_t>, 24> kNumbers = {{
    {"[[clients]]", "count", 1, kClients},
    // Every node keeps every key that was written.
    {"[[clients]]", "keys", 1, 1'000'000},
    {"[[clients]]", "value_bytes", 0, limits::kValueBytes},
    {"[service]", "token_seconds", 2, kBillion},
    {"[service]", "tokens_max", 4, kBillion},
    {"[service]", "short_event_bytes", 0, kBillion},
    // The calls at the end of a run need so much.
    {"[service]", "requests_max", 3, limits::kWaitingRequests},
    {"[service]", "stream_bytes", 24 * 1024, kBillion},
    {"[service]", "message_bytes", 1, kBillion},
    {"[service]", "keep_alive_window", 1, kBillion},
    {"[service]", "window_bytes", 1, kBillion},
    {"[service]", "call_slots", 1, 1024},
    // A client counts up to it.
    {"[service].only", "draw", 0, 10'000'000},
    {"[service].only", "calls", 1, kBillion},
    // The clients of each workload.
    {"[service]", "", 0, 16},
    // Far below limits::kTerm, so that the elections of a run cannot reach it.
    {"[[preset]]", "term", 0, 1'000 * kBillion},
    // More messages than any run sends.
    {"[[step]].on_message", "nth", 1, kBillion},
    {"[[step]].on_message", "count", 1, kBillion},
    {"[[step]].on_disk", "nth", 1, kBillion},
    {"[[fault]].on_call", "nth", 1, kBillion},
    {"[[step]]", "nth", 1, kBillion},
    {"[[step]]", "times", 1, kUnrolledSteps},
    // For each link, which remembers fewer frames.
    {"[[step]]", "count", 1, 1'000},
    {"[[step]]", "room", 0, 1'000 * kBillion},
}};

// No run is longer than a day. Even multiples of the longest delay drawn with this mean fit in 64
// bits of nanoseconds.
inline constexpr Duration kDay = Duration::seconds(24 * 3600);
inline constexpr std::int64_t kElectionTimeouts = 10'000;

// The checks at the end of a run can wait for 40 election timeouts or more, with heartbeats all the
// time. This limit keeps that wait short enough.
inline constexpr Duration kTimeout = Duration::seconds(600);
inline constexpr Duration kTick = Duration::milliseconds(1);

inline constexpr std::array<Bound<Duration>, 11> kDurations = {{
    {"scenario", "duration", Duration::nanoseconds(1), kDay},
    {"[service]", "think_time", kTick, kDay},
    {"[[clients]]", "timeout", kTick, kDay},
    {"", "every", kTick, kDay},
    // Each change of a link between good and bad needs a draw.
    {"", "mean_good", kTick, kDay},
    {"", "mean_bad", kTick, kDay},
    // The cost of a turn is a multiple of these.
    {"", "per_input", Duration(), Duration::seconds(1)},
    {"", "per_kib", Duration(), Duration::seconds(1)},
    {"", "per_key", Duration(), Duration::seconds(1)},
    // Clocks start at 1,000,000 s, so an offset can be negative.
    {"", "offset", Duration() - kDay, kDay},
    {"", "", Duration(), kDay},
}};

// The first limit that matches; nullptr if none does.
template <class T, std::size_t N>
constexpr const Bound<T>* find(const std::array<Bound<T>, N>& table, std::string_view name,
                               std::string_view key) {
  for (const Bound<T>& bound : table) {
    if ((bound.table.empty() || bound.table == name) && (bound.key.empty() || bound.key == key)) {
      return &bound;
    }
  }
  return nullptr;
}

}  // namespace vesper::sim::bounds
