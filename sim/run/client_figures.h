// The service that the clients of a run have got. client_meter.h defines the terms.
#pragma once

#include <cstdint>

#include "core/base/time.h"

namespace vesper::sim {

struct Outage {
  Instant from;
  Instant to;
  bool has_ended = true;  // by a success

  Duration length() const { return to - from; }
};

struct ClientFigures {
  std::uint64_t successes = 0;
  // Of the `measured` latencies.
  Duration p50;
  Duration p99;
  Duration max;
  Outage longest_outage;
  std::uint64_t failures = 0;  // operations that have ended without a success
  std::uint64_t measured = 0;  // latencies: of successes, of failures and of skipped turns
};

// The operations of one span of time, for a plot.
struct TimeSlice {
  Instant from;
  Instant to;
  std::uint64_t successes = 0;
  Duration p50;
  Duration max;
  Duration p99;
  std::uint64_t measured = 0;  // latencies
};

}  // namespace vesper::sim
