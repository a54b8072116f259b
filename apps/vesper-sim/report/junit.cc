#include "apps/vesper-sim/report/junit.h"

#include <fmt/format.h>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/files.h"
#include "core/base/text.h"

namespace vesper::app {

namespace {

// A damaged value may contain any byte. XML has no way to write most control characters, U+FFFE,
// U+FFFF or invalid UTF-8. A reader gets all other text unchanged.
// `referenced`: the characters that a parser would misread or normalise in this place.
std::string xml_escaped(std::string_view text, std::string_view referenced) {
  std::string out;
  for (const char letter : escape_controls(text, "\t\n\r\x7f")) {
    if (referenced.find(letter) != std::string_view::npos) {
      out += fmt::format("&#{};", int{letter});
    } else {
      out += letter;
    }
    if (out.ends_with("\ufffe") || out.ends_with("\uffff"))
      out.replace(out.size() - 3, 3, "\ufffd");
  }
  return out;
}

std::string xml_text(std::string_view text) {
  return xml_escaped(text, "<>&\r");
}

std::string xml_attribute(std::string_view text) {
  return xml_escaped(text, "<>&\r\n\t\"");
}

std::string xml_problem(std::string_view element, std::string_view text) {
  return fmt::format("<{0} message=\"{1}\">{2}</{0}>", element,
                     xml_attribute(text.substr(0, text.find('\n'))), xml_text(text));
}

}  // namespace

void Junit::add(std::string_view name, double seconds, std::string_view content) {
  ++tests_;
  cases_ += fmt::format(
      "  <testcase classname=\"vesper-sim\" name=\"{}\" time=\"{:.3f}\">{}</testcase>\n",
      xml_attribute(name), seconds, content);
}

void Junit::add_passed(std::string_view name, double seconds, std::string_view output) {
  add(name, seconds,
      output.empty() ? "" : fmt::format("<system-out>{}</system-out>", xml_text(output)));
}

void Junit::add_failed(std::string_view name, double seconds, std::string_view text) {
  ++failures_;
  add(name, seconds, xml_problem("failure", text));
}

void Junit::add_undecided(std::string_view name, double seconds, std::string_view text) {
  ++errors_;
  add(name, seconds, xml_problem("error", text));
}

void Junit::add_skipped(std::string_view name, std::string_view text) {
  ++skipped_;
  add(name, 0, xml_problem("skipped", text));
}

int Junit::finish(const std::string& file, int status) const {
  if (file.empty()) return status;
  const std::string text = fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"vesper-sim\" tests=\"{}\" "
      "failures=\"{}\" errors=\"{}\" skipped=\"{}\" time=\"{:.3f}\">\n{}</testsuite>\n",
      tests_, failures_, errors_, skipped_, wall_seconds() - start_, cases_);
  return write_file(file, text) ? status : kExitBadInput;
}

}  // namespace vesper::app
