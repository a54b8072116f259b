#include "apps/vesper-sim/junit.h"

#include <fmt/format.h>

#include "apps/vesper-sim/commands.h"

namespace vesper::app {

namespace {

// A damaged value may contain any byte, but XML must not. So only ASCII is written.
std::string xml_text(std::string_view text) {
  std::string out;
  for (const char letter : text) {
    const auto code = static_cast<unsigned char>(letter);
    if (letter == '<' || letter == '>' || letter == '&' || letter == '"') {
      out += fmt::format("&#{};", code);
    } else if ((code < ' ' && letter != '\n') || code > '~') {
      out += fmt::format("\\x{:02x}", code);
    } else {
      out += letter;
    }
  }
  return out;
}

}  // namespace

void Junit::add(std::string_view name, double seconds, std::string_view content) {
  ++tests_;
  cases_ += fmt::format(
      "  <testcase classname=\"vesper-sim\" name=\"{}\" time=\"{:.3f}\">{}</testcase>\n",
      xml_text(name), seconds, content);
}

void Junit::add_passed(std::string_view name, double seconds, std::string_view output) {
  add(name, seconds,
      output.empty() ? "" : fmt::format("<system-out>{}</system-out>", xml_text(output)));
}

void Junit::add_failed(std::string_view name, double seconds, std::string_view text) {
  ++failures_;
  add(name, seconds,
      fmt::format("<failure message=\"{}\">{}</failure>", xml_text(text.substr(0, text.find('\n'))),
                  xml_text(text)));
}

int Junit::finish(const std::string& file, int status) const {
  if (file.empty()) return status;
  const std::string text = fmt::format(
      "<?xml version=\"1.0\"?>\n<testsuite name=\"vesper-sim\" tests=\"{}\" "
      "failures=\"{}\">\n{}</testsuite>\n",
      tests_, failures_, cases_);
  return write_file(file, text) ? status : kExitBadInput;
}

}  // namespace vesper::app
