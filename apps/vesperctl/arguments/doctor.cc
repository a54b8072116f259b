// The arguments of vesperctl doctor.
#include "apps/vesperctl/doctor/doctor.h"

#include <filesystem>

#include "apps/vesperctl/arguments/arguments.h"

namespace vesper::ctl {

namespace {

// host:port is an address, unless a file has that name.
std::string complete_place(const std::string& typed) {
  const std::string place = net::tidy_address(typed);
  const std::string address = (Api::has_tls_files() ? "https://" : "http://") + place;
  std::error_code ignored;
  return Api::is_address(address) && !std::filesystem::exists(place, ignored) ? address : place;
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
      ->transform(complete_place)
      ->required();
  doctor.add_flag("--json", options->json, "Print one JSON object");
}

}  // namespace vesper::ctl
