// The arguments of vesperctl doctor.
#include "apps/vesperctl/doctor/doctor.h"

#include <filesystem>

#include "apps/vesperctl/arguments/arguments.h"
#include "apps/vesperctl/keys/words.h"

namespace vesper::ctl {

namespace {

// A mistyped address must not be examined as a directory, because the doctor would then report that
// directory as lost, and advise replacing a healthy member.
std::string check_place(const std::string& place) {
  const std::string first = place.substr(0, place.find(','));
  std::error_code ignored;
  if (!looks_like_address(completed(first)) || Api::is_address(completed(place)) ||
      std::filesystem::exists(place, ignored))
    return {};
  return check_address(place);
}

}  // namespace

void add_doctor(CLI::App& app, Work& work) {
  const auto options = std::make_shared<DoctorOptions>();
  CLI::App& doctor = add_command(
      app, work, "doctor", "Say what is wrong and what to do. Exit status 0: nothing is wrong",
      run_doctor, options);
  doctor
      .add_option("PLACE", options->place,
                  "Any node, as host:port or a URL, or the data directory of a stopped node")
      ->transform(tidied)
      ->check(check_place)
      ->required();
  doctor.add_option(
      "--wal-dir", options->wal_directory,
      "For a data directory that etcdutl has restored: the --wal-dir of that restore");
  add_timeout(doctor, options->timeout, "How long to wait for each answer of a node, in ms");
  add_json(doctor, options->json);
}

}  // namespace vesper::ctl
