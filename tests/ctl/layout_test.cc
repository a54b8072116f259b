// Tests how the doctor lays a remedy out for a terminal.
#include "apps/vesperctl/doctor/layout.h"

#include <doctest/doctest.h>

namespace vesper::ctl {
namespace {

constexpr std::string_view kRemedy =
    "Start the node again on its own volume. If its data is lost, replace it: vesperctl member "
    "replace 127.0.0.1:23790 n2 NEW_ADDRESS. Or wait.";

TEST_CASE("a remedy wraps, each branch starts a line, and a command is never broken") {
  CHECK(lay_out_paragraph("Do: ", kRemedy, 32) ==
        "Do: Start the node again on its\n"
        "    own volume.\n"
        "    If its data is lost, replace\n"
        "    it:\n"
        "      vesperctl member replace 127.0.0.1:23790 n2 NEW_ADDRESS\n"
        "    Or wait.");
}

TEST_CASE("without a terminal, a remedy stays one line for scripts") {
  CHECK(lay_out_paragraph("Do: ", kRemedy, 0) == "Do: " + std::string(kRemedy));
}

}  // namespace
}  // namespace vesper::ctl
