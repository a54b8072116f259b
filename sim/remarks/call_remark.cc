#include "sim/remarks/call_remark.h"

#include <fmt/format.h>

namespace vesper::sim {

std::string describe(const CallRemark& remark) {
  const std::int64_t milliseconds = (remark.at.nanoseconds() + 500'000) / 1'000'000;
  return fmt::format("{}: {} at {}.{:03}s ({}): {}", remark.is_certain ? "remark" : "suspicion",
                     kCallRemarkWords[static_cast<std::size_t>(remark.kind)], milliseconds / 1000,
                     milliseconds % 1000, remark.source.client, remark.text);
}

std::string lines_of_remarks(const CallRemarks& remarks) {
  std::string lines;
  for (const CallRemark& each : remarks) {
    if (each.is_certain) lines += describe(each) + '\n';
  }
  return lines;
}

std::string lines_of_suspicions(const CallRemarks& remarks) {
  std::string lines;
  for (const CallRemark& each : remarks) {
    if (!each.is_certain) lines += describe(each) + '\n';
  }
  return lines;
}

}  // namespace vesper::sim
