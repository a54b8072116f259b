// Explains the listed turns of random clients in a shrunk scenario file (sim/picture/turn_words.h).
#pragma once

#include <string>

#include "sim/scenario/scenario.h"

namespace vesper::app {

// Returns `text`, the file of `scenario`, with a comment on each listed turn. This takes one run in
// a separate process. If that is interrupted or cannot start, the text is returned as it is.
std::string explain_turns(const std::string& text, const sim::Scenario& scenario);

}  // namespace vesper::app
