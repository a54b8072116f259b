#include "apps/vesperctl/doctor/doctor.h"

#include <fmt/format.h>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"

namespace vesper::ctl {

void check_room(const std::string& whose, std::uint64_t free_bytes, std::uint64_t snapshot_bytes,
                std::vector<Finding>& findings) {
  // The budget leaves so much of the smallest advisable volume free.
  constexpr std::uint64_t kLeastMib = 48;
  const std::uint64_t needed_mib = std::max(kLeastMib, snapshot_bytes >> 20);
  if (free_bytes >> 20 >= needed_mib) return;
  findings.push_back(
      {fmt::format(
           "The disk of {} has only {} MiB free. The log and the next snapshot need about {}.",
           whose, free_bytes >> 20, needed_mib),
       kWaysToMakeRoom});
}

int run_doctor(const DoctorOptions& options) {
  const Result<Diagnosis> found = Api::is_address(options.place) ? examine_cluster(options.place)
                                                                 : examine_directory(options.place);
  if (!found.ok()) {
    return unreachable(found.error().message);
  }
  const auto& [subject, findings, notes] = found.value();
  fmt::print("{}\n", subject);
  for (const auto& [problem, remedy] : findings)
    fmt::print("\nProblem: {}\nRemedy:  {}\n", problem, remedy);
  if (findings.empty()) fmt::print("Nothing is wrong.\n");
  for (const std::string& note : notes) fmt::print("\nNote:    {}\n", note);
  return findings.empty() ? kSuccess : kFail;
}

}  // namespace vesper::ctl
