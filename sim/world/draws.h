// Random durations for the simulated world.
#pragma once

#include <algorithm>

#include "core/base/random.h"
#include "sim/world/config.h"
#include "sim/world/log2.h"

namespace vesper::sim {

// An exponentially distributed duration, at most 40 times the mean. Uses a fixed-point logarithm.
inline Duration exponential(RandomStream& stream, Duration mean) {
  VESPER_CHECK(mean >= Duration());
  __extension__ using Wide = unsigned __int128;
  constexpr std::uint64_t kLn2 = 2'977'044'472ULL;  // ln 2 in 0.32 fixed point
  const std::uint64_t word = stream.next();
  const std::uint64_t log2 = minus_log2(word == 0 ? 1 : word);
  const Wide natural = (static_cast<Wide>(log2) * kLn2) >> 32;  // -ln u in 32.32
  const Wide drawn = (static_cast<Wide>(mean.nanoseconds()) * natural) >> 32;
  const Wide most = static_cast<Wide>(mean.nanoseconds()) * 40;
  return Duration::nanoseconds(static_cast<std::int64_t>(drawn < most ? drawn : most));
}

// Whether something with this probability happens. Takes no draw if the probability is 0.
inline bool happens(const Range<Parts>& share, RandomStream& stream) {
  const std::uint64_t parts = share.value().per_million;
  return parts > 0 && stream.chance_ppm(parts);
}

inline Duration mean_of(const DelaySpec& delay) {
  if (delay.distribution == Distribution::kExponential) return delay.mean.value();
  return (delay.min.value() + std::max(delay.min.value(), delay.max.value())) / 2;
}

inline Duration draw_delay(const DelaySpec& delay, RandomStream& stream) {
  switch (delay.distribution) {
    case Distribution::kConstant:
      return delay.min.value();
    case Distribution::kUniform:
      return stream.between(delay.min.value(), delay.max.value());
    case Distribution::kExponential:
      return delay.min.value() + exponential(stream, delay.mean.value() - delay.min.value());
  }
  VESPER_UNREACHABLE();
}

}  // namespace vesper::sim
