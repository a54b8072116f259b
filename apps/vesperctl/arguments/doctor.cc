// The arguments of vesperctl doctor.
#include "apps/vesperctl/doctor/doctor.h"
#include "apps/vesperctl/arguments/arguments.h"

namespace vesper::ctl {

void add_doctor(CLI::App& app, Work& work) {
  const auto options = std::make_shared<DoctorOptions>();
  add_command(app, work, "doctor",
              "Say what is wrong and what to do. Exit status 0: nothing is wrong", run_doctor,
              options)
      .add_option("PLACE", options->place,
                  "Any node, as http://host:port, or the data directory of a stopped node")
      ->transform(tidied)
      ->required();
}

}  // namespace vesper::ctl
