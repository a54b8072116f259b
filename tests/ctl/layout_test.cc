// Tests how the doctor lays a remedy out for a terminal.
#include "apps/vesperctl/doctor/layout.h"

#include <doctest/doctest.h>

#include "apps/vesperctl/steps.h"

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

TEST_CASE("without a terminal, a paragraph stays one line") {
  CHECK(lay_out_paragraph("Do: ", kRemedy, 0) == "Do: " + std::string(kRemedy));
}

Steps two_steps() {
  return Steps()
      .run("vesperctl backup ADDRESS FILE", "This saves the keys of the cluster.")
      .then("If the disk is lost:", "vesperctl restore FILE NEWDIR");
}

TEST_CASE("steps are numbered, and each command has a line of its own") {
  CHECK(two_steps().lay_out("Do: ", 32) ==
        "Do: 1. vesperctl backup ADDRESS FILE\n"
        "       This saves the keys of\n"
        "       the cluster.\n"
        "    2. If the disk is lost:\n"
        "         vesperctl restore FILE NEWDIR\n");
}

TEST_CASE("a single step has no number") {
  CHECK(Steps("Wait.").lay_out("Do: ", 0) == "Do: Wait.\n");
  CHECK(Steps().run("dmesg").lay_out("Do: ", 0) == "Do: dmesg\n");
}

TEST_CASE("as a paragraph, a command ends with a full stop, unless nothing follows it") {
  CHECK(two_steps().paragraph() ==
        "vesperctl backup ADDRESS FILE. This saves the keys of the cluster. If the disk is lost: "
        "vesperctl restore FILE NEWDIR");
}

}  // namespace
}  // namespace vesper::ctl
