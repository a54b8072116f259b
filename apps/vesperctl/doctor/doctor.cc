#include "apps/vesperctl/doctor/doctor.h"

#include <fmt/format.h>

#include <algorithm>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/doctor/layout.h"
#include "apps/vesperctl/keys/request.h"
#include "core/base/shell_word.h"

namespace vesper::ctl {

namespace {

struct Advice {
  std::vector<std::string> problems;
  Steps remedy;
};

std::vector<Advice> group_by_remedy(const std::vector<Finding>& findings) {
  std::vector<Advice> groups;
  for (const Finding& each : findings) {
    auto same = std::ranges::find(groups, each.remedy, &Advice::remedy);
    if (same == groups.end()) same = groups.insert(same, Advice{.remedy = each.remedy});
    same->problems.push_back(each.problem);
  }
  return groups;
}

void print_diagnosis(const Diagnosis& found) {
  const std::size_t width = width_of_terminal();
  const auto laid_out = [width](const char* label, const std::string& text) {
    return lay_out_paragraph(label, text, width);
  };
  fmt::print("{}\n", found.subject);
  for (const auto& [problems, remedy] : group_by_remedy(found.findings)) {
    for (const std::string& problem : problems) fmt::print("\n{}", laid_out("Problem: ", problem));
    fmt::print("\n{}", remedy.lay_out("Remedy:  ", width));
  }
  if (found.findings.empty()) fmt::print("Nothing is wrong.\n");
  for (const std::string& note : found.notes) fmt::print("\n{}\n", laid_out("Note:    ", note));
}

void print_diagnosis_as_json(const Diagnosis& found) {
  net::JsonBody json;
  json.add("subject", found.subject).add("healthy", found.findings.empty()).array("findings");
  for (const auto& [problems, remedy] : group_by_remedy(found.findings))
    json.object().add("problems", problems).add("remedy", remedy.paragraph()).end();
  say(json.end().add("notes", found.notes).finish());
}

}  // namespace

std::string rounded_size(std::uint64_t bytes) {
  const std::uint64_t kib = (bytes + 1023) / 1024;
  return kib < 1024 ? fmt::format("{} KiB", kib) : fmt::format("{} MiB", (kib + 512) / 1024);
}

std::string describe_retired_folder(const std::string& name, const std::string& path,
                                    std::uint64_t bytes) {
  return fmt::format(
      "The folder {} takes {}. It is a former data directory that no node uses. Delete it once the "
      "cluster is healthy and has all your keys. To see whose it is: vesperctl doctor {}",
      name, rounded_size(bytes), shell_word(path));
}

Steps how_to_make_room() {
  return Steps(
             "Free space on that disk, or delete keys and compact. The node then continues by "
             "itself. "
             "Do not delete files of the data directory.")
      .then(
          "If neither is possible, stop the node, move its oldest segment-*.log files to another "
          "disk, and leave symbolic links (apps/manual/operate/size.md).");
}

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
       how_to_make_room()});
}

int run_doctor(const DoctorOptions& options) {
  const Result<Diagnosis> found = Api::is_address(options.place)
                                      ? examine_cluster(options.place, options.timeout)
                                      : examine_directory(options.place, options.wal_directory);
  if (!found.ok()) {
    return unreachable(found.error().message);
  }
  options.json ? print_diagnosis_as_json(found.value()) : print_diagnosis(found.value());
  return found.value().findings.empty() ? kSuccess : kFail;
}

}  // namespace vesper::ctl
