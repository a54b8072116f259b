// Writes a changed scenario as an edit of the file that it was read from. Comments, the order of
// tables and the spelling of unchanged values stay, so that authors recognise their own file after
// shrinking. A comment disappears only together with the table or key below it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

// Gives the text of serialize_scenario if the scenario has no source, or if the source has a form
// that cannot be edited line by line, such as all steps in one inline array.
// Ensures: parse_scenario of the text gives an equal scenario.
std::string rewrite_scenario(const Scenario& changed);

// The text of a file that repeats the run of a drawn scenario. As a rule this is rewrite_scenario.
// But the fixed steps may be no valid file: they may be too long, or use a name that only another
// of the seed's choices defines. The text is then the source with this seed.
std::string replayable_text(const Scenario& fixed);

// The lines of a scenario file that are neither blank nor only a comment.
std::size_t count_content_lines(std::string_view text);

}  // namespace vesper::sim
