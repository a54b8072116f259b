// Lays the doctor's paragraphs out for a terminal.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace vesper::ctl {

// The width of the terminal at standard output; 0 if the output goes elsewhere.
std::size_t width_of_terminal();

// Returns `label` and `text` as lines of at most `width` columns, with a hanging indent. Each
// alternative, such as a sentence that begins with "If", starts a line. A command after a colon
// gets a line of its own and is never broken, so that it can be copied. With the width 0, the
// result is one line.
std::string lay_out_paragraph(std::string_view label, std::string_view text, std::size_t width);

}  // namespace vesper::ctl
