// Tests the parser of times and sizes: the value of each spelling, fractions, limits and refusals.
#include "core/base/units.h"

#include <doctest/doctest.h>

#include <vector>

namespace vesper::units::units_test {

struct Spellings {
  Unit unit;
  std::int64_t value;
  std::vector<std::string> texts;
};

TEST_CASE("each spelling of a time or size has its value") {
  const Spellings rows[] = {
      {kSeconds, 90, {"90s", "90S", "90 sec", "1m30s", "1 min 30 s", "1.5M", "0.025h", "30s1m"}},
      {kSeconds,
       90,
       {"+90s", " 90\u00a0s\t", "90.s", "090s", "9e1s", ".9E+2s", "0x5as", "0x2.dp5s"}},
      {kSeconds, -90, {"-90s", "- 90s", "-1m30s"}},
      {kSeconds, 0, {"0s", "-0s", "0e99999d"}},
      {kSeconds, 86'400, {"1d", "1D", "24h", "0.5d12h"}},
      {kSeconds, INT64_MAX, {"9223372036854775807s"}},
      {kSeconds, INT64_MIN, {"-9223372036854775808s"}},
      {kMilliseconds, 300, {".3s", "300MS", "0.30000000000000004s", "0.29999999999999999s"}},
      {kNanoseconds, 1500, {"1500ns", "1.5us", "1.5\u00b5s", "15e-7s", "1499.5ns0.5ns"}},
      {kBytes, 512 << 20, {"512MiB", "512 mib", "512Mi", "512M", "512m", "0.5G", "524288k"}},
      {kBytes, 2'000'000, {"2MB", "2Mb", "2mb", "2000kB", "2000kb", "0.002GB", "2e-6TB", "2e6B"}},
      {kMebibytes, 1 << 20, {"1TiB", "1T", "1024Gi"}},
      {kBits, 10'000'000, {"10Mbit", "10mbit", "0.01 Gbit", "10000kbit", "1e7bit"}},
  };
  for (const Spellings& row : rows) {
    for (const std::string& text : row.texts) {
      CAPTURE(text);
      CHECK(parse(text, row.unit).value_or(Amount()).whole == row.value);
    }
  }
}

TEST_CASE("a number without a unit has the default unit, and needs one") {
  CHECK(parse("1.5", kSeconds, kMinutes).value().whole == 90);
  CHECK(parse("1e2", kMilliseconds, kSeconds).value().whole == 100'000);
  CHECK(parse("0x1d", kSeconds, kSeconds).value().whole == 29);
  CHECK(parse("0x1B", kBytes, kMebibytes).value().whole == 27 << 20);
  CHECK_FALSE(parse("0", kSeconds));
}

TEST_CASE("a malformed amount is refused") {
  for (const char* const text :
       {"", " ", "-", "s", ".s", "0xs", "1es", "1e+s", "1m30", "1 0s", "1ss", "1m-5s", "1m.5s",
        "--1s", "1,5s", "1.2.3s", "nan", "infs", "1KiB"})
    CHECK_MESSAGE(!parse(text, kSeconds, kSeconds), text);
  for (const char* const text : {"1s", "1G1M", "1iB", "1Mbit", "1 M B", "1PB"})
    CHECK_MESSAGE(!parse(text, kBytes, kBytes), text);
}

TEST_CASE("a fraction is rounded down, and lies between two whole numbers") {
  const Spellings rows[] = {
      {kSeconds, 0, {"500ms", "1ns", "1e-40s", "0.99999999999s"}},
      {kSeconds, -2, {"-1.5s"}},
      {kBytes, 1126, {"1.1KiB"}},
      {kMebibytes, 15, {"16MB"}},
  };
  for (const Spellings& row : rows) {
    for (const std::string& text : row.texts) {
      CAPTURE(text);
      const Amount amount = parse(text, row.unit).value();
      CHECK(amount.floor == row.value);
      CHECK_FALSE(amount.whole);
      CHECK(amount.is_within(row.value, row.value + 1));
      CHECK_FALSE(amount.is_within(row.value, row.value));
      CHECK_FALSE(amount.is_within(row.value + 1, INT64_MAX));
    }
  }
}

TEST_CASE("an amount beyond 64 bits is in no range") {
  for (const char* const text :
       {"9223372036854775808s", "-9223372036854775809s", "1e99999d1e99999d",
        "9223372036854775807s1s", "1e99999999999999999999s", "0x1p128s"})
    CHECK_MESSAGE(!parse(text, kSeconds).value().is_within(INT64_MIN, INT64_MAX), text);
}

TEST_CASE("an amount is printed in the largest unit that keeps it whole") {
  CHECK(amount_text(300, kSeconds) == "5m");
  CHECK(amount_text(61'000, kMilliseconds) == "61s");
  CHECK(amount_text(2000, kNanoseconds) == "2us");
  CHECK(amount_text(2048, kMebibytes) == "2GiB");
  CHECK(amount_text(1'000'000, kBytes) == "1MB");
}

}  // namespace vesper::units::units_test
