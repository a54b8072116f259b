#include "core/base/hash.h"

#include <isa-l.h>
#include <xxhash.h>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include <limits>

namespace vesper {
namespace {

// ISA-L 2.30's AVX-512 routine (for 256 bytes and more) returns with the upper halves of the vector
// registers in use. Until they are cleared, each SSE instruction waits for the one before it, and
// g++ copies structs with SSE: a loaded simulation ran at two thirds of its speed.
#if defined(__x86_64__)
__attribute__((target("avx"))) void clear_with_avx() {
  _mm256_zeroupper();
}
void clear_upper_halves() {
  if (__builtin_cpu_supports("avx")) clear_with_avx();
}

// For fewer bytes, as in most frames and entries, ISA-L's setup takes longer than the sum.
constexpr std::size_t kShortSumBytes = 200;

__attribute__((target("sse4.2"))) std::uint32_t short_crc32c(ByteView bytes, std::uint32_t seed) {
  std::uint64_t wide = ~seed;
  for (; bytes.size() >= sizeof wide; bytes = bytes.subspan(sizeof wide)) {
    wide = _mm_crc32_u64(wide, load_little<std::uint64_t>(bytes.data()));
  }
  auto sum = static_cast<std::uint32_t>(wide);
  for (const std::byte each : bytes) sum = _mm_crc32_u8(sum, std::to_integer<std::uint8_t>(each));
  return ~sum;
}
#else
void clear_upper_halves() {}
#endif

}  // namespace

std::uint32_t crc32c(ByteView bytes, std::uint32_t seed) {
#if defined(__x86_64__)
  if (bytes.size() < kShortSumBytes && __builtin_cpu_supports("sse4.2"))
    return short_crc32c(bytes, seed);
#endif
  VESPER_CHECK(bytes.size() <= std::numeric_limits<int>::max());
  // ISA-L takes a mutable pointer but only reads. The caller has to invert the seed and the result.
  auto* data = reinterpret_cast<unsigned char*>(const_cast<std::byte*>(bytes.data()));
  const std::uint32_t sum = ~crc32_iscsi(data, static_cast<int>(bytes.size()), ~seed);
  clear_upper_halves();
  return sum;
}

std::uint64_t hash64(ByteView bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

}  // namespace vesper
